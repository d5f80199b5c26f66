#include "actors/storage/release_guard.hpp"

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
  return level > required_level() ? store(level) : sdk::io_status{};
}

sdk::io_status release_guard::store(feature_level level) {
  auto next = identity_;
  next.required_level = level;
  if (auto bad = write_identity(disk_, next)) return bad;
  // The first level of a new directory closes no way back.
  if (stored_.exchange(level) == feature_level::none && !has_history_) return {};
  if (level > feature_level::v0_3) {
    sdk::log::info(
        "downgrade_blocked",
        {{"reason", "the data directory has the format of feature level " + to_string(level) +
                        ", which releases before " + first_release_of(level) + " cannot read"}});
  } else if (level == feature_level::v0_3) {
    sdk::log::info(
        "downgrade_blocked",
        {{"reason", "releases before 0.3.0 cannot read the results that this release stores for "
                    "retried requests, and do not enforce its access control"}});
  } else {
    sdk::log::info("downgrade_allowed",
                   {{"reason", "no result stored for retried requests needs release 0.3.0, and "
                               "access control is not on"}});
  }
  return {};
}

}  // namespace troupe::storage
