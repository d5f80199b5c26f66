/// The states of a recipe call on the member that has received it.
#pragma once

#include <cstdint>
#include <optional>

namespace troupe::rpc {

enum class call_state : std::uint8_t {
  unsent,     ///< No recipe has seen the call. It waits for a leader.
  local,      ///< The recipe in this process has the current attempt.
  forwarded,  ///< The leader has the current attempt, and the link that carried it is up.
  held,       ///< The leader has answered, but this member has not applied the answer's zxid yet.
  retrying,   ///< An attempt was lost and may have taken effect. The call waits for a leader.
  hosted,     ///< The recipe in this process has another member's call. That member retries it.
  ended,
};

enum class call_event : std::uint8_t {
  run,        ///< An attempt goes to the recipe in this process.
  forward,    ///< An attempt goes to the leader.
  host,       ///< Another member's attempt goes to the recipe in this process.
  hold,       ///< The leader's answer is ahead of this member's tree.
  interrupt,  ///< The attempt has lost its leader, its link or its recipe.
  cancel,     ///< The caller no longer wants the result.
  end,        ///< The call is answered or forgotten.
};

/// Returns nothing if the event cannot happen in that state.
[[nodiscard]] std::optional<call_state> next_state(call_state state, call_event event) noexcept;

/// The state of one call, and what its history means for later attempts.
class call_progress {
public:
  /// Ends the process unless `next_state` allows the event.
  void apply(call_event event);

  [[nodiscard]] call_state state() const noexcept { return state_; }
  [[nodiscard]] bool needs_leader() const noexcept {
    return state_ == call_state::unsent || state_ == call_state::retrying;
  }
  [[nodiscard]] bool is_at_local_recipe() const noexcept {
    return state_ == call_state::local || state_ == call_state::hosted;
  }
  [[nodiscard]] bool is_at_leader() const noexcept {
    return state_ == call_state::forwarded || state_ == call_state::held;
  }
  /// A cancellation follows every later attempt, because an earlier one may have acquired
  /// something.
  [[nodiscard]] bool is_cancelled() const noexcept { return is_cancelled_; }
  /// An earlier attempt may have taken effect, so a refusal does not prove that the call had none.
  [[nodiscard]] bool is_in_doubt() const noexcept { return is_in_doubt_; }
  /// Counts the forwarded attempts, and wraps around.
  [[nodiscard]] std::uint16_t attempt() const noexcept { return attempt_; }

private:
  call_state state_ = call_state::unsent;
  bool is_cancelled_ = false;
  bool is_in_doubt_ = false;
  std::uint16_t attempt_ = 0;
};

}  // namespace troupe::rpc
