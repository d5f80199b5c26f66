#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/pool/jobs/await_set.hpp"

namespace troupe::tasks::detail {

/// Waits for the ends of all runs of a client. One thread has the waiting call of `await_runs`, and
/// another one sends the changes of its set. While the servers refuse that method, the second
/// thread polls: it checks a new wait's run at once, and then all runs in rounds.
class run_monitor {
public:
  run_monitor(renewed_session& session, std::string waiter);
  ~run_monitor();
  run_monitor(const run_monitor&) = delete;
  run_monitor& operator=(const run_monitor&) = delete;

  /// Returns nothing at the deadline, and after a stop.
  std::optional<call_result<run_end>> wait(awaited_run run, wait_clock::time_point deadline,
                                           const std::stop_token& stop);
  /// Ends all waits, and closes the session.
  void close();

private:
  using locked = std::unique_lock<std::mutex>;
  using wait_list = std::vector<await_set::wait_pointer>;
  /// How much the requests delay the next round. Nothing if an outage has interrupted them.
  using cost = std::optional<milliseconds>;

  void send_waiting_calls();
  void send_changes();
  void send(const await_runs& request, locked& lock);

  void poll(locked& lock);
  cost check_new(const wait_list& all);
  cost check_all(const wait_list& all);
  cost list_active(const std::string& job_name, std::set<std::string>& active);
  cost check(const await_set::wait_pointer& target);

  renewed_session& session_;
  std::mutex mutex_;
  std::condition_variable changed_;
  await_set set_;
  bool has_arrival_ = false;
  bool is_closed_ = false;
  wait_clock::time_point pause_end_ = {}, polling_end_ = {};
  wait_clock::time_point last_round_ = {};
  milliseconds last_cost_{0};
  std::thread waiting_thread_, changing_thread_;
};

}  // namespace troupe::tasks::detail
