#include "actors/tree/core/deciding/pending_level.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace troupe::tree {

feature_level pending_level::decide() const noexcept {
  const auto& record = recorded();
  if (offer_.level == feature_level::none) return record.current();
  // The released formats cannot tell level 1 from 2, and no decision depends on the difference.
  if (offer_.level < feature_level::v0_3) return feature_level::v0_2;
  // `max_level` holds a level, but does not take one back.
  const auto offered = std::max(offer_.level, record.required());
  return offer_.absent ? std::min(offered, record.current()) : offered;
}

level_status pending_level::status() const noexcept {
  auto status = offer_;
  status.level = std::max(decide(), feature_level::v0_2);
  // Every connected member offers more, so only the absent member prevents the next rise.
  if (status.level < offer_.level) status.limit = level_limit::none;
  return status;
}

bool pending_level::has_unrecorded_change() const noexcept {
  return decide() != recorded().current();
}

void pending_level::proposed(txn& decided, bool founds) {
  auto level = decide();
  // As in release 0.3.0, a new ensemble has level 3 even if a member has not started yet.
  if (founds && level == feature_level::none) level = feature_level::v0_3;
  if (level == recorded().current()) return;
  TROUPE_CHECK(level > feature_level::v0_1 && level <= program_level,
               "a leader records only a level that it can read itself");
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
