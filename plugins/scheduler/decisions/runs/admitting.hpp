/// Applies `admit` (admission.hpp) to a job's znodes. Every run is created here, and gets its
/// turn here. Waiting runs and queued fire times form one line, in the order of their arrival.
#pragma once

#include <optional>
#include <string>

#include "core/runs/admission.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct run_offer {
  admission_request request;
  std::string run;
  instant due = 0;
  run_inputs inputs = {};
  duration delay = 0;    ///< With `request.is_scheduled`, one of these two is set.
  instant start_at = 0;  ///< Calendar time.
  bool is_lost = false;  ///< The run may have executed in the lost interval of a restore.
};

/// Admits a run whose name is free, and acts on the verdict, which is never `replace`. If there is
/// no room for the run yet, the verdict is `hold`.
admission offer_run(book& with, const std::string& job, const run_offer& offer);

/// Does the same for consecutive manual runs of one job, and sets their `is_saturated`. A run that
/// joins the backlog changes no active run and no ready task, so the next one reads neither again.
class manual_offers {
public:
  admission offer(book& with, const std::string& job, run_offer& offer);
  /// Must follow any other change of the job's active runs.
  void forget() noexcept { line_.reset(); }

private:
  std::optional<job_line> line_;  ///< Set while the last run has joined the backlog.
  bool has_ready_task_ = false;
};

/// Whether a job with a `backlog` has `count` ready tasks or more, which show that workers are
/// short.
bool has_ready_tasks(book& with, const std::string& job, std::size_t count);

/// Whether `admit` would leave such a request with its source.
bool would_hold(book& with, const std::string& job, const admission_request& request);

/// Lets a waiting run start its tasks. Any other run stays as it is.
void release_run(book& with, const std::string& job, const std::string& run);

/// Starts the waiting runs and queued fire times whose turn has come.
void advance_line(book& with, const std::string& job);
bool can_advance_line(book& with, const std::string& job);

/// Passes a request to `admit` only for its effect on the job's catching up.
void note_request(book& with, const std::string& job, const admission_request& request);

/// Returns `admission_request::is_overrun` for a fire time.
bool is_overrun(book& with, const std::string& job, const schedule& when, instant due);

/// Estimates the room that this decision needs with one more run of the job.
std::size_t bytes_for_run(book& with, const std::string& job);
/// Whether the tree and the mount have room for one more run of the job.
bool run_fits_tree(book& with, const std::string& job);

/// At most this many bytes.
inline constexpr std::size_t most_parameters = 64 * 1024;

}  // namespace scheduler
