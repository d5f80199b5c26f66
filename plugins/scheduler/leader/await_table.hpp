/// The calls of clients that wait for the ends of runs.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "leader/call_decision.hpp"
#include "leader/nested_wait_server.hpp"

namespace scheduler {

/// The decision that ends a run also prepares the answers, which leave when it has committed. Any
/// other change of a run, such as its deletion, makes the waiting call read the run a little later.
class await_table {
public:
  explicit await_table(const term_context& term) : term_(term), sets_(*term.waiters) {}

  void add(const planned_call& planned);
  /// Does not answer the call. Returns false if it is not open here.
  bool remove(std::uint64_t number);
  /// Takes the outcome of a committed decision.
  void on_runs_ended(const std::vector<run_name>& runs, const await_answers& answers);
  void on_change(const mount_change& change);
  /// `scopes` are all those that are quarantined now.
  void on_quarantine(const std::set<std::string>& scopes);

private:
  struct open_call {
    planned_call planned = {};
    waiter_sets::id waiter = 0;
    bool may_wait = false;  ///< It is its waiter's waiting call.
    bool is_reading = false;
    bool is_expired = false;  ///< It is answered after the read that is in flight.
    troupe::sdk::timer timeout = {};
  };

  void begin_waiting(open_call& call);
  /// Returns false if that has refused and removed the call.
  bool require_grants(waiter_sets::id waiter);
  /// Lets the waiter's waiting call read the due runs, if there is such a call.
  void wake(waiter_sets::id waiter);
  void mark_and_wake_later(const std::string& job, const std::string& run);
  void read(open_call& call, std::vector<awaited_name> runs);
  void on_read(std::uint64_t number, const call_outcome& outcome);
  void finish(std::uint64_t number, const troupe::blob& results);
  void expire_later();

  const term_context& term_;
  waiter_sets& sets_;
  nested_wait_server nested_{term_};
  std::map<std::uint64_t, open_call> calls_;
  std::set<waiter_sets::id> to_wake_;  ///< `wake_timer_` runs exactly while this is not empty.
  troupe::sdk::timer wake_timer_, expiry_timer_;
  bool is_expiry_planned_ = false;
  std::set<std::string> quarantined_;
};

}  // namespace scheduler
