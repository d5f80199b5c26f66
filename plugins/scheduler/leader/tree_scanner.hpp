/// Finds the steps that no change announces, because they are older than the term or were skipped.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "leader/term_context.hpp"

namespace scheduler {

/// A scan reads one page per decision, beside the loop, and repeats a page that fails.
class tree_scanner {
public:
  /// `advance` runs after the scanner has given input to the loop.
  tree_scanner(const term_context& term, leader_loop& loop, std::function<void()> advance)
      : term_(term), loop_(loop), advance_(std::move(advance)) {}

  /// Creates the mount's znodes, finds workers and jobs, loads time zones, and starts the loop.
  void start();
  /// Finds workers that have left, and unread reports.
  void scan_inboxes();
  /// After a clock step, finds the jobs whose timers no longer fit the calendar.
  void scan_schedules();
  /// Queues every job for compaction.
  void scan_jobs();
  /// Loads the time zones that these jobs lack, in case they have been installed.
  void reload_zones(const std::vector<std::string>& jobs);

  /// The last error of `start`, or empty.
  [[nodiscard]] const std::string& start_error() const noexcept { return start_error_; }

private:
  using names = std::vector<std::string>;

  /// Requests that arrive during a scan share one further scan.
  struct scan {
    std::size_t requests = 0;  ///< Since the running scan began, including its own.
    troupe::sdk::timer retry = {};

    /// Both return whether a scan must begin now.
    bool request() { return ++requests == 1; }
    bool finish() { return std::exchange(requests, 0) > 1; }
  };

  template <class Decision, class Then>
  void read_page(scan& owner, const char* name, Decision decision, Then then);
  void add_steps(step_kind kind, const names& subjects);
  void load_zones_and_start(const names& jobs);
  void read_inboxes(const std::shared_ptr<const names>& inboxes, const inbox_place& from);
  void read_schedules(const std::string& after_job);
  /// Waits until the workers' sessions have been served for `silent_worker_delay` after `since`.
  void await_silent_workers(troupe::monotonic_time since, troupe::milliseconds wait);
  void confirm_silent_workers(const std::string& after_worker);
  void log_start_error(const std::string& reason);
  void log_unreadable_jobs(const names& problems) const;

  const term_context& term_;
  leader_loop& loop_;
  const std::function<void()> advance_;
  scan start_, inboxes_, schedules_, jobs_, silent_workers_;
  std::string start_error_;
};

}  // namespace scheduler
