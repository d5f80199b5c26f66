/// The calls that a typed recipe has not answered yet, with their attempts.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/call_key.hpp"

namespace troupe::sdk::typed {

/// One arrival of a call at the leader.
struct call_attempt {
  recipe_call call;
  timer deadline = {};
  bool cancelled = false;  ///< It is answered when the decision in progress has ended.
};

enum class call_state : std::uint8_t {
  deciding,  ///< A decision is in progress.
  parked,    ///< The call is in `wait_queues`.
  woken,     ///< The call is in `woken_calls`.
};

/// A call has one decision at a time, one place among the waiters, and one outcome.
struct running_call {
  std::uint64_t id = 0;  ///< The number of its first attempt.
  const recipe::served* method = nullptr;
  std::optional<call_key> key = {};         ///< Set if later attempts can join.
  std::vector<call_attempt> attempts = {};  ///< Oldest first.
  call_state state = call_state::deciding;
  /// False once the time of any attempt is over. The leader cannot tell which attempt the client
  /// listens to, so no attempt may succeed after another has been told that the wait has ended.
  bool may_wait = true;
  bool has_effect = false;  ///< An earlier run has changed something, so the results need a record.
  std::uint64_t runner = 0;  ///< The attempt whose session and identities the latest run has used.
  std::optional<txn::wait> waits_for = {};  ///< Of its last run that waited.
  blob results = {};                        ///< Of its last run.
  std::vector<required_grant> grants = {};  ///< Of its last run.
  std::string note = {};                    ///< From the `run_again` of its last run.

  /// The client most likely listens to the newest attempt that it has not cancelled.
  [[nodiscard]] const recipe_call& preferred_attempt() const {
    TROUPE_CHECK(!attempts.empty(), "a running call has an attempt");
    const auto open = std::find_if(attempts.rbegin(), attempts.rend(),
                                   [](const call_attempt& attempt) { return !attempt.cancelled; });
    return open != attempts.rend() ? open->call : attempts.back().call;
  }
};

class running_calls {
public:
  /// Adds an attempt to the call with its key, or else to a new call, and returns that call.
  running_call& add(const recipe::served& method, const recipe_call& attempt, bool may_wait) {
    // Attempts that cannot wait need no joining: the retry store answers all but the first.
    const auto key = may_wait || !by_key_.empty() ? key_of(method.method, attempt) : std::nullopt;
    const auto earlier = key ? by_key_.find(*key) : by_key_.end();
    const auto id = earlier != by_key_.end() ? earlier->second : attempt.number;
    auto& call = calls_.try_emplace(id, running_call{id, &method}).first->second;
    if (id != attempt.number) {
      joined_.emplace(attempt.number, id);
    } else if (key && may_wait) {
      call.key = key;
      by_key_.emplace(*key, id);
    }
    call.attempts.push_back({attempt});
    call.may_wait = call.may_wait && may_wait;
    return call;
  }

  [[nodiscard]] running_call* find(std::uint64_t id) {
    const auto found = calls_.find(id);
    return found != calls_.end() ? &found->second : nullptr;
  }
  [[nodiscard]] running_call* find_by_attempt(std::uint64_t number) {
    const auto found = joined_.find(number);
    return find(found != joined_.end() ? found->second : number);
  }

  /// Removes the attempts for which `ends` returns true. The call stays, even without attempts.
  template <class Predicate>
  void remove_attempts(running_call& call, Predicate ends) {
    std::erase_if(call.attempts, [&](const call_attempt& attempt) {
      if (!ends(attempt)) return false;
      joined_.erase(attempt.call.number);
      return true;
    });
  }

  void erase(const running_call& call) {
    TROUPE_CHECK(call.attempts.empty(), "a call ends after its last attempt");
    if (call.key) by_key_.erase(*call.key);
    calls_.erase(std::uint64_t{call.id});
  }

  void clear() {
    calls_.clear();
    by_key_.clear();
    joined_.clear();
  }

private:
  std::map<std::uint64_t, running_call> calls_;    ///< By id.
  std::map<call_key, std::uint64_t> by_key_;       ///< The ids of the calls that have a `key`.
  std::map<std::uint64_t, std::uint64_t> joined_;  ///< The id for each attempt but a call's first.
};

}  // namespace troupe::sdk::typed
