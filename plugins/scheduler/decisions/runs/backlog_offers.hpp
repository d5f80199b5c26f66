/// Lets a backlog's runs compete for slots with the READY tasks.
///
/// A class has an offer (ready_index.hpp) exactly while a run of its lanes could start in a free
/// slot. So a new offer wakes the batch, and a job at its limit costs a batch nothing. The
/// backlog's parent znode lists the job's offers, one to a line.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"
#include "decisions/nodes/ready_index.hpp"

namespace scheduler {

/// Makes and withdraws the job's offers, and creates the runs whose `start_timeout` is over.
/// Returns the elapsed time at which that needs to be done again.
std::optional<instant> renew_offers(book& with, const std::string& job);
/// Reads neither the job's definition nor its index.
void withdraw_offers(book& with, const std::string& job);

/// Whether the job has offers, or a line that may need some. A new leader renews them, because a
/// leader of 0.8.0 may have changed the backlog.
bool may_have_stale_offers(book& with, const std::string& job);

/// Follows `list_first`. Adds up to `limit` placeholders per priority, and sets `places`.
void list_offered_runs(book& with, waiting_class& kind, std::size_t limit);

/// A lane is offered only in the class of its first run. If fewer late runs wait than there are
/// `slots`, the patient runs behind them may start in the same batch. This returns placeholders for
/// those, with the patient demand, or nothing if there are none.
/// @param late a class after `list_offered_runs`
std::optional<waiting_class> runs_behind_late_ones(book& with, const waiting_class& late,
                                                   std::size_t slots);

/// Starts the run whose turn it is in the placeholder's ring, and returns its READY tasks in the
/// class. Returns none if no run can start in this decision.
std::vector<task_name> start_offered_run(book& with, const std::string& kind,
                                         const waiting_class::one& placeholder);

}  // namespace scheduler
