#include "actors/tree/core/deciding/pending_level.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace troupe::tree {

feature_level pending_level::decide() const noexcept {
  // `max_level` holds a level, but does not take one back.
  const auto reached = std::max(recorded().required(), min_level);
  return offer_.absent ? reached : std::max(reached, offer_.level);
}

level_status pending_level::status() const noexcept {
  auto status = offer_;
  status.level = decide();
  // Every connected member offers more, so only the absent member prevents the next rise.
  if (status.level < offer_.level) status.limit = level_limit::none;
  return status;
}

bool pending_level::has_unrecorded_change() const noexcept {
  return decide() != recorded().current();
}

void pending_level::proposed(txn& decided) {
  const auto level = decide();
  if (level == recorded().current()) return;
  TROUPE_CHECK(level >= min_level && level <= program_level,
               "a leader records only a level at which it can write");
  auto next = recorded();
  next.set(level);
  proposed_ = next;
  decided.level = level;
}

void pending_level::clear() noexcept {
  offer_ = {};
  proposed_.reset();
}

}  // namespace troupe::tree
