/// One call for locks or permits: its attempts, its claims and its state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/calls/call_decision.hpp"
#include "core/calls/call_state.hpp"
#include "core/wait_graph.hpp"

namespace locks {

using call_request = std::variant<acquire_ask, permits_ask>;
using call_result = std::variant<std::vector<taken>, permits_taken, refusal>;

[[nodiscard]] refusal cancelled_attempt();

/// A call belongs to its party and request id. Each time that a client sends it is an *attempt*.
/// All open attempts share the call's claims and receive the same result.
class lock_call {
public:
  struct attempt {
    call_number number = 0;
    bool waits = false;
  };
  struct owned_claim {
    taken lock;        ///< For permits, only the path and `held` are set.
    std::string node;  ///< The path of the znode. Empty if the znode is gone.
    /// False if an earlier leader or another call may have granted the claim.
    bool removable = false;
  };
  /// Ordered from best to worst.
  enum class removal_result : std::uint8_t { removed, kept, failed };

  explicit lock_call(call_request request) : request_(std::move(request)) {}

  [[nodiscard]] call_state state() const noexcept { return state_; }
  [[nodiscard]] bool has_ended() const noexcept {
    return state_ == call_state::granted || state_ == call_state::closed;
  }
  /// Returns the event that the attempts and claims imply in the present state, if any.
  [[nodiscard]] std::optional<call_event> due_event() const;
  /// Makes the transition, and asserts the invariants of the new state.
  void apply(call_event event);

  // The request.
  [[nodiscard]] const party& caller() const;
  [[nodiscard]] std::uint64_t request_id() const;
  [[nodiscard]] bool is_detached() const;
  [[nodiscard]] std::vector<std::string> paths() const;
  /// Each is null for the other kind of call.
  [[nodiscard]] const acquire_ask* locks() const { return std::get_if<acquire_ask>(&request_); }
  [[nodiscard]] const permits_ask* permits() const { return std::get_if<permits_ask>(&request_); }
  [[nodiscard]] bool is_repeated_by(const call_request& request) const;

  // The attempts. Either all of them are cancelled, or none.
  [[nodiscard]] const std::vector<attempt>& attempts() const noexcept { return attempts_; }
  [[nodiscard]] bool is_cancelled() const noexcept { return cancelled_; }
  /// Both return the cancelled attempts that end now, because another attempt keeps the call open.
  [[nodiscard]] std::vector<attempt> join(attempt newcomer);
  [[nodiscard]] std::vector<attempt> cancel(call_number number);
  void forget(call_number number);
  /// Ends the wait of all attempts, so that none acquires after another has reported a timeout.
  void time_out();
  void set_error(refusal error) { error_ = std::move(error); }
  [[nodiscard]] const std::optional<refusal>& error() const noexcept { return error_; }
  /// Ends the wait, unless the cycle has dissolved when the claims are to be removed.
  void set_deadlock(wait_graph::cycle cycle) { deadlock_ = std::move(cycle); }
  [[nodiscard]] const std::optional<wait_graph::cycle>& deadlock() const { return deadlock_; }
  /// Returns the edges of the cycle that has dissolved.
  std::vector<blocking> clear_deadlock();

  // The claims.
  [[nodiscard]] const std::vector<owned_claim>& owned() const noexcept { return claims_; }
  [[nodiscard]] call_decision claiming_decision() const;
  /// Takes the outcome of a decision. Returns false if one of the claims is missing.
  bool set_claims(dialect how, std::vector<taken> found);
  void set_claims(dialect how, permits_taken found);
  /// The claim on `lock.path` holds now, perhaps under another name.
  void set_held(const taken& lock);
  void set_lost(const std::string& node);
  /// This call is now the last user of the claim.
  void inherit(const std::string& node);
  [[nodiscard]] bool holds_all() const;
  [[nodiscard]] call_result grant() const;
  /// Returns the call's sequence number in a semaphore's queue, while it is `queued` there.
  [[nodiscard]] std::optional<std::int32_t> place_for_permits() const;
  /// Adds the call, if it is `queued` in the election at `path`.
  void add_candidate(const std::string& path, candidates& into) const;
  void add_waits(wait_graph& graph, call_number id, dialect how) const;

  // The removal of claims.
  [[nodiscard]] std::vector<call_decision> begin_removal(std::vector<std::string> nodes);
  /// Takes the result of one of those decisions. Returns an event after the last one.
  [[nodiscard]] std::optional<call_event> end_removal(removal_result result,
                                                      std::optional<refusal> failure = {});
  [[nodiscard]] bool removes_singly() const noexcept { return removes_singly_; }

  /// In the state `idle`: returns the error for all present attempts. Without an error, they have
  /// joined while a cancellation was removing the claims, and the call begins again.
  [[nodiscard]] std::optional<refusal> final_error() const;
  /// Whether that error refuses the renewal of a lease, which the client then regards as lost.
  [[nodiscard]] bool ends_earlier_lease() const;
  /// Forgets the claims, and the attempts too if `final_error` has ended them.
  void reset();

private:
  void time_out_unless_all_wait();

  call_request request_;
  call_state state_ = call_state::idle;
  std::vector<attempt> attempts_;  ///< In order of arrival.
  bool cancelled_ = false;         ///< Outlasts forgotten attempts, but not a new one.
  std::optional<refusal> error_;
  std::optional<wait_graph::cycle> deadlock_;
  std::vector<owned_claim> claims_;
  permits_taken permits_;
  std::optional<std::int32_t> place_;  ///< In the queue for permits.
  std::size_t removals_in_flight_ = 0;
  removal_result worst_removal_ = removal_result::removed;
  bool removes_singly_ = false;  ///< A removal has failed, perhaps by exceeding its budget.
};

}  // namespace locks
