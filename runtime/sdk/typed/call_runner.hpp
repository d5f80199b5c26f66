/// Takes the calls of a typed recipe through their states.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/sdk/leader/call_responder.hpp"
#include "runtime/sdk/leader/call_table.hpp"
#include "runtime/sdk/typed/decider.hpp"
#include "runtime/sdk/typed/shared_results.hpp"
#include "runtime/sdk/typed/woken_calls.hpp"

namespace troupe::sdk::typed {

/// What one run of a call's handler has done.
struct run_result {
  blob results;
  std::optional<txn::wait> waits_for = {};
  bool runs_again = false;
  bool changed = false;
  txn::actions after_commit = {};
  std::vector<required_grant> grants = {};
  std::string note = {};
  bool keeps_results = false;
  bool recalled = false;  ///< The results come from the retry store.
  bool skipped = false;   ///< The handler has not run, because the call was abandoned.
  bool refuses = false;   ///< The handler has not run, and the call's `refusal` is stored.
  bool settles = false;   ///< The run has ended a repeated call, with the record that this needs.
};

/// Joins attempts, runs calls, parks and wakes them, and answers all attempts of a call with one
/// outcome. The records are in the `call_table`. A runner lives for one term as leader.
class call_runner {
public:
  /// Begins the decision of a call for its preferred attempt. `finished` must get the outcome, and
  /// not before this function has returned.
  using submitter = std::function<void(const leader::open_call&)>;

  call_runner(leader::call_table& calls, leader::call_responder& responder, decider& actor,
              submitter submit);
  ~call_runner();
  call_runner(const call_runner&) = delete;
  call_runner& operator=(const call_runner&) = delete;

  /// Whether `begin` needs the attempt's key. Attempts that cannot wait need no joining among
  /// themselves: the retry store answers all but the first.
  [[nodiscard]] bool needs_key(std::int64_t timeout_ms) const noexcept {
    return timeout_ms != 0 || calls_.has_keys();
  }
  /// Runs a new attempt, or joins it to the open call with the same key. A negative timeout has no
  /// end. If the method `is_read_only`, a repetition runs like a first attempt.
  void begin(std::uint64_t attempt, std::size_t handler, std::int64_t timeout_ms,
             const std::optional<call_key>& key, bool is_read_only);
  /// The call may have ended meanwhile.
  void finished(std::uint64_t id, const decided<run_result>& outcome);
  void cancel(std::uint64_t attempt);
  void changed(const recipe_change& change);

private:
  void run(leader::open_call& call);
  void run_if_open(std::uint64_t id);
  void succeeded(leader::open_call& call, const run_result& result);
  void skipped(leader::open_call& call);
  void failed(leader::open_call& call, const decided<run_result>& outcome);
  void refuse_as_stored(leader::open_call& call);
  void park(leader::open_call& call);
  /// Returns false if the call has ended instead, because the logins of its callers are revoked.
  [[nodiscard]] bool unpark(leader::open_call& call);
  void wake_waiters(std::string_view path, wake how);
  /// Runs a parked call when `woken_` has time for it.
  void wake_in_slice(leader::open_call& call);
  void wake_new_heads();
  void end_wait(std::uint64_t attempt);
  /// Both answer with the results of the last run. The call is destroyed with its last attempt.
  void answer(const leader::open_call& call, std::uint64_t attempt);
  void answer_all(const leader::open_call& call);
  void ended(const leader::open_call& call, leader::call_state last);

  leader::call_table& calls_;
  leader::call_responder& responder_;
  decider& actor_;
  const submitter submit_;
  woken_calls woken_;
  shared_results results_;
  /// The places of the calls that have ended during a decision, by id. Each stays in line until its
  /// outcome, so that a line whose callers all leave has one decision at a time.
  std::map<std::uint64_t, std::shared_ptr<leader::line_place>> abandoned_;
  bool is_waking_heads_ = false;
};

}  // namespace troupe::sdk::typed
