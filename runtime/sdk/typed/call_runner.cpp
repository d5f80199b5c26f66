#include "runtime/sdk/typed/call_runner.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/call_record.hpp>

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

call_runner::~call_runner() {
  calls_.set_end_listener({});
  for (const auto& [id, place] : abandoned_)
    place->close();
}

// ---------------------------------------------------------------- running

void call_runner::begin(std::uint64_t attempt, std::size_t handler, std::int64_t timeout_ms,
                        const std::optional<call_key>& key, bool is_read_only) {
  auto* const arrived = calls_.find(attempt);
  TROUPE_CHECK(arrived != nullptr, "a handler gets an open call");
  // A typed call holds no capability, so the repetition of a cancelled call has nothing to release.
  if (arrived->attempts.at(attempt).cancelled)
    return responder_.refuse(attempt, error_code::operation_timeout,
                             "the call was cancelled, and may have taken effect before that");
  const bool may_wait = timeout_ms != 0;
  const bool is_repeated = !is_read_only && arrived->attempts.at(attempt).call.is_repeated;
  if (timeout_ms > 0 && timeout_ms <= max_timeout_ms) {
    arrived->attempts.at(attempt).deadline =
        actor_.start_timer(milliseconds{timeout_ms}, [this, attempt] { end_wait(attempt); });
  }
  auto* const earlier = key ? calls_.find(*key) : nullptr;
  if (earlier == nullptr) {
    arrived->progress.handler = handler;
    arrived->progress.may_wait = may_wait;
    arrived->progress.is_repeated = is_repeated;
    if (key && may_wait) calls_.set_key(*arrived, *key);
    return run(*arrived);
  }
  calls_.join(*arrived, *earlier);
  earlier->progress.may_wait = earlier->progress.may_wait && may_wait;
  earlier->progress.is_repeated = earlier->progress.is_repeated || is_repeated;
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
  if (auto* const call = calls_.find(id)) {
    calls_.take_outcome(*call);
    if (outcome.value == nullptr)
      failed(*call, outcome);
    else if (outcome.value->skipped)
      skipped(*call);
    else if (outcome.value->refuses)
      refuse_as_stored(*call);
    else
      succeeded(*call, *outcome.value);
  } else if (const auto entry = abandoned_.extract(id)) {
    entry.mapped()->close();
  }
  wake_new_heads();
}

void call_runner::succeeded(open_call& call, const run_result& result) {
  auto& progress = call.progress;
  progress.note = result.note;
  progress.keeps_results = result.keeps_results;
  for (auto& [number, attempt] : call.attempts) {
    attempt.has_effect = attempt.has_effect || result.changed;
    attempt.needs_admin = attempt.needs_admin || leader::includes_admin(result.grants);
  }
  if (result.runs_again) return run(call);
  progress.results = results_.share(result.results);
  progress.grants = result.grants;
  if (result.recalled) {
    // Each attempt asks the retry store itself, which checks its grants.
    const auto id = call.id;
    if (!result.grants.empty()) responder_.audit_as(progress.runner, result.grants.front().path);
    responder_.answer(progress.runner, progress.results);
    return run_if_open(id);
  }
  if (result.waits_for && progress.may_wait) {
    progress.waits_for = result.waits_for;
    return park(call);
  }
  // The time has ended during the run. Only a run that may not wait stores the results.
  if (result.waits_for && progress.keeps_results) return run(call);
  // The same holds for a repetition, which may also have joined the call during the run.
  if (progress.is_repeated && !progress.keeps_results && !result.settles) return run(call);
  if (result.changed && progress.waits_for && progress.waits_for->how == wake::one_per_child)
    progress.waits_for.reset();  // The call has used the change that woke it.
  answer_all(call);
}

/// A retry may have joined the call since its other attempts were cancelled.
void call_runner::skipped(open_call& call) {
  const auto id = call.id;
  call.progress.runner = 0;  // No handler has checked the permissions of that attempt.
  for (const auto attempt : call.attempt_numbers())
    if (call.attempts.at(attempt).cancelled) answer(call, attempt);
  run_if_open(id);
}

void call_runner::failed(open_call& call, const decided<run_result>& outcome) {
  if (auto& progress = call.progress; progress.is_repeated && !progress.refusal &&
                                      call_record::is_final(outcome.error, outcome.about)) {
    progress.refusal =
        std::make_shared<const decision_refused>(outcome.error, outcome.why, outcome.about);
    return run(call);
  }
  // Another attempt may have other credentials, or another temporary session.
  const bool concerns_runner =
      outcome.error == error_code::no_auth || outcome.error == error_code::session_expired;
  const auto id = call.id, runner = call.progress.runner;
  for (const auto attempt : call.attempt_numbers()) {
    if (concerns_runner && attempt != runner) continue;
    responder_.audit_as(attempt, outcome.about.object, outcome.about.needs_admin);
    if (outcome.about.results.size() == 0)
      responder_.refuse(attempt, outcome.error, outcome.why, outcome.about);
    else
      responder_.answer(attempt, outcome.about.results);
  }
  run_if_open(id);
}

void call_runner::refuse_as_stored(open_call& call) {
  const auto& refusal = call.progress.refusal;
  TROUPE_CHECK(refusal != nullptr, "only a refused call stores a refusal");
  failed(call, {refusal->error(), refusal->what(), {}, nullptr, refusal->about()});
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
  if (calls_.find(id) == nullptr) return;
  calls_.park(call);
  // The calls ahead may have left during the decision.
  if (call.progress.waits_for->how == wake::one && call.progress.place->has_turn())
    wake_in_slice(call);
}

bool call_runner::unpark(open_call& call) {
  const auto id = call.id;
  for (const auto attempt : call.attempt_numbers())
    responder_.require_grants(attempt, {});  // The next run checks the permissions itself.
  if (calls_.find(id) == nullptr) return false;
  calls_.unpark(call);
  return true;
}

/// The head of a line needs no further run if it has a decision in progress: changes and outcomes
/// arrive in the order of the history, so that decision sees the change.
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

void call_runner::wake_in_slice(open_call& call) {
  if (unpark(call)) woken_.add(call.progress.waits_for->path, call.id, call.progress.results);
}

/// A head whose login is revoked ends in `unpark`. The flag keeps a line of those from recursing.
void call_runner::wake_new_heads() {
  if (std::exchange(is_waking_heads_, true)) return;
  while (auto* const head = calls_.take_new_head())
    wake_in_slice(*head);
  is_waking_heads_ = false;
}

void call_runner::end_wait(std::uint64_t attempt) {
  auto* const call = calls_.find_by_attempt(attempt);
  TROUPE_CHECK(call != nullptr, "a deadline ends with its attempt");
  auto& progress = call->progress;
  progress.may_wait = false;
  if (call->state != call_state::parked) return;
  if (!progress.keeps_results && !progress.is_repeated) return answer_all(*call);
  // A last run stores the results, so that a delayed attempt has no further effect.
  wake_in_slice(*call);
}

// ---------------------------------------------------------------- ending

void call_runner::cancel(std::uint64_t attempt) {
  auto* const call = calls_.find_by_attempt(attempt);
  if (call == nullptr) return;
  if (call->state != call_state::deciding) return answer(*call, attempt);
  call->attempts.at(attempt).cancelled = true;
  // A woken call has the results of its last run for an answer, and needs no other run.
  if (call->progress.waits_for &&
      std::ranges::all_of(call->attempts, [](const auto& entry) { return entry.second.cancelled; }))
    call->progress.place->set_abandoned(true);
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

void call_runner::ended(const open_call& call, call_state last) {
  const auto& wait = call.progress.waits_for;
  const auto& place = call.progress.place;
  if (!place) return;
  if (wait && last == call_state::deciding) {
    place->set_abandoned(true);
    abandoned_.emplace(call.id, place);
  } else {
    place->close();
  }
  // If the call had been woken, what it has left of the change may be enough for the next one.
  if (wait && last != call_state::parked && wait->how == wake::one_per_child)
    wake_waiters(wait->path, wait->how);
  wake_new_heads();
}

}  // namespace troupe::sdk::typed
