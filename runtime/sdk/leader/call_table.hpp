/// All open calls of one recipe on the leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "runtime/base/internal/arrival_stamps.hpp"
#include "runtime/sdk/leader/open_call.hpp"
#include "runtime/sdk/leader/wait_lines.hpp"
#include "runtime/sdk/leader/wait_queues.hpp"

namespace troupe::sdk::leader {

/// Stands for the caller's user, or else for its address.
[[nodiscard]] std::uint64_t counted_client(const role::recipe::call& message);
/// A client's calls without a session count as those of one session, and its pages as another's.
[[nodiscard]] session_id counted_session(const role::recipe::call& message,
                                         std::uint64_t client) noexcept;

/// Owns the records and their indexes, and makes each transition of `call_transitions`. It sends
/// no message. A reference to a call stays valid until the call ends.
class call_table {
public:
  /// `elapsed` reads the ensemble's elapsed time, for the calls that arrive without a stamp.
  explicit call_table(std::function<wall_time()> elapsed) : elapsed_(std::move(elapsed)) {}
  ~call_table() { end_all(); }
  call_table(const call_table&) = delete;
  call_table& operator=(const call_table&) = delete;

  /// Gets a call that has lost its last attempt, and its state before that. It may use the table,
  /// and must close the call's place.
  using end_listener = std::function<void(const open_call& call, call_state last)>;
  void set_end_listener(end_listener listener) { on_end_ = std::move(listener); }

  // Transitions.

  /// Returns a `queued` call with one attempt.
  open_call& add(role::recipe::call message);
  void start(open_call& call);
  /// Lets later attempts find the call.
  void set_key(open_call& call, const call_key& key);
  /// Moves the only attempt of `later` to `earlier`, and ends `later` without the listener.
  void join(open_call& later, open_call& earlier);
  /// The decision runs for the call's preferred attempt. The first one gives the call its place.
  void submit(open_call& call);
  void take_outcome(open_call& call);
  void park(open_call& call);
  void unpark(open_call& call);
  /// Removes an open attempt, and the call with its last attempt.
  void end_attempt(std::uint64_t number);
  /// Ends all calls without the listener, and returns their attempts, oldest call first.
  std::vector<call_attempt> end_all();

  // Queries. Each `find` returns null if there is no match.

  [[nodiscard]] open_call* find(std::uint64_t id);
  [[nodiscard]] open_call* find(const call_key& key);
  [[nodiscard]] open_call* find_by_attempt(std::uint64_t number);
  [[nodiscard]] call_attempt* find_attempt(std::uint64_t number);
  /// Finds only a parked call. With `wake::one`, that must be the head of the line.
  [[nodiscard]] open_call* find_oldest_waiter(std::string_view path, wake how);
  /// Returns a parked call that has moved up to the head of its line, once.
  [[nodiscard]] open_call* take_new_head();
  /// For the handlers that run without a call: every waiting call is earlier.
  [[nodiscard]] std::shared_ptr<const line_place> last_place() const { return last_place_; }
  /// Returns the number of the attempt that its caller knows as `caller_number`.
  [[nodiscard]] std::optional<std::uint64_t> number_of(const role::recipe::caller& from,
                                                       std::uint64_t caller_number) const;
  /// The numbers of all attempts, oldest call first.
  [[nodiscard]] std::vector<std::uint64_t> attempt_numbers() const;
  [[nodiscard]] std::size_t attempts() const noexcept { return attempts_; }
  [[nodiscard]] std::size_t attempts_of(session_id counted_as) const;
  [[nodiscard]] std::size_t attempts_of_client(std::uint64_t client) const;
  [[nodiscard]] bool has_keys() const noexcept { return !by_key_.empty(); }
  [[nodiscard]] bool has_waiters() const noexcept {
    return parked_in_line_ > 0 || !waiters_.empty();
  }

private:
  using caller_key = std::pair<const void*, std::uint64_t>;

  static void apply(open_call& call, call_event event);
  void remove_from_indexes(const call_attempt& attempt);
  void remove_waiter(const open_call& call);

  const std::function<wall_time()> elapsed_;
  arrival_stamps stamps_;
  std::map<std::uint64_t, open_call> calls_;  ///< By id.
  std::uint64_t next_number_ = 1;
  std::size_t attempts_ = 0;
  end_listener on_end_;

  // Indexes. No loop may depend on the order of a hash table, or a seed would not repeat its run.
  absl::flat_hash_map<caller_key, std::uint64_t> by_caller_;     ///< The numbers of all attempts.
  absl::flat_hash_map<std::uint64_t, std::size_t> per_session_;  ///< Counts of attempts.
  absl::flat_hash_map<std::uint64_t, std::size_t> per_client_;
  std::map<call_key, std::uint64_t> by_key_;       ///< The ids of the calls that have a `key`.
  std::map<std::uint64_t, std::uint64_t> joined_;  ///< The id for each attempt but a call's first.
  wait_queues waiters_;                            ///< The `parked` calls that are in no line.
  std::size_t parked_in_line_ = 0;                 ///< The other `parked` calls.
  const std::shared_ptr<wait_lines> lines_ = std::make_shared<wait_lines>();
  const std::shared_ptr<const line_place> last_place_ =
      std::make_shared<line_place>(lines_, wait_order{UINT64_MAX, UINT64_MAX});
};

}  // namespace troupe::sdk::leader
