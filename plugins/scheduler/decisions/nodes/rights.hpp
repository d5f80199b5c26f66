/// The permissions of the scheduler's calls. A job, a worker, a pool and a name of `runOnce` are
/// each governed by the grant on their znode. The ACLs of `jobs`, `workers` and `once` count
/// beside that of a job.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/decision.hpp>

#include "core/znodes/layout.hpp"

namespace scheduler {

enum class right : std::uint8_t {
  of_own_worker,  ///< Only the grant; the handler checks the session.
  to_look,        ///< READ at jobs
  to_control,     ///< WRITE at jobs
  to_administer,  ///< WRITE at jobs, and the grant `admin`
  to_work,        ///< CREATE at workers
  to_run_once,    ///< CREATE at once
};

/// The object of a call.
struct call_object {
  std::string folder = "jobs";
  std::string name = {};  ///< Empty: the whole folder. It need not be valid.
  bool is_list = false;   ///< The results are filtered, so a grant below the folder suffices.

  [[nodiscard]] std::string path(const layout& paths) const {
    return name.empty() ? paths.folder(folder) : paths.folder(folder) + "/" + name;
  }
};

/// Refuses the decision with `no_auth` unless `who` has the right. Returns the grant that it took.
troupe::required_grant demand_right(troupe::tree_view& tree, const layout& paths,
                                    const troupe::identities& who, right needed,
                                    const call_object& object);

/// Whether a list may show the job or worker at `path`.
bool may_read(troupe::tree_view& tree, const std::string& path, const troupe::identities& caller);

/// Whether the caller may add an object to `folder`, within `limit` or its reserve.
bool has_share_of(troupe::decision_tree& tree, const layout& paths, const char* folder,
                  std::uint64_t limit, const troupe::identities& caller);

}  // namespace scheduler
