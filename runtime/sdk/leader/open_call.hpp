/// The leader's record of one call, and its state machine.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/container/inlined_vector.h>

#include <troupe/base/check.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/ports.hpp>
#include <troupe/sdk/txn.hpp>

#include "runtime/sdk/call_key.hpp"
#include "runtime/sdk/leader/wait_lines.hpp"

namespace troupe::sdk::leader {

/// A call of a plain `recipe_actor` stays in `handling` until the recipe answers it. Only the typed
/// SDK uses the states from `deciding` to `woken`.
enum class call_state : std::uint8_t {
  queued,    ///< The call waits for the recipe's watch or for its turn. No handler has seen it.
  handling,  ///< The recipe's code has the call, and takes the next step.
  deciding,  ///< The call's one decision is in progress.
  parked,    ///< The call waits for `waits_for`, and has no decision in progress.
  woken,     ///< The call must run again, and waits for a slice of time.
  ended,     ///< The call has no attempt left, and is not in the table.
};

enum class call_event : std::uint8_t {
  start,    ///< The recipe serves, and the call has its turn.
  join,     ///< The call's only attempt moves to an earlier call with the same key.
  submit,   ///< A decision begins.
  outcome,  ///< The decision has ended.
  park,     ///< The handler waits for a change.
  unpark,   ///< That change, its turn, another attempt or the end of the wait makes it run again.
  end,      ///< The last attempt was answered, refused or forgotten.
};

struct call_transition {
  call_state from;
  call_event event;
  call_state to;
};

inline constexpr auto call_transitions = std::to_array<call_transition>({
    {call_state::queued, call_event::start, call_state::handling},
    {call_state::handling, call_event::submit, call_state::deciding},
    {call_state::deciding, call_event::outcome, call_state::handling},
    {call_state::handling, call_event::end, call_state::ended},
    {call_state::handling, call_event::join, call_state::ended},
    {call_state::handling, call_event::park, call_state::parked},
    {call_state::parked, call_event::unpark, call_state::woken},
    {call_state::woken, call_event::submit, call_state::deciding},
    {call_state::queued, call_event::end, call_state::ended},
    {call_state::deciding, call_event::end, call_state::ended},
    {call_state::parked, call_event::end, call_state::ended},
    {call_state::woken, call_event::end, call_state::ended},
});

/// Returns nothing if the event cannot happen in this state.
constexpr std::optional<call_state> next_state(call_state from, call_event event) {
  for (const auto& row : call_transitions)
    if (row.from == from && row.event == event) return row.to;
  return std::nullopt;
}

inline bool includes_admin(std::span<const required_grant> grants) {
  return std::ranges::count(grants, grant_admin, &required_grant::wanted) > 0;
}

/// One arrival of a call at the leader. It is answered once, unless it is forgotten.
struct call_attempt {
  recipe_call call;  ///< As its handler sees it. `call.number` names the attempt.
  role::recipe::caller from;
  std::uint64_t caller_number = 0;          ///< The number that `from` has given it.
  session_id counted_as;                    ///< The session against whose limit it counts.
  std::uint64_t client = 0;                 ///< See `counted_client`.
  call_identity identity;                   ///< Names it in the notices of faults.
  std::vector<required_grant> grants = {};  ///< Checked again whenever the policy changes.
  std::string object = {};                  ///< Names it in the audit log.
  bool needs_admin = false;                 ///< It has required that grant, and so is audited.
  bool has_effect = false;  ///< A change has committed, so no error may say that nothing happened.
  bool cancelled = false;   ///< It is answered when the decision in progress has ended.
  timer deadline = {};      ///< Ends the call's wait.
};

/// What the runs of a typed call's handler have left for the next run and for the answer.
struct call_progress {
  std::size_t handler = 0;  ///< The index in `recipe::handlers::methods`.
  /// False once the time of any attempt is over. The leader cannot tell which attempt the client
  /// listens to, so no attempt may succeed after another has been told that the wait has ended.
  bool may_wait = true;
  bool keeps_results = false;  ///< The results need a record, as after a run that changed a znode.
  std::uint64_t runner = 0;  ///< The attempt whose session and identities the latest run has used.
  /// Of the last run that waited. It must not change while the call is parked.
  std::optional<txn::wait> waits_for = {};
  blob results = {};                        ///< Of the last run.
  std::vector<required_grant> grants = {};  ///< Of the last run.
  std::string note = {};                    ///< From the `run_again` of the last run.
  std::shared_ptr<line_place> place = {};   ///< Set before the first run.
  /// An attempt was a repetition, so the outcome needs a record even if it changes nothing.
  bool is_repeated = false;
  /// The handler has refused a repeated call. Further runs only store that refusal.
  std::shared_ptr<const decision_refused> refusal = {};
};

/// A call has one decision at a time, one place among the waiters, and one outcome. Only
/// `call_table` changes `state`, `key` and the set of attempts.
struct open_call {
  std::uint64_t id = 0;       ///< The number of its first attempt.
  std::uint64_t arrival = 0;  ///< The stamp of its first attempt.
  std::uint64_t interface_id = 0;
  std::uint16_t method = 0;
  call_state state = call_state::queued;
  std::optional<call_key> key = {};                     ///< Set if later attempts can join.
  std::map<std::uint64_t, call_attempt> attempts = {};  ///< By number. Empty only when `ended`.
  call_progress progress = {};

  [[nodiscard]] wait_order order() const noexcept { return {arrival, id}; }

  /// For a loop that may end attempts. The call is destroyed with its last attempt.
  [[nodiscard]] absl::InlinedVector<std::uint64_t, 2> attempt_numbers() const {
    absl::InlinedVector<std::uint64_t, 2> numbers;
    for (const auto& [number, attempt] : attempts)
      numbers.push_back(number);
    return numbers;
  }

  /// The client most likely listens to the newest attempt that it has not cancelled.
  [[nodiscard]] const recipe_call& preferred_attempt() const {
    TROUPE_CHECK(!attempts.empty(), "an open call has an attempt");
    const auto wanted = std::find_if(attempts.rbegin(), attempts.rend(),
                                     [](const auto& entry) { return !entry.second.cancelled; });
    return (wanted != attempts.rend() ? wanted : attempts.rbegin())->second.call;
  }
};

}  // namespace troupe::sdk::leader
