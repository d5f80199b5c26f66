#include "leader/call_decision.hpp"

#include <troupe/sdk/call_record.hpp>

#include "decisions/archive/eviction.hpp"
#include "decisions/calls/asked.hpp"
#include "decisions/sources/events.hpp"
#include "methods/definition_methods.hpp"
#include "methods/start_methods.hpp"

namespace scheduler {
namespace {

/// A limit refuses a start after its decision, and that would undo the batch. So a start assigns
/// only if there is room to spare. The tree does not count the new run's records yet.
bool should_assign_after_start(book& with, const std::string& job) {
  constexpr std::size_t spare_bytes = 64 << 10;
  const bool has_new_offer = !with.common().touched->kinds.empty();
  return (with.budget.spent(work_kind::run_task) > 0 || has_new_offer) &&
         with.tree().has_room(with.paths().job(job), spare_bytes + with.budget.bytes());
}

right right_of(const served_call& served, const call_plan& plan) {
  return plan.needs_admin ? right::to_administer : served.needs;
}

/// Returns the first results if the call is a retry. A start's run replaces an evicted record.
std::optional<troupe::blob> recall_results(troupe::decision_tree& tree, const settings& common,
                                           troupe::sdk::call_record& record,
                                           const troupe::sdk::recipe_call& call,
                                           const call_plan& plan) try {
  return record.recall();
} catch (const troupe::decision_refused& refusal) {
  if (!plan.starts_run || !refusal.about().result_gone) throw;
  demand_right(tree, common.paths, call.who, right::to_control, plan.object);
  book with{tree, common, call.number};
  call_context in{with, call, plan};
  if (auto results = answer_repeated_start(in)) return results;
  throw;
}

call_reply run_call(troupe::decision_tree& tree, const settings& common,
                    const planned_call& planned, const waiter_sets& waiters) {
  const auto& served = *planned.served;
  const auto& call = planned.call;
  const auto& plan = planned.plan;
  auto* const offer = planned.offer.get();
  const asked_call asked{call.session, served.keeps_results ? plan.request_id : 0};
  call_reply reply;
  reply.needs_admin = plan.needs_admin;
  troupe::sdk::call_record record{tree, common.paths.root(), served.method, call};
  auto before = served.writes ? recall_results(tree, common, record, call, plan) : std::nullopt;
  if (!before) before = answered_before(tree, common.paths, asked);
  if (!before && planned.refusal) {
    record.remember_refusal(*planned.refusal);
    reply.refuses = true;
    return reply;
  }
  if (!before && plan.defines_job) {
    book with{tree, common, call.number};
    call_context in{with, call, plan};
    before = answer_identical_definition(in);
    reply.needs_admin = !before;
    if (before) record.remember_no_effect();  // A delayed attempt would undo the next definition.
  }
  if (before) {
    reply.bytes = std::move(*before);
  } else {
    const auto grant =
        demand_right(tree, common.paths, call.who, right_of(served, plan), plan.object);
    if (plan.adds_work && !plan.defines_job) tree.spare_reserve();  // A definition decides later.
    book with{tree, common, call.number};
    call_context in{with, call, plan, offer};
    if (offer != nullptr) with.ready_lists.open();
    try {
      reply.bytes = served.run(in);
    } catch (const troupe::sdk::bad_call& wrong) {
      refuse(troupe::error_code::bad_arguments, wrong.what());
    }
    if (offer != nullptr && plan.starts_run) {
      handle_all_events(with);
      if (should_assign_after_start(with, plan.object.name)) in.assign();
    }
    commit_decision(with);
    with.ready_lists.flush();  // The call may have run no batch.
    if (plan.adds_work && plan.object.folder == "jobs") {
      enforce_budget(with, plan.object.name);  // The tree now counts what the call adds.
      with.commit();
    }
    // A method that is idempotent anyway needs a record only for a key that its client has sent.
    // Returned tasks would be outdated at a retry, so the worker's poll delivers them then.
    const bool has_key =
        call.scope && call.scope != troupe::retry_scope::member && in.inbox.next.empty();
    // A delayed `register` would undo the worker's next one.
    if (served.keeps_results || served.needs == right::to_work || (served.writes && has_key))
      record.remember(reply.bytes, {}, {&grant, 1});
    if (in.assigned) {
      reply.assigned = in.assigned->given_out;
      reply.polls = answer_polls(with, *in.assigned, offer->polls);
      if (is_final_batch(with, offer->request, *in.assigned)) {
        offer->final_at = tree.next_zxid().value;
        reply.final_batch = std::move(in.assigned);
      }
    }
    reply.awaits = answer_awaits(with, with.seen.ended_runs, waiters);
    reply.needs_admin = reply.needs_admin || in.needs_admin;
    reply.checks = std::move(in.checks);
    reply.seen = std::move(with.seen);
    reply.inbox = std::move(in.inbox);
  }
  if (plan.list) reply.bytes = with_run_names(call.params, reply.bytes);
  if (plan.awaits)
    reply.waits = tree.node(common.paths.bulk(plan.awaits->job, plan.awaits->run)).has_value();
  return reply;
}

}  // namespace

void submit_call(const term_context& term, const planned_call& planned,
                 std::function<void(const call_outcome&)> then) {
  term.transact(
      planned.served->method.name,
      [common = term.shared.snapshot(), waiters = term.waiters,
       planned](troupe::decision_tree& tree) { return run_call(tree, *common, planned, *waiters); },
      std::move(then));
}

}  // namespace scheduler
