/// The room that backlogs need to drain.
///
/// An ended run takes more bytes than a waiting one: its results last for some seconds, and its key
/// for `keep_runs`. A backlog is admitted at that size, and may take four fifths of its room, as
/// the past may (eviction.hpp). So its runs can end without filling a limit.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Returns the bytes that must stay free beside the job's backlog, if a run of `added_bytes` joins
/// it, or else beside the present one.
std::size_t backlog_reserve(book& with, const std::string& job, std::size_t added_bytes = 0);

/// Renews the job's entry in the leader's notes of those reserves.
void note_backlog_reserve(book& with, const std::string& job);

/// Returns 0 if a run of `run_bytes` may join the job's backlog, beside the reserves of all
/// backlogs that share its limits, and notes the job's new reserve. Otherwise it returns the bytes
/// that a limit would need to have free.
std::size_t reserve_for_run(book& with, const std::string& job, std::size_t run_bytes);

}  // namespace scheduler
