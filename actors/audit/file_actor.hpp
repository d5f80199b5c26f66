/// The actor of `audit.file`.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <troupe/roles/audit.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/audit/denial_limit.hpp"
#include "actors/audit/rotating_file.hpp"

namespace troupe::audit {

/// The work of one job of the worker thread, and its result.
struct write_job {
  std::vector<audit_record> records;
  std::uint64_t gap = 0;  ///< The number of lost lines that the job reports in the file.
  denial_limit::counts omitted;
  sdk::io_status error;
};
/// The actor sends this to itself when a job has finished.
struct job_finished {
  std::shared_ptr<write_job> job;
};

/// Queues records, and lets a worker thread format and write them. At most one job runs at a time.
class file_actor final : public sdk::pinned_actor {
public:
  file_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context);

  caf::behavior make_behavior() override;
  void on_exit() override { timer_.reset(); }
  const char* name() const override { return "audit.file"; }

private:
  void enqueue_record(audit_record&& record);
  void schedule_job();
  void start_job();
  void on(const write_job& job);
  void count_lost(std::uint64_t lines, std::string reason);
  void log_lost_lines();
  void stop();

  sdk::ports& ports_;
  const std::string component_;
  const rotating_file file_;
  const bool records_writes_;
  const std::uint64_t max_queued_bytes_;
  const sdk::counter lines_written_;
  const sdk::counter lines_lost_;
  std::uint32_t lane_ = 0;

  denial_limit denials_;
  std::vector<audit_record> queue_;
  std::size_t queued_bytes_ = 0;  ///< The size of `queue_`; never above `max_queued_bytes_`.
  bool job_running_ = false;
  bool opened_ = false;  ///< The first job has succeeded.
  bool stopping_ = false;
  sdk::timer timer_;  ///< Set while the next job is scheduled.

  std::uint64_t gap_ = 0;       ///< Lost lines that no job has reported in the file.
  std::uint64_t unlogged_ = 0;  ///< Lost lines that the server's log has not reported.
  std::string loss_reason_;
  sdk::log_budget loss_budget_{1, std::chrono::seconds{10}};
};

}  // namespace troupe::audit

TROUPE_MESSAGE(troupe::audit::job_finished)
