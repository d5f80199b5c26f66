/// Workers that call instead of writing nodes.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/ids.hpp>

#include "decisions/nodes/book.hpp"
#include "decisions/workers/speaking.hpp"

namespace scheduler {

/// The worker is there as long as the session; again: says something else of itself. A name that
/// another session has is refused.
void register_worker(book& with, const std::string& worker, const std::string& record,
                     troupe::session_id session, const troupe::identities& caller = {});

struct inbox_entry {
  std::string name;
  troupe::blob text;
  troupe::zxid created;
};

/// What the worker has. Only for the session that registered it.
std::vector<inbox_entry> inbox_of(book& with, const std::string& worker,
                                  troupe::session_id session);

/// Refuses the decision unless `session` has registered the worker.
void check_owner(book& with, const std::string& worker, troupe::session_id session);

}  // namespace scheduler
