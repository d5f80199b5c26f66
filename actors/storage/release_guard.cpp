#include "actors/storage/release_guard.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::storage {

sdk::io_status release_guard::store(bool excluded) {
  auto next = stored_;
  next.excludes_older_releases = excluded;
  if (auto bad = write_identity(disk_, next)) return bad->may_pass() ? sdk::io_status{} : bad;
  stored_ = next;
  if (excluded)
    sdk::log::info(
        "downgrade_blocked",
        {{"reason", "releases before 0.3.0 cannot read the results that this release stores for "
                    "retried requests, and do not enforce its access control"}});
  else
    sdk::log::info("downgrade_allowed",
                   {{"reason", "no result stored for retried requests needs release 0.3.0, and "
                               "access control is not on"}});
  return {};
}

}  // namespace troupe::storage
