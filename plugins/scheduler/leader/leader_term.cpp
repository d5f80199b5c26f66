#include "leader/leader_term.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <kj/common.h>
#include <troupe/sdk/call_record.hpp>
#include <troupe/sdk/log.hpp>

#include "monitoring/alerts.hpp"

namespace scheduler {
namespace {

loop_options loop_options_of(const troupe::sdk::option_values& options) {
  return {.limits = {.tasks = static_cast<std::size_t>(options.integer("batch"))},
          .keep_runs = milliseconds_option(options, "keep_runs"),
          .rebalance = milliseconds_option(options, "rebalance"),
          .preempt = options.boolean("preempt")};
}

struct answered_work {
  work_done done;
  poll_answers polls = {};
  await_answers awaits = {};
};

/// Returns the next attempt of a `start_runs` whose decision was refused.
std::optional<call_plan> plan_with_fewer_runs(const call_plan& plan, const call_outcome& outcome) {
  // Without a reason, the decision may still take effect.
  if (!plan.list || outcome.why.empty() || outcome.error == troupe::error_code::operation_timeout)
    return std::nullopt;
  const auto max_runs = plan.list->max_runs_after_refusal();
  if (max_runs == 0) return std::nullopt;
  auto next = plan;
  next.list = std::make_shared<list_attempt>(max_runs);
  return next;
}

bool is_alert(std::string_view event) {
  return event == "scheduler_overdue" || event == "scheduler_run_failed" ||
         event == "scheduler_instant_dropped" || event == "scheduler_failure_not_announced";
}

}  // namespace

leader_term::leader_term(term_context context, job_monitor& monitor, alert_sender* alerts)
    : term_(std::move(context)), monitor_(monitor), alerts_(alerts),
      loop_(term_.paths, loop_options_of(term_.actor.context().options)) {
  scanner_.start();
}

void leader_term::on_change(const troupe::sdk::recipe_change& event) {
  const mount_change change{term_.paths, event.path, event.kind};
  if (change.name.empty()) return;
  if (change.parent == "jobs" || change.parent == "triggers")
    jobs_.mark_changed(std::string{change.name});
  if (change.parent == "inbox" && !change.rest.empty() && !change.rest.ends_with("/report"))
    polls_.on_inbox_change(change);
  awaits_.on_change(change);
  // A transaction's changes follow the outcomes of earlier ones, so only the oldest offer can
  // match.
  loop_.on_change(change, !offers_.empty() && offers_.front()->final_at == event.zxid.value);
  advance();
}

void leader_term::on_policy_change() {
  jobs_.survey_soon();  // Access control decides whether findings name jobs.
  loop_.on_policy_change();
  advance();
}

// ---------------------------------------------------------------- the loop

void leader_term::advance() {
  if (loop_.state() == loop_state::starting) return;
  apply(loop_.take_effects());
  gate_.on_started();
  if (auto batch = loop_.next_decision()) submit_work(std::move(batch->request));
  if (timer_due_ == loop_.deadline()) return;
  timer_due_ = loop_.deadline();
  timer_ = term_.actor.after(std::max(timer_due_ - term_.now(), troupe::nanoseconds{0}), [this] {
    loop_.on_deadline(std::max(std::exchange(timer_due_, no_deadline), term_.now()));
    advance();
  });
}

void leader_term::apply(const loop_effects& effects) {
  const auto& quarantine = loop_.quarantine();
  if (effects.exclusions_changed) {
    term_.shared.update([&](settings& next) { next.aside = set_aside{quarantine.excluded()}; });
    awaits_.on_quarantine(quarantine.excluded());
  }
  term_.metrics.set_aside.set(static_cast<std::uint64_t>(quarantine.size()));
  for (const auto& warning : effects.warnings) {
    std::vector<troupe::sdk::log::field> fields{{"mount", term_.paths.root()}};
    for (const auto& [name, value] : warning.fields)
      fields.emplace_back(name, value);
    troupe::sdk::log::write(troupe::sdk::log::level::warning, warning.event, fields);
  }
  if (effects.bulk_ended) end_bulk_calls(*effects.bulk_ended);
  if (effects.scan_inboxes) scanner_.scan_inboxes();
  if (effects.scan_schedules) scanner_.scan_schedules();
  if (effects.scan_jobs) scanner_.scan_jobs();
  if (!effects.reload_zones.empty()) scanner_.reload_zones(effects.reload_zones);
}

void leader_term::submit_work(work request) {
  const auto reports = request.reports.size();
  const auto subject = std::make_shared<std::string>();  // A failed decision returns no value.
  const auto polls = polls_.begin_assigning();
  troupe::sdk::outage_reader outages;
  if (request.time || request.balance) outages = troupe::sdk::watch_outages(term_.actor);
  term_.transact(
      "work",
      [common = term_.shared.snapshot(), steps = std::move(request), subject, polls,
       waiters = term_.waiters, outages](troupe::decision_tree& tree) {
        // The zxid alone stays the same as long as nothing changes.
        const auto seed = tree.next_zxid().value ^ static_cast<std::uint64_t>(tree.now().ms);
        book with{tree, *common, seed};
        KJ_DEFER(*subject = std::move(with.subject));
        answered_work result{do_work(with, steps, outages ? outages() : troupe::sdk::outages{})};
        if (result.done.assigned) result.polls = answer_polls(with, *result.done.assigned, polls);
        result.awaits = answer_awaits(with, result.done.seen.ended_runs, *waiters);
        return result;
      },
      [this, reports, subject, polls](const troupe::sdk::decided<answered_work>& outcome) {
        if (outcome.value != nullptr) {
          polls_.end_assigning(polls, outcome.value->polls);
          awaits_.on_runs_ended(outcome.value->done.seen.ended_runs, outcome.value->awaits);
          term_.metrics.reports.add(reports - outcome.value->done.reports_again.size());
          on_work_done(outcome.value->done);
        } else {
          polls_.end_assigning(polls, {});
          auto failure = failure_in(outcome);
          // Without a reason, the tree may still be running the decision.
          if (!outcome.why.empty()) failure.subject = *subject;
          loop_.on_failed(failure, term_.now());
        }
        advance();
      });
}

void leader_term::on_work_done(const work_done& done) {
  loop_.on_committed(done, term_.now());
  publish(done.seen);
  for (const auto& problem : done.problems)
    troupe::sdk::log::warning("scheduler_report_refused",
                              {{"mount", term_.paths.root()}, {"reason", problem}});
  if (!done.assigned) return;
  term_.metrics.given_out.add(done.assigned->given_out);
  term_.metrics.show(*done.assigned);
}

// ---------------------------------------------------------------- calls

void leader_term::route(const planned_call& planned) {
  if (!planned.plan.list) return serve(planned);
  lists_.add(troupe::charged_client(planned.call.who), planned);
  serve_ready_lists();
}

void leader_term::serve_ready_lists() {
  for (const auto& list : lists_.take_ready())
    term_.actor.go_on_with(list.call.number, [&] { serve(list); });
}

void leader_term::end_turn(const planned_call& planned) {
  if (!planned.plan.list) return;
  lists_.finish(planned);
  serve_ready_lists();
}

void leader_term::serve(const planned_call& planned) {
  term_.metrics.reports.add(planned.plan.reports);
  if (!planned.plan.polling_worker.empty()) return polls_.add(planned);
  if (planned.plan.await_change) return awaits_.add(planned);
  std::optional<work> step;
  if (planned.plan.reports > 0) step = loop_.assignment_for_report();
  if (planned.plan.starts_run) step = loop_.assignment_for_start(assigning_starts_);
  if (!step) return decide_call(planned);
  if (planned.plan.starts_run) ++assigning_starts_;
  const auto offer = std::make_shared<offered_step>();
  offer->request = std::move(*step);
  offer->polls = polls_.begin_assigning();
  offers_.push_back(offer);
  decide_call({planned.call, planned.served, planned.plan, offer});
}

bool leader_term::end_offer(const planned_call& planned, const call_outcome& outcome) {
  if (planned.plan.starts_run) --assigning_starts_;
  offers_.erase(std::ranges::find(offers_, planned.offer));
  const bool has_failed = outcome.value == nullptr;
  if (has_failed) {
    polls_.end_assigning(planned.offer->polls, {});
  } else {
    polls_.end_assigning(planned.offer->polls, outcome.value->polls);
    term_.metrics.given_out.add(outcome.value->assigned);
    if (const auto& batch = outcome.value->final_batch) {
      loop_.on_final_batch(*batch);
      term_.metrics.show(*batch);
    }
  }
  const int uses = planned.offer->uses.load();
  if (uses > (has_failed ? 0 : 1)) {
    loop_.on_assignment_undone();
    advance();
  }
  // A start with an unknown outcome may have taken effect, so only its client may repeat it.
  const bool may_have_started =
      planned.plan.starts_run && outcome.error == troupe::error_code::operation_timeout;
  if (!has_failed || uses == 0 || may_have_started) return true;
  decide_call({planned.call, planned.served, planned.plan});
  return false;
}

/// The refusal of a repeated write is stored first, so that it also holds for earlier attempts.
void leader_term::refuse_call(const planned_call& planned, const call_outcome& outcome) {
  if (planned.call.is_repeated && planned.served->writes &&
      troupe::sdk::call_record::is_final(outcome.error, outcome.about)) {
    auto refusal =
        std::make_shared<const troupe::decision_refused>(outcome.error, outcome.why, outcome.about);
    return decide_call({planned.call, planned.served, planned.plan, nullptr, std::move(refusal)});
  }
  term_.actor.refuse(planned.call.number, outcome.error, outcome.why);
  end_turn(planned);
}

void leader_term::decide_call(const planned_call& planned) {
  if (planned.plan.reports > 0) polls_.begin_report(planned.plan.object.name);
  submit_call(term_, planned, [this, planned](const call_outcome& outcome) {
    if (planned.plan.reports > 0) {
      polls_.end_report(planned.plan.object.name,
                        outcome.value == nullptr ? inbox_news{} : outcome.value->inbox);
    }
    if (planned.offer && !end_offer(planned, outcome)) return;
    const auto number = planned.call.number;
    if (outcome.value == nullptr ? planned.plan.needs_admin : outcome.value->needs_admin)
      term_.actor.audit_as(number, planned.plan.object.path(term_.paths), true);
    if (planned.refusal && (outcome.value == nullptr || outcome.value->refuses)) {
      const auto& refusal = *planned.refusal;
      if (outcome.value == nullptr)
        term_.actor.refuse(number, outcome.error, outcome.why);
      else
        term_.actor.refuse(number, refusal.error(), refusal.what(), refusal.about());
      return end_turn(planned);
    }
    if (outcome.value == nullptr) {
      if (auto plan = plan_with_fewer_runs(planned.plan, outcome))
        return decide_call({planned.call, planned.served, std::move(*plan)});
      if (!loop_.on_call_failed(failure_in(outcome), term_.now()))
        return refuse_call(planned, outcome);
      advance();
      return decide_call({planned.call, planned.served, planned.plan});
    }
    awaits_.on_runs_ended(outcome.value->seen.ended_runs, outcome.value->awaits);
    publish(outcome.value->seen);
    if (planned.plan.ends_drain) {
      loop_.add({step_kind::assign});
      advance();
    }
    if (!outcome.value->waits) {
      term_.actor.answer(number, outcome.value->bytes);
      return end_turn(planned);
    }
    const auto& run = planned.plan.awaits.value();
    term_.actor.note_effect(number);
    bulk_replies_.emplace(number, bulk_reply{run, outcome.value->bytes});
    loop_.add({step_kind::bulk, run.job, run.run});
    advance();
  });
}

void leader_term::end_bulk_calls(const loop_effects::bulk_outcome& outcome) {
  std::map<std::uint64_t, troupe::blob> ended;
  for (const auto& [number, reply] : bulk_replies_)
    if (reply.run == outcome.run) ended.emplace(number, reply.bytes);
  for (const auto& [number, bytes] : ended) {
    bulk_replies_.erase(number);
    if (outcome.failure)
      term_.actor.refuse(number, outcome.failure->error,
                         "the operation is incomplete, and is retried at least every minute; if it "
                         "keeps failing, report a bug or fix this cause: " +
                             outcome.failure->reason);
    else
      term_.actor.answer(number, bytes);
  }
}

bool leader_term::remove_call(std::uint64_t number) {
  return polls_.remove(number) || awaits_.remove(number) || gate_.remove(number) ||
         lists_.remove(number) || bulk_replies_.erase(number) > 0;
}

// ---------------------------------------------------------------- monitoring

void leader_term::publish(const tally& seen) {
  term_.metrics.count(seen);
  for (const auto& entry : seen.redefinitions) {
    troupe::sdk::log::info("scheduler_job_redefined", {{"mount", term_.paths.root()},
                                                       {"job", entry.job},
                                                       {"revision", entry.revision},
                                                       {"user", entry.user},
                                                       {"changes", entry.changes}});
  }
  for (const auto& entry : seen.notices) {
    std::vector<troupe::sdk::log::field> fields{
        {"mount", term_.paths.root()}, {"job", entry.job}, {"run", entry.run}};
    if (!entry.key.empty()) fields.emplace_back("key", entry.key);
    if (!entry.task.empty()) fields.emplace_back("task", entry.task);
    fields.emplace_back("reason", entry.reason);
    troupe::sdk::log::write(troupe::sdk::log::level::warning, entry.event, fields);
    if (alerts_ != nullptr && is_alert(entry.event)) alerts_->tell(entry);
    if (entry.event != "scheduler_run_failed") continue;
    monitor_.count_failed_run(entry.job);
    jobs_.mark_changed(entry.job);
  }
}

void leader_term::add_facts(status_facts& facts) {
  facts.emplace_back("workers_polling", std::to_string(polls_.size()));
  facts.emplace_back("runs_awaited", std::to_string(term_.waiters->run_count()));
  std::set<std::string> quarantined_jobs;
  for (const auto& scope : loop_.quarantine().listed()) {
    facts.emplace_back("set_aside", scope);
    if (const auto job = job_of_scope(term_.paths, scope)) quarantined_jobs.insert(*job);
  }
  if (loop_.state() == loop_state::starting && !scanner_.start_error().empty())
    facts.emplace_back("warning", "scheduler_cannot_begin: " + scanner_.start_error());
  facts.emplace_back("reports_waiting", std::to_string(loop_.pending().count(step_kind::report)));
  for (auto& job : monitor_.take_stale_jobs(term_.now()))
    jobs_.mark_changed(std::move(job));
  monitor_.add_findings(facts, term_.now());
  monitor_.add_quarantine_finding(facts, loop_.quarantine().size(), quarantined_jobs);
}

}  // namespace scheduler
