/// The runs that a restore has held.
///
/// A run of a backlog has a date: its start time, the time since which it was in line, or the time
/// at which it was due after RetryLater. A started run has a mark, `triggers/JOB/held/RUN`. It
/// stays active and keeps its place, but its READY tasks are outside the ready index.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "decisions/nodes/backlog_store.hpp"

namespace scheduler {

bool is_held_by_restore(const postponement& place);
/// Returns the due time of a postponed run that a restore holds.
instant held_date(const postponement& place);

/// Returns the run's own date, if the backlog's `hold` covers the run and has yet to move it.
std::optional<instant> date_if_unmoved(book& with, const std::string& job, const backlog_run& run);

/// Puts a held run that has not started in line, or books it again if its start time is ahead. It
/// keeps its date.
void release_unstarted(book& with, const std::string& job, backlog_run run);

/// These change the run's entry in the backlog, and its record if that is readable.
void hold_postponed(book& with, const std::string& job, const postponed_run& run, instant date);
void release_postponed(book& with, const std::string& job, const postponed_run& run);

/// Returns the held postponed run with the earliest date from `from` on.
std::optional<postponed_run> first_held_postponed(book& with, const std::string& job, instant from);
std::uint32_t count_held_postponed(book& with, const std::string& job);

/// Returns the earliest date from `from` on, of the unstarted and the postponed runs.
std::optional<instant> first_held_date(book& with, const std::string& job, instant from);

/// Creates the parent of the job's marks. It exists until an operator has released all runs.
void begin_hold(book& with, const std::string& job);
/// No marks may be left.
void end_hold(book& with, const std::string& job);
bool has_hold(book& with, const std::string& job);

/// The job must have a hold.
void add_hold_mark(book& with, const std::string& job, const std::string& run);
/// Returns false if the run has no mark.
bool remove_hold_mark(book& with, const std::string& job, const std::string& run);
bool has_hold_mark(book& with, const std::string& job, const std::string& run);
std::vector<std::string> first_marked_runs(book& with, const std::string& job, std::size_t limit);

/// Counts the held runs of all kinds, and those that the backlog's `hold` has yet to move.
std::uint32_t count_held_runs(book& with, const std::string& job);
/// Returns the names of up to `limit` of them.
std::vector<std::string> list_held_runs(book& with, const std::string& job, std::size_t limit);

std::string why_run_is_held(const std::string& job, const std::string& run);

}  // namespace scheduler
