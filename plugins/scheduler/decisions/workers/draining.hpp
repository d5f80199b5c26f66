/// An operator takes a worker out of service. The drain is in the worker's inbox, so the worker
/// need not know of it, and it outlasts the worker's session.
#pragma once

#include <cstdint>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Begins or ends a drain, and returns the number of tasks that the worker then has. A drain takes
/// back only the tasks that are known not to have started. Refuses an unknown worker.
std::uint32_t drain_worker(book& with, const std::string& worker, bool draining);

}  // namespace scheduler
