/// The backlog as a source of runs, between the rings of the job's timer.
#pragma once

#include <cstdint>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// For the jobs in `book::events`: starts what needs no slot and renews the offers, unless another
/// source comes first, and arms the job's timer. A decision calls it around its batch, and at its
/// end.
void advance_backlogs(book& with);

/// Starts repairs of `rerun_failed` for the free slots, before a batch lists a class of the job.
void feed_repairs(book& with, const std::string& job, std::size_t free_slots);

enum class held_scope : std::uint8_t {
  all,
  booked,  ///< Only the runs whose start time lies in a lost interval.
};

/// Drops the held fire time, or cancels the held run, that `run` names. If it is empty, that
/// applies to all fire times and to the runs of `scope`. Refuses if nothing is held. Returns the
/// number of cancelled runs.
std::uint32_t dismiss_held_runs(book& with, const std::string& job, const std::string& run,
                                held_scope scope = held_scope::all);

/// Lets the held run that `run` names execute, or all held runs if it is empty. Returns their
/// number, and refuses if that is 0.
std::uint32_t release_held_runs(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
