/// The decision that serves a client's call.
#pragma once

#include <functional>
#include <memory>

#include "leader/term_context.hpp"
#include "methods/methods.hpp"

namespace scheduler {

struct planned_call {
  troupe::sdk::recipe_call call;
  const served_call* served = nullptr;
  call_plan plan = {};
  std::shared_ptr<offered_step> offer = {};  ///< Only for a start or a report.
  /// The handler has refused a repeated call, and this decision only stores that refusal.
  std::shared_ptr<const troupe::decision_refused> refusal = {};
};

struct call_reply {
  troupe::blob bytes;
  tally seen = {};
  bool waits = false;  ///< A bulk operation is unfinished.
  inbox_news inbox = {};
  std::size_t assigned = 0;  ///< The tasks that the offered step has given to any worker.
  std::optional<batch_reply> final_batch = {};  ///< Set if the loop runs no batch after that step.
  poll_answers polls = {};
  run_checks checks = {};
  await_answers awaits = {};
  bool needs_admin = false;  ///< The call has required that grant, and so is audited.
  bool refuses = false;      ///< The call's `refusal` is stored.
};

using call_outcome = troupe::sdk::decided<call_reply>;

/// A retry gets its stored results instead of running the handler.
void submit_call(const term_context& term, const planned_call& planned,
                 std::function<void(const call_outcome&)> then);

}  // namespace scheduler
