/// The backlog as a source of runs, between the rings of the job's timer.
#pragma once

#include <cstdint>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Lets runs leave the backlogs of the jobs in `book::events`, unless another source comes first,
/// and arms each job's timer for the rest. A decision calls it before its batch, and at its end.
void advance_backlogs(book& with);

/// The same for one job, before a batch lists a class whose tasks `free_slots` slots could take.
void feed_class(book& with, const class_record& kind, std::size_t free_slots);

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
