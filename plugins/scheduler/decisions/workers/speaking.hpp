/// What workers say about the tasks that they have.
#pragma once

#include <string>
#include <vector>

#include "core/runs/attempt.hpp"
#include "core/znodes/text.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The answer to a worker.
enum class hearing : std::uint8_t {
  accepted,
  give_up,  ///< heard, but the task is cancelled: stop, and say so
  stale,    ///< the task is not, or no longer, this worker's: stop
  known,    ///< this was said before, and counted
};

/// Each says nothing about a task unless `by` is its live claim. A worker that was lost and speaks
/// within the grace has its task again, with the same fence. A completion is accepted once; saying
/// it again is `known`. An outcome also counts after the grace, until another attempt starts.
hearing begin(book& with, const task_name& name, const claim& by);
hearing heartbeat(book& with, const task_name& name, const claim& by, std::string_view progress);
/// `items`: for the tasks that are one for each. More than those take, or too large ones, are a
/// failure for good. `is_committed`: a multi may have stored the task's writes with the report, so
/// the success counts even after a timeout.
hearing complete(book& with, const task_name& name, const claim& by, std::string_view result,
                 const std::vector<std::string>& items, bool is_committed = false);
/// `for_good`: another attempt makes no sense. A `retry_after` from 0 on overrides that: the task
/// is repeated after this time, and uses no attempt.
hearing fail(book& with, const task_name& name, const claim& by, std::string_view error_class,
             std::string_view message, bool for_good, duration retry_after = -1);
inline hearing retry_later(book& with, const task_name& name, const claim& by, duration after,
                           std::string_view message) {
  return fail(with, name, by, "RetryLater", message, false, after);
}
/// The worker has given up a task that is cancelled, or gives back one that it has not begun.
hearing give_up(book& with, const task_name& name, const claim& by);

/// Does what a worker's text says.
hearing hear_report(book& with, const task_name& name, const std::string& worker,
                    const report_text& report, bool is_committed = false);

/// Does what a plain client's report below its inbox says, and removes the report. One that is not
/// understood changes nothing; the failure says why, for the log.
troupe::result<hearing> take_report(book& with, const std::string& worker,
                                    const std::string& entry);

/// The same for a task that is about to be taken from its worker, if there is such a report. What
/// the worker wrote elsewhere together with it is there already, so it has to count.
void hear_unread(book& with, const task_name& name);

}  // namespace scheduler
