#pragma once

#include <chrono>
#include <condition_variable>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <troupe/recipes/scheduler.hpp>

#include "pool/jobs/renewed_session.hpp"

namespace troupe::tasks::detail {

/// Waits for the ends of runs, with one request at a time for all waiters of a client. Its thread
/// checks a new waiter's run at once, and then all runs in rounds.
class run_monitor {
public:
  using clock = std::chrono::steady_clock;
  using outcome = call_result<describe_run_result>;  ///< A value has a summary.

  explicit run_monitor(renewed_session& session);
  ~run_monitor();
  run_monitor(const run_monitor&) = delete;
  run_monitor& operator=(const run_monitor&) = delete;

  /// Returns the ended run, or nothing at the deadline.
  std::optional<outcome> wait(describe_run run, clock::time_point deadline);
  /// Ends all waits, and closes the session.
  void close();

private:
  struct waiter;
  using waiters = std::vector<std::shared_ptr<waiter>>;
  /// How much the requests delay the next round. Nothing if an outage has interrupted them.
  using cost = std::optional<milliseconds>;

  void poll();
  cost check_new(const waiters& all);
  cost check_all(const waiters& all);
  cost list_active(const std::string& job_name, std::set<std::string>& active);
  cost check(waiter& target);
  /// Records a check. Without `ended`, the run is active.
  void notify(waiter& target, std::optional<outcome> ended);

  renewed_session& session_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::list<std::shared_ptr<waiter>> waiters_;  ///< In the order of arrival.
  bool has_arrival_ = false;
  bool is_closed_ = false;
  std::thread thread_;
};

}  // namespace troupe::tasks::detail
