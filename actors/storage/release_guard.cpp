#include "actors/storage/release_guard.hpp"

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::storage {

sdk::io_status release_guard::update() {
  const std::lock_guard lock{storing_};
  const auto level = wanted_.load();
  return level != required_level() ? store(level) : sdk::io_status{};
}

sdk::io_status release_guard::catch_up() {
  const std::lock_guard lock{storing_};
  const auto level = wanted_.load();
  if (level > required_level()) {
    if (auto bad = store(level)) return bad;
  }
  has_history_ = true;
  return {};
}

sdk::io_status release_guard::store(feature_level level) {
  auto next = identity_;
  next.required_level = level;
  if (auto bad = write_identity(disk_, next)) return bad;
  // A directory without a history had no way back to close.
  if (stored_.exchange(level) < level && has_history_) {
    sdk::log::info("downgrade_blocked",
                   {{"reason", formatted("the data directory now has the format of feature level "
                                         "{}, which releases before 0.{}.0 cannot read",
                                         to_string(level), to_string(level))}});
  }
  return {};
}

}  // namespace troupe::storage
