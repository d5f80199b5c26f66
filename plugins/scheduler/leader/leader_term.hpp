/// All state that lasts for one term of a leader.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "leader/await_table.hpp"
#include "leader/call_gate.hpp"
#include "leader/list_turns.hpp"
#include "leader/poll_table.hpp"
#include "leader/surveyors.hpp"
#include "leader/tree_scanner.hpp"

namespace scheduler {

class alert_sender;

/// Connects the loop to the tree, the timer, the calls and the log. The next leader inherits
/// nothing: it finds the steps in the tree, and the clients repeat their calls.
class leader_term {
public:
  /// `alerts` may be null.
  leader_term(term_context context, job_monitor& monitor, alert_sender* alerts);

  void on_change(const troupe::sdk::recipe_change& event);
  void on_policy_change();
  /// Calls enter the term here.
  [[nodiscard]] call_gate& calls() noexcept { return gate_; }
  /// Does not answer the call. Returns false unless the call was waiting.
  bool remove_call(std::uint64_t number);
  void add_facts(status_facts& facts);

private:
  /// A reply that is held back until the run's bulk operation has ended.
  struct bulk_reply {
    run_name run;
    troupe::blob bytes;
  };

  /// Follows every input to the loop.
  void advance();
  void apply(const loop_effects& effects);
  void submit_work(work request);
  void on_work_done(const work_done& done);
  void route(const planned_call& planned);
  void serve(const planned_call& planned);
  void serve_ready_lists();
  /// Lets further lists begin, if the call that has ended was one.
  void end_turn(const planned_call& planned);
  void decide_call(const planned_call& planned);
  void refuse_call(const planned_call& planned, const call_outcome& outcome);
  /// Returns false if the call has failed with its assignment step, and is repeated without it.
  bool end_offer(const planned_call& planned, const call_outcome& outcome);
  void end_bulk_calls(const loop_effects::bulk_outcome& outcome);
  /// Turns what a committed decision did into metrics, log events and alerts.
  void publish(const tally& seen);

  const term_context term_;
  job_monitor& monitor_;
  alert_sender* const alerts_;
  leader_loop loop_;
  troupe::sdk::timer timer_;
  troupe::monotonic_time timer_due_ = no_deadline;
  tree_scanner scanner_{term_, loop_, [this] { advance(); }};
  call_gate gate_{term_, [this](const planned_call& planned) { route(planned); }};
  poll_table polls_{term_};
  await_table awaits_{term_};
  list_turns lists_;
  std::deque<std::shared_ptr<offered_step>> offers_;  ///< Those in flight, the oldest first.
  std::size_t assigning_starts_ = 0;                  ///< The starts in flight that have an offer.
  std::map<std::uint64_t, bulk_reply> bulk_replies_;  ///< By the number of the call.
  job_surveyor jobs_{term_, monitor_};
  load_surveyor load_{term_, monitor_};
  worker_surveyor workers_{term_, monitor_};
  starvation_surveyor starvation_{term_, monitor_};
};

}  // namespace scheduler
