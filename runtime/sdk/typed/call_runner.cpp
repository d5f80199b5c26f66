#include "runtime/sdk/typed/call_runner.hpp"

#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::typed {

using leader::call_state;
using leader::open_call;

namespace {

/// A longer timeout counts as none, so that no duration overflows.
constexpr std::int64_t max_timeout_ms = std::int64_t{365} * 24 * 60 * 60 * 1000;

}  // namespace

call_runner::call_runner(leader::call_table& calls, leader::call_responder& responder,
                         decider& actor, submitter submit)
    : calls_(calls), responder_(responder), actor_(actor), submit_(std::move(submit)),
      woken_(actor,
             [this](std::uint64_t id) {
               auto* const call = calls_.find(id);
               if (call != nullptr) run(*call);
               return call != nullptr;
             }),
      results_(actor) {
  calls_.set_end_listener([this](const open_call& call, call_state last) { ended(call, last); });
}

call_runner::~call_runner() { calls_.set_end_listener({}); }

// ---------------------------------------------------------------- running

void call_runner::begin(std::uint64_t attempt, std::size_t handler, std::int64_t timeout_ms,
                        const std::optional<call_key>& key) {
  auto* const arrived = calls_.find(attempt);
  TROUPE_CHECK(arrived != nullptr, "a handler gets an open call");
  const bool may_wait = timeout_ms != 0;
  if (timeout_ms > 0 && timeout_ms <= max_timeout_ms) {
    arrived->attempts.at(attempt).deadline =
        actor_.start_timer(milliseconds{timeout_ms}, [this, attempt] { end_wait(attempt); });
  }
  auto* const earlier = key ? calls_.find(*key) : nullptr;
  if (earlier == nullptr) {
    arrived->progress.handler = handler;
    arrived->progress.may_wait = may_wait;
    if (key && may_wait) calls_.set_key(*arrived, *key);
    return run(*arrived);
  }
  calls_.join(*arrived, *earlier);
  earlier->progress.may_wait = earlier->progress.may_wait && may_wait;
  // The attempt shares the next outcome. A parked call needs a run for that, which checks the
  // attempt's permissions. The call keeps its place among the waiters.
  if (earlier->state == call_state::parked && unpark(*earlier)) run(*earlier);
}

void call_runner::run(open_call& call) {
  calls_.submit(call);
  submit_(call);
}

void call_runner::run_if_open(std::uint64_t id) {
  if (auto* const call = calls_.find(id)) run(*call);
}

void call_runner::finished(std::uint64_t id, const decided<run_result>& outcome) {
  woken_.finished(id);
  auto* const call = calls_.find(id);
  if (call == nullptr) return;
  calls_.take_outcome(*call);
  if (outcome.value != nullptr)
    succeeded(*call, *outcome.value);
  else
    failed(*call, outcome);
}

void call_runner::succeeded(open_call& call, const run_result& result) {
  auto& progress = call.progress;
  progress.note = result.note;
  progress.keeps_results = result.keeps_results;
  for (auto& [number, attempt] : call.attempts)
    attempt.has_effect = attempt.has_effect || result.changed;
  if (result.runs_again) return run(call);
  progress.results = results_.share(result.results);
  progress.grants = result.grants;
  if (result.recalled) {
    // Each attempt asks the retry store itself, which checks its grants.
    const auto id = call.id;
    responder_.answer(progress.runner, progress.results);
    return run_if_open(id);
  }
  if (result.waits_for && progress.may_wait) {
    progress.waits_for = result.waits_for;
    return park(call);
  }
  // The time has ended during the run. Only a run that may not wait stores the results.
  if (result.waits_for && progress.keeps_results) return run(call);
  if (result.changed && progress.waits_for && progress.waits_for->how == wake::one_per_child)
    progress.waits_for.reset();  // The call has used the change that woke it.
  answer_all(call);
}

void call_runner::failed(open_call& call, const decided<run_result>& outcome) {
  // Another attempt may have other credentials, or another temporary session.
  const bool concerns_runner =
      outcome.error == error_code::no_auth || outcome.error == error_code::session_expired;
  const auto id = call.id, runner = call.progress.runner;
  for (const auto attempt : call.attempt_numbers()) {
    if (concerns_runner && attempt != runner) continue;
    responder_.audit_as(attempt, outcome.about.object);
    if (outcome.about.results.size() == 0)
      responder_.refuse(attempt, outcome.error, outcome.why);
    else
      responder_.answer(attempt, outcome.about.results);
  }
  run_if_open(id);
}

// ---------------------------------------------------------------- waiting

void call_runner::park(open_call& call) {
  const auto id = call.id;
  for (const auto attempt : call.attempt_numbers()) {
    if (call.attempts.at(attempt).cancelled) {
      answer(call, attempt);
      continue;
    }
    const auto& grants = call.progress.grants;
    if (!grants.empty()) responder_.audit_as(attempt, grants.front().path);
    responder_.require_grants(attempt, grants);
  }
  if (calls_.find(id) != nullptr) calls_.park(call);
}

bool call_runner::unpark(open_call& call) {
  const auto id = call.id;
  for (const auto attempt : call.attempt_numbers())
    responder_.require_grants(attempt, {});  // The next run checks the permissions itself.
  if (calls_.find(id) == nullptr) return false;
  calls_.unpark(call);
  return true;
}

void call_runner::changed(const recipe_change& change) {
  if (!calls_.has_waiters()) return;
  const auto parent = parent_path(change.path);
  for (const auto how : {wake::all, wake::one}) {
    wake_waiters(change.path, how);
    wake_waiters(parent, how);
  }
  if (change.kind == event_kind::node_created) wake_waiters(parent, wake::one_per_child);
  if (change.kind == event_kind::node_data_changed) wake_waiters(change.path, wake::one_per_child);
}

void call_runner::wake_waiters(std::string_view path, wake how) {
  while (auto* const call = calls_.find_oldest_waiter(path, how)) {
    if (!unpark(*call)) continue;
    if (how != wake::all) return run(*call);
    woken_.add(std::string{path}, call->id, call->progress.results);
  }
}

void call_runner::end_wait(std::uint64_t attempt) {
  auto* const call = calls_.find_by_attempt(attempt);
  TROUPE_CHECK(call != nullptr, "a deadline ends with its attempt");
  auto& progress = call->progress;
  progress.may_wait = false;
  if (call->state != call_state::parked) return;
  if (!progress.keeps_results) return answer_all(*call);
  // A last run stores the results, so that a delayed attempt does not repeat the effect.
  if (unpark(*call)) woken_.add(progress.waits_for->path, call->id, progress.results);
}

// ---------------------------------------------------------------- ending

void call_runner::cancel(std::uint64_t attempt) {
  auto* const call = calls_.find_by_attempt(attempt);
  if (call == nullptr) return;
  if (call->state == call_state::deciding)
    call->attempts.at(attempt).cancelled = true;
  else
    answer(*call, attempt);
}

void call_runner::answer(const open_call& call, std::uint64_t attempt) {
  const auto& progress = call.progress;
  if (!progress.grants.empty()) responder_.audit_as(attempt, progress.grants.front().path);
  if (attempt == progress.runner || responder_.require_grants(attempt, progress.grants))
    responder_.answer(attempt, progress.results);
}

void call_runner::answer_all(const open_call& call) {
  for (const auto attempt : call.attempt_numbers())
    answer(call, attempt);
}

/// If the call had been woken, what it has left of the change may be enough for the next one.
void call_runner::ended(const open_call& call, call_state last) {
  const auto& wait = call.progress.waits_for;
  if (wait && last != call_state::parked && wait->how != wake::all)
    wake_waiters(wait->path, wait->how);
}

}  // namespace troupe::sdk::typed
