#include "actors/storage/release_guard.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::storage {

sdk::io_status release_guard::store() {
  auto next = stored_;
  next.required_level = wanted_;
  if (auto bad = write_identity(disk_, next)) return bad;
  stored_ = next;
  if (wanted_ > feature_level::v0_3) {
    sdk::log::info(
        "downgrade_blocked",
        {{"reason", "the feature level is " + to_string(wanted_) + ", whose data releases before " +
                        first_release_of(wanted_) + " cannot read"}});
  } else if (wanted_ == feature_level::v0_3) {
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
