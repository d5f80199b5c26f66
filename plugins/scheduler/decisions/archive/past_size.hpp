/// Estimates from samples what a job's past counts against the limits.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// About what a znode with a small record counts against the limits.
inline constexpr std::size_t small_record_bytes = 384;

/// Uses the median of a sample of the znode's children.
std::size_t estimate_children(book& with, const std::string& parent);
/// The znode of a run, and its children.
std::size_t estimate_run(book& with, const std::string& path);

/// The job's finished runs, history and logs. The caller has measured its surplus.
std::size_t estimate_past(book& with, const std::string& job);

}  // namespace scheduler
