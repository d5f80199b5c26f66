/// The open calls of one mount, and the indexes by which the tracker finds them.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "core/calls/lock_call.hpp"

namespace locks {

/// Identifies a call, in order of arrival. It is never zero. Attempts have the caller's numbers.
using call_id = call_number;

class call_table {
public:
  [[nodiscard]] const std::map<call_id, lock_call>& all() const noexcept { return calls_; }
  [[nodiscard]] lock_call& at(call_id id) { return calls_.at(id); }
  [[nodiscard]] const lock_call& at(call_id id) const { return calls_.at(id); }
  [[nodiscard]] bool contains(call_id id) const { return calls_.contains(id); }

  /// Returns the open call that `request` repeats, or zero.
  [[nodiscard]] call_id find(const call_request& request) const;
  call_id open(call_request request);
  /// Makes the transition of the call.
  void apply(call_id id, call_event event);
  void close(call_id id);

  /// Returns zero if the attempt was answered or forgotten.
  [[nodiscard]] call_id call_of(call_number attempt) const;
  void add_attempt(call_number attempt, call_id id) { by_attempt_.emplace(attempt, id); }
  void remove_attempt(call_number attempt) { by_attempt_.erase(attempt); }

  [[nodiscard]] std::set<call_id> users_of(const std::string& node) const;
  void add_user(const std::string& node, call_id id) { by_node_[node].insert(id); }
  void remove_user(const std::string& node, call_id id);
  /// Removes the call from the users of all its claims.
  void remove_user(call_id id);

  /// Whether a call of the party has a decision about this lock in flight. Permits are not shared
  /// between calls, so for a semaphore only the call with `permits_request` counts; otherwise that
  /// argument is zero.
  [[nodiscard]] bool is_deciding(const party& caller, const std::string& path,
                                 std::uint64_t permits_request) const {
    return in_flight_.contains({caller, path, permits_request});
  }
  /// The same for any of the call's locks.
  [[nodiscard]] bool is_deciding(const lock_call& call) const;

  /// Whether the indexes agree with the calls, and no call has an event due.
  [[nodiscard]] bool is_consistent() const;

private:
  using claim_key = std::tuple<party, std::string, std::uint64_t>;
  [[nodiscard]] static std::vector<claim_key> claim_keys(const lock_call& call);

  std::map<call_id, lock_call> calls_;
  std::map<call_number, call_id> by_attempt_;
  std::set<std::tuple<troupe::session_id, std::uint64_t, call_id>> by_request_;
  std::map<std::string, std::set<call_id>> by_node_;
  std::multiset<claim_key> in_flight_;
  call_id last_id_ = 0;
};

}  // namespace locks
