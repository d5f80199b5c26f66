/// With access control on, a worker gets only the tasks of jobs that its user may read.
#pragma once

#include <memory>
#include <string>

#include "core/assignment/job_filter.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Updates the users in `holding`, which may still be that of an earlier session.
void store_login(book& with, troupe::session_id session, holding_record& holding);

/// Returns null if the worker takes all jobs.
std::shared_ptr<const job_filter> filter_of(book& with, const std::string& worker,
                                            troupe::session_id session,
                                            const worker_record& settings);

/// Whether a worker has a node, whose session is open.
bool is_there(book& with, const std::string& worker);

}  // namespace scheduler
