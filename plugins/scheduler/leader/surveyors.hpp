/// Keeps the leader's gauges and findings up to date, with read-only decisions beside the loop.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "decisions/nodes/ready_index.hpp"
#include "leader/term_context.hpp"
#include "monitoring/job_monitor.hpp"

namespace scheduler {

/// Reads the health of all jobs into the monitor, and then that of the jobs that change.
class job_surveyor {
public:
  job_surveyor(const term_context& term, job_monitor& monitor);

  /// The survey follows after a pause, so that many changes share a decision.
  void mark_changed(std::string job);
  void survey_soon();

private:
  void survey_all();
  void survey();

  const term_context& term_;
  job_monitor& monitor_;
  std::set<std::string> changed_;
  bool is_active_ = true;  ///< A survey is planned or in flight.
  troupe::sdk::timer timer_;
};

/// Sets the gauge of the oldest waiting task's age, and finds the jobs without a worker.
class load_surveyor {
public:
  load_surveyor(const term_context& term, job_monitor& monitor);

private:
  void measure_age_later();

  const term_context& term_;
  job_monitor& monitor_;
  /// These are of the queues that the current pass has read.
  queue_age age_;
  unmatched_jobs unmatched_;
  std::vector<blocked_head> heads_;
  troupe::sdk::timer age_timer_;
};

/// Finds the workers that hang or name no jobs, in a pass over all workers every few seconds.
class worker_surveyor {
public:
  worker_surveyor(const term_context& term, job_monitor& monitor);

private:
  void survey_after(const std::string& worker);

  const term_context& term_;
  job_monitor& monitor_;
  worker_survey found_;  ///< Of the current pass.
  troupe::sdk::timer timer_;
};

/// Finds the runs whose slots are all taken by handlers that wait for runs. Two passes in a row
/// must agree, because a handler may wait for a moment while another run is ready.
class starvation_surveyor {
public:
  starvation_surveyor(const term_context& term, job_monitor& monitor);

private:
  void survey_later();
  void on_pass(starvation found);

  const term_context& term_;
  job_monitor& monitor_;
  std::set<std::string> last_starved_;
  troupe::sdk::timer timer_;
};

}  // namespace scheduler
