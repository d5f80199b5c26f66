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

/// Drops the held fire time, or cancels the held run, that `run` names; all of both if it is empty.
/// Refuses if there is none. Returns the number of cancelled runs.
std::uint32_t dismiss_held_runs(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
