/// Finds the znodes through which any client can make a worker run something.
#pragma once

#include <string>
#include <vector>

#include <kj/async.h>

#include <troupe/client/session.hpp>

#include "core/znodes/layout.hpp"

namespace scheduler::worker {

/// Returns those of `jobs`, `events` and `events/JOB` whose ACL lets every client define jobs or
/// start runs. The session must outlive the promise.
kj::Promise<std::vector<std::string>> find_open_znodes(troupe::client::session& session,
                                                       const layout& paths);

}  // namespace scheduler::worker
