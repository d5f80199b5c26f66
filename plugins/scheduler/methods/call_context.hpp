/// What the handler of a call gets.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "decisions/nodes/book.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/sources/start_list.hpp"
#include "decisions/work.hpp"
#include "methods/assignment_replies.hpp"
#include "methods/await_replies.hpp"

namespace scheduler {

/// From this size of its inbox on, a worker can poll for the changes alone.
inline constexpr std::size_t large_inbox_entries = 256;

/// The facts that the actor needs about a call before its decision.
struct call_plan {
  std::uint64_t request_id = 0;
  std::int64_t timeout_ms = 0;
  std::string zone;                ///< A time zone to load first, because a decision reads no file.
  std::optional<run_name> awaits;  ///< The reply waits for this run's bulk operation.
  std::string polling_worker;      ///< If set, the call waits for changes of this worker's inbox.
  std::size_t reports = 0;         ///< The reports in the call, for a metric.
  bool starts_run = false;
  std::shared_ptr<list_attempt> list;  ///< Set for `start_runs`.
  std::size_t listed_runs = 0;
  bool adds_work = false;           ///< A full tree or mount refuses the call.
  bool announces_failures = false;  ///< The actor must first find the trigger component.
  bool ends_drain = false;          ///< The loop must then run a batch.
  bool defines_job = false;
  bool by_program = false;   ///< The call is a program's `define`.
  bool needs_admin = false;  ///< The call redefines or destroys a job, a backlog or a pool.
  call_object object;
  std::multiset<std::string> known;  ///< The assignments that the polling worker knows.
  std::string cursor;                ///< If set, the poll lists only the changes after it.
  /// The `poll_table` sets these two for each read. Without `next_cursor`, the reply has no cursor.
  std::set<std::string> changed;
  std::string next_cursor;
  std::shared_ptr<const await_request> await_change;  ///< Set for `await_runs`.
  /// The runs that one decision of `await_runs` checks. The `await_table` chooses them.
  std::shared_ptr<const std::vector<awaited_name>> awaited_runs;
};

/// The assignment step that the leader offers to a start or a report.
struct offered_step {
  work request;
  poll_access polls;
  /// How many runs of the decision have reached the step. Only the first one takes it.
  std::atomic<int> uses = 0;
  /// The decision's zxid if `is_final_batch` holds. The actor needs it before the outcome, because
  /// the changes arrive first.
  std::atomic<std::uint64_t> final_at = 0;
};

/// What a worker learns about its inbox from a call, as names of assignments.
struct inbox_news {
  std::multiset<std::string> listed = {};          ///< By `poll`.
  std::vector<std::string> ended = {}, next = {};  ///< By `report`.
  bool may_be_retry = false;   ///< The reply to an earlier report may have been lost.
  bool has_cancelled = false;  ///< `poll` has listed an assignment that has to stop.
  bool is_current = false;     ///< The cursor of `poll` is valid, and no change follows it.
};

/// The first argument of a handler.
struct call_context {
  book& with;
  const troupe::sdk::recipe_call& call;
  const call_plan& plan;
  offered_step* offer = nullptr;
  inbox_news inbox = {};
  std::optional<batch_reply> assigned = {};  ///< The outcome of the offered step.
  run_checks checks = {};
  bool needs_admin = false;  ///< The handler has required that grant, although the plan does not.

  /// Takes the step that the leader's loop would take next, if the call has the offer.
  void assign() {
    if (offer != nullptr && offer->uses++ == 0) assigned = assign_in_call(with, offer->request);
  }
};

/// Returns the user to record as the one who has started or repaired a run. Empty without a login.
std::string calling_user(call_context& in);

}  // namespace scheduler
