/// A job's `on_failure`. The scheduler hands each failed run to the trigger recipe, which delivers
/// it (docs/internals/formats.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Refuses a definition whose failures could not be announced for `definer`, or which would let a
/// job's failure start that job again. The jobs in `pending` count as defined. Changes nothing.
void check_failure_action(book& with, const job_definition& job, const troupe::identities& definer,
                          const std::vector<std::string>& pending = {});

/// Checks the job's action, and stores it with its definer. Call it for every definition, also for
/// an unchanged one, whose definer may have new credentials.
void store_failure_action(book& with, const job_definition& job, const troupe::identities& definer);

void forget_failure_action(book& with, const std::string& job);

/// Reports a run that has just failed. A refused announcement becomes a notice, so that the run
/// ends in any case, and arms the run's timer.
void announce_failure(book& with, const std::string& job, const std::string& run);

/// Handles the timer of a failed run. Another refusal arms it again, without a notice.
void retry_announcement(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
