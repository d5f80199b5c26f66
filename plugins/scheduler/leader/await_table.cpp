#include "leader/await_table.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace scheduler {
namespace {

constexpr std::int64_t max_await_ms = 60'000;
/// The changes of a run's other tasks share one read, and the run's end usually makes it needless.
constexpr troupe::milliseconds await_wake_delay{100};
constexpr std::size_t max_runs_per_read = 1'000;

}  // namespace

void await_table::add(const planned_call& planned) {
  const auto number = planned.call.number;
  const auto& request = *planned.plan.await_change;
  const auto [waiter, exceeded] = sets_.apply(request, planned.call.who, term_.now());
  if (!exceeded.empty())
    return term_.actor.refuse(number, troupe::error_code::limit_exceeded, exceeded);
  if (waiter == 0) return term_.actor.answer(number, reply_without_runs(true));
  expire_later();
  nested_.advance();

  auto& call = calls_[number];
  call.planned = {planned.call, planned.served};
  call.planned.plan.object = planned.plan.object;
  call.planned.plan.timeout_ms = planned.plan.timeout_ms;
  call.waiter = waiter;
  // A gateway repeats an open call at a new leader, where a `reset` would hide the loss of the set.
  if (request.reset || planned.plan.timeout_ms == 0) {
    std::vector<awaited_name> runs;
    runs.reserve(request.add.size());
    for (const auto& added : request.add)
      runs.push_back(added.name);
    return read(call, std::move(runs));
  }
  if (const auto earlier = sets_.call_of(waiter)) {
    const bool is_outdated = request.serial < earlier->serial;
    finish(is_outdated ? number : earlier->number, reply_without_runs(false));
    if (is_outdated) return wake(waiter);
  }
  sets_.set_call(waiter, waiting_call{number, request.serial, planned.call.who});
  begin_waiting(call);
}

void await_table::begin_waiting(open_call& call) {
  call.may_wait = true;
  const auto wanted = call.planned.plan.timeout_ms;
  const troupe::milliseconds wait{wanted < 0 ? max_await_ms : std::min(wanted, max_await_ms)};
  call.timeout = term_.actor.after(wait, [this, &call] {
    call.is_expired = true;
    if (!call.is_reading) finish(call.planned.call.number, reply_without_runs(false));
  });
  const auto waiter = call.waiter;
  if (require_grants(waiter)) wake(waiter);
}

bool await_table::require_grants(waiter_sets::id waiter) {
  const auto call = sets_.call_of(waiter);
  if (!call) return true;
  std::vector<troupe::required_grant> grants;
  for (const auto& job : sets_.readable_jobs(waiter))
    grants.push_back({term_.paths.job(job), troupe::grant_read});
  if (term_.actor.require_grants(call->number, std::move(grants))) return true;
  remove(call->number);
  return false;
}

bool await_table::remove(std::uint64_t number) {
  const auto removed = calls_.extract(number);
  if (removed.empty()) return false;
  const auto& call = removed.mapped();
  if (call.may_wait) sets_.set_call(call.waiter, std::nullopt);
  return true;
}

void await_table::finish(std::uint64_t number, const troupe::blob& results) {
  if (remove(number)) term_.actor.answer(number, results);
}

void await_table::on_runs_ended(const std::vector<run_name>& runs, const await_answers& answers) {
  std::set<waiter_sets::id> waiters;
  for (const auto& run : runs)
    for (const auto waiter : sets_.mark(run.job, run.run))
      waiters.insert(waiter);
  for (const auto& [number, results] : answers)
    finish(number, results);
  for (const auto waiter : waiters)
    wake(waiter);
}

void await_table::on_change(const mount_change& change) {
  if (change.rest.empty()) return;
  if (change.parent == "runs" && change.rest.find('/') == std::string_view::npos)
    return mark_and_wake_later(std::string{change.name}, std::string{change.rest});
  if (!change.deleted || !change.parent.starts_with('.')) return;
  const auto job = troupe::base_name(troupe::parent_path(troupe::parent_path(change.path)));
  const auto run = troupe::base_name(change.path);
  if (change.path == term_.paths.backlog_run(job, run))
    mark_and_wake_later(std::string{job}, std::string{run});
}

void await_table::on_quarantine(const std::set<std::string>& scopes) {
  for (const auto& scope : scopes) {
    if (quarantined_.contains(scope)) continue;
    const mount_change place{term_.paths, scope, troupe::event_kind::node_data_changed};
    if (place.parent == "jobs" || place.parent == "runs")
      mark_and_wake_later(std::string{place.name}, std::string{place.rest});
  }
  quarantined_ = scopes;
}

void await_table::mark_and_wake_later(const std::string& job, const std::string& run) {
  const auto waiters = sets_.mark(job, run);
  if (waiters.empty()) return;
  if (to_wake_.empty()) {
    wake_timer_ = term_.actor.after(await_wake_delay, [this] {
      for (const auto waiter : std::exchange(to_wake_, {}))
        wake(waiter);
      nested_.advance();
    });
  }
  to_wake_.insert(waiters.begin(), waiters.end());
}

void await_table::wake(waiter_sets::id waiter) {
  const auto waiting = sets_.call_of(waiter);
  if (!waiting) return;
  auto& call = calls_.at(waiting->number);
  if (call.is_reading) return;  // `on_read` looks again.
  if (auto runs = sets_.due(waiter, max_runs_per_read); !runs.empty()) read(call, std::move(runs));
}

void await_table::read(open_call& call, std::vector<awaited_name> runs) {
  TROUPE_CHECK(!call.is_reading, "a call has one read in flight");
  call.is_reading = true;
  auto planned = call.planned;
  const auto count = runs.size();
  planned.plan.awaited_runs = std::make_shared<const std::vector<awaited_name>>(std::move(runs));
  submit_call(term_, planned,
              [this, number = planned.call.number, waiter = call.waiter, may_wait = call.may_wait,
               began = sets_.marks(), count](const call_outcome& outcome) {
                const auto* const checks = outcome.value ? &outcome.value->checks : nullptr;
                if (checks != nullptr) sets_.note_active(waiter, checks->active, began);
                on_read(number, outcome);
                if (checks != nullptr && !checks->active.empty()) require_grants(waiter);
                // The runs that a call without a wait has returned do not end the waiting call.
                if (may_wait || checks == nullptr || checks->active.size() + checks->ended < count)
                  wake(waiter);
              });
}

void await_table::on_read(std::uint64_t number, const call_outcome& outcome) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  auto& call = found->second;
  call.is_reading = false;
  if (outcome.value == nullptr) {
    const auto waiter = call.waiter;
    remove(number);
    // A caller that may read no job keeps no memory.
    if (outcome.error == troupe::error_code::no_auth && !sets_.call_of(waiter)) sets_.erase(waiter);
    return term_.actor.refuse(number, outcome.error, outcome.why);
  }
  if (!call.may_wait || call.is_expired || outcome.value->checks.ended > 0)
    finish(number, outcome.value->bytes);
}

void await_table::expire_later() {
  if (std::exchange(is_expiry_planned_, true)) return;
  expiry_timer_ = term_.actor.after(waiter_sets::idle_lifetime / 4, [this] {
    is_expiry_planned_ = false;
    sets_.expire(term_.now());
    if (sets_.waiter_count() > 0) expire_later();
  });
}

}  // namespace scheduler
