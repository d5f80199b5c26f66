/// The runs of a backlog that a restore has held. Each has a date: its start time, the time since
/// which it was in line, or the time at which it was due after RetryLater.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "decisions/nodes/backlog_store.hpp"

namespace scheduler {

bool is_held_by_restore(const postponement& place);
/// Returns the due time of a postponed run that a restore holds.
instant held_date(const postponement& place);

/// These change the run's entry in the backlog, and its record if that is readable.
void hold_postponed(book& with, const std::string& job, const postponed_run& run);
void release_postponed(book& with, const std::string& job, const postponed_run& run);

/// Returns the held postponed run with the earliest date from `from` on.
std::optional<postponed_run> first_held_postponed(book& with, const std::string& job, instant from);
std::uint32_t count_held_postponed(book& with, const std::string& job);

/// These two cover the unstarted and the postponed runs.
std::uint32_t count_held_runs(book& with, const std::string& job);
std::optional<instant> first_held_date(book& with, const std::string& job, instant from);

}  // namespace scheduler
