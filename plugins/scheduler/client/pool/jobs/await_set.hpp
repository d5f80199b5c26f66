#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/recipes/scheduler.hpp>

#include "client/pool/jobs/renewed_session.hpp"

namespace troupe::tasks::detail {

struct run_end {
  ended_run announced;  ///< Without a summary, `describe_run` says what has become of the run.
};

/// One thread's wait for a run.
struct run_wait {
  awaited_run run;
  wait_clock::time_point since = wait_clock::now();
  std::uint64_t began = 0;  ///< The serial of the last call before it.
  bool is_polled = false;
  std::optional<call_result<run_end>> outcome = {};
  std::condition_variable_any ended = {};
};

/// The client's side of `await_runs`: the current waits, and what the leader does not know of them
/// yet. Its owner locks it, and has at most one call of each kind in flight.
class await_set {
public:
  using wait_pointer = std::shared_ptr<run_wait>;

  explicit await_set(std::string waiter) : waiter_(std::move(waiter)) {}

  void add(const wait_pointer& wait);
  /// These two do nothing if the wait is gone.
  void remove(const wait_pointer& wait);
  void finish(const wait_pointer& wait, call_result<run_end> outcome);
  [[nodiscard]] std::vector<wait_pointer> waits() const;
  [[nodiscard]] bool empty() const noexcept { return wanted_.empty(); }

  /// Returns a call that is answered at once, if the leader needs one.
  [[nodiscard]] std::optional<await_runs> next_change();
  [[nodiscard]] std::optional<await_runs> next_waiting_call();
  /// Returns false if the call has failed, and the next one has to send all runs.
  bool on_reply(const await_runs& sent, const call_result<await_runs_result>& reply);

private:
  using run_key = std::pair<std::string, std::string>;
  enum class leader_state : std::uint8_t {
    unknown,    ///< The next call is a `reset`, so no changes are recorded.
    resetting,  ///< That call is in flight, and no other one begins.
    current,    ///< The leader's set differs from `wanted_` by the changes and the calls in flight.
  };

  await_runs take_changes();
  void add_again(const run_key& key);
  void on_ended(const await_runs& sent, const ended_run& ended);

  const std::string waiter_;
  std::map<run_key, std::set<wait_pointer>> wanted_;
  std::map<run_key, std::set<std::string>> to_add_;  ///< With the waiting tasks.
  std::set<run_key> to_remove_;
  leader_state state_ = leader_state::unknown;
  std::uint64_t serial_ = 0, last_reset_ = 0;
  bool has_waiting_call_ = false;
};

}  // namespace troupe::tasks::detail
