#include "core/calls/call_tracker.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

#include "core/invariants.hpp"
#include "core/request_records.hpp"

namespace locks {

call_tracker::call_tracker(mount_rules rules, std::uint64_t first_lease, planted_bug bug)
    : rules_(std::move(rules)), bug_(bug), turns_(rules_.how), grants_(first_lease) {}

// ---------------------------------------------------------------- attempts

void call_tracker::acquire(call_number attempt, call_request request) {
  TROUPE_CHECK(calls_.call_of(attempt) == 0, "two open calls have the same number");
  if (auto* const wanted = std::get_if<acquire_ask>(&request)) {
    auto sorted = canonical(rules_, std::move(*wanted));
    if (!sorted) return effects_.answers.push_back({attempt, sorted.error()});
    *wanted = *std::move(sorted);
  } else if (auto error = check(rules_, std::get<permits_ask>(request))) {
    return effects_.answers.push_back({attempt, *std::move(error)});
  }
  const bool waits = std::visit([](const auto& wanted) { return wanted.wait; }, request);
  auto id = bug_ == planted_bug::none ? calls_.find(request) : 0;
  if (id == 0) id = calls_.open(std::move(request));
  calls_.add_attempt(attempt, id);
  answer_all(calls_.at(id).join({attempt, waits}), cancelled_attempt());
  advance(id);
}

void call_tracker::time_out(call_number attempt) {
  const auto id = calls_.call_of(attempt);
  if (id == 0) return;
  calls_.at(id).time_out();
  advance(id);
}

void call_tracker::cancel(call_number attempt) {
  const auto id = calls_.call_of(attempt);
  if (id == 0) return;
  answer_all(calls_.at(id).cancel(attempt), cancelled_attempt());
  advance(id);
}

void call_tracker::forget(call_number attempt) {
  const auto id = calls_.call_of(attempt);
  if (id == 0) return;
  calls_.remove_attempt(attempt);
  calls_.at(id).forget(attempt);
  advance(id);
}

void call_tracker::drop_lease(std::uint64_t number, const grant_ledger::drop_guard& guard) {
  grants_.drop(number, guard);
}

void call_tracker::answer_all(const std::vector<lock_call::attempt>& attempts,
                              const refusal& error) {
  for (const auto& attempt : attempts) {
    calls_.remove_attempt(attempt.number);
    effects_.answers.push_back({attempt.number, error});
  }
}

call_tracker::effects call_tracker::take_effects() {
  for (const auto id : std::exchange(blocked_, {}))
    if (calls_.contains(id)) advance(id);
  for (auto& pending : grants_.take_releases())
    start_release(std::move(pending));
  TROUPE_AUDIT(answers_are_final(), "a call is answered twice, or stays open after its answer");
  TROUPE_AUDIT(indexes_match_calls(), "the tracker's indexes disagree with its calls");
  steps_ = {};
  return std::exchange(effects_, {});
}

// ---------------------------------------------------------------- transitions

/// Applies `event`, and then every event that is due, until the call waits or ends.
void call_tracker::advance(call_id id, std::optional<call_event> event) {
  auto& call = calls_.at(id);
  for (;; event.reset()) {
    if (!event) event = call.due_event();
    if (!event && (call.state() == call_state::leaving || call.state() == call_state::aborting))
      event = start_removal(id, call);
    if (!event) return;
    calls_.apply(id, *event);
    enter_state(id, call);
    if (call.has_ended()) break;
  }
  unindex_claims(id, call);
  calls_.close(id);
}

void call_tracker::enter_state(call_id id, lock_call& call) {
  if (call.state() == call_state::claiming) {
    submit_claim(id, call);
  } else if (call.state() == call_state::granted) {
    for (const auto& attempt : call.attempts()) {
      calls_.remove_attempt(attempt.number);
      effects_.answers.push_back({attempt.number, call.grant(), grants_.record(call)});
    }
  } else if (call.state() == call_state::idle) {
    if (const auto error = call.final_error()) answer_all(call.attempts(), *error);
    if (call.ends_earlier_lease())
      drop_lease(grants_.leases().of_call(call.caller().session, call.request_id()));
    unindex_claims(id, call);
    call.reset();
  }
}

/// For a call that is in a semaphore's queue, the decision is also the look at that semaphore.
void call_tracker::submit_claim(call_id id, const lock_call& call) {
  submit({id, call.owned().empty() ? std::vector<std::string>{} : call.paths()},
         call.claiming_decision());
}

/// Returns nothing while rule 2 blocks the removal.
std::optional<call_event> call_tracker::start_removal(call_id id, lock_call& call) {
  std::vector<std::string> nodes;
  for (const auto& own : call.owned())
    if (own.removable && (bug_ != planted_bug::none || !grants_.covers(own.node)))
      nodes.push_back(own.node);
  if (nodes.empty()) return call_event::claims_removed;
  if (calls_.is_deciding(call)) {
    blocked_.insert(id);
    return std::nullopt;
  }
  std::erase_if(nodes, [&](const std::string& node) { return hand_over(node, id); });
  if (nodes.empty()) return call_event::claims_removed;
  const bool reports_holders = call.locks() && !call.removes_singly();
  for (auto& request : call.begin_removal(std::move(nodes)))
    submit({id, reports_holders ? call.paths() : std::vector<std::string>{}}, std::move(request));
  return call_event::removal_started;
}

void call_tracker::start_release(grant_ledger::pending_release pending) {
  auto request = pending.decision;
  const auto& path = request.ask.path;
  if (calls_.is_deciding(pending.holder, path, request.permits ? pending.request : 0))
    return grants_.postpone(std::move(pending));
  // A call that shares the claim while it waits for other locks must never be granted it.
  lose(pending.node);
  ticket about{0, {}, std::move(pending)};
  if (!request.permits) about.paths.push_back(path);
  submit(std::move(about), std::move(request));
}

/// Leaves the claim to the other calls that may still be granted it. Returns false without any.
bool call_tracker::hand_over(const std::string& node, call_id from) {
  bool has_heir = false;
  for (const auto id : calls_.users_of(node)) {
    auto& heir = calls_.at(id);
    if (id == from || heir.state() == call_state::aborting) continue;
    heir.inherit(node);
    has_heir = true;
  }
  return has_heir;
}

// ---------------------------------------------------------------- decisions

void call_tracker::submit(ticket about, call_decision request) {
  for (const auto& path : about.paths)
    turns_.expect(path);
  tickets_.emplace(++last_ticket_, std::move(about));
  effects_.decisions.push_back({last_ticket_, std::move(request)});
}

std::optional<call_tracker::ticket> call_tracker::take_ticket(std::uint64_t number) {
  auto entry = tickets_.extract(number);
  if (entry.empty()) return std::nullopt;
  for (const auto& path : entry.mapped().paths)
    turns_.end_expectation(path);
  return std::move(entry.mapped());
}

void call_tracker::decided(std::uint64_t number, decision_outcome result, troupe::zxid as_of) {
  const auto about = take_ticket(number);
  if (!about) return;
  if (about->releases) {
    const auto* const done = std::get_if<release_done>(&result);
    if (done != nullptr && !about->paths.empty()) observe(done->after, as_of);
  } else if (about->call == 0) {
    look_decided(about->paths.front(), std::move(result), as_of);
  } else if (calls_.at(about->call).state() == call_state::claiming) {
    claim_decided(about->call, std::move(result), about->paths.empty());
  } else {
    removal_decided(about->call, std::move(result), as_of);
  }
  for (const auto& path : about->paths) {
    // A decision about one call's permits says nothing about the call that is first by now.
    if (const auto first = first_for_permits(path); first != 0 && first != about->call)
      turns_.request_look(path);
    catch_up(path, as_of);
  }
}

void call_tracker::retry(std::uint64_t number) {
  auto about = take_ticket(number);
  if (!about) return;
  if (about->releases) {
    grants_.postpone(*std::move(about->releases));
  } else if (about->call == 0) {
    submit_look(about->paths.front());
  } else if (auto& call = calls_.at(about->call); call.state() == call_state::claiming) {
    submit_claim(about->call, call);
  } else {
    advance(about->call, call.end_removal(lock_call::removal_result::kept));
  }
  for (const auto& path : about->paths)
    catch_up(path, {});
}

void call_tracker::claim_decided(call_id id, decision_outcome result, bool is_first) {
  auto& call = calls_.at(id);
  if (auto* const error = std::get_if<refusal>(&result)) {
    call.set_error(std::move(*error));
    return advance(id, call_event::aborted);
  }
  std::vector<std::string> stale, contended;
  calls_.remove_user(id);
  if (const auto* const permits = std::get_if<permits_taken>(&result)) {
    call.set_claims(rules_.how, *permits);
    if (permits->held && !is_first) turns_.request_look(call.permits()->path);
  } else if (!call.set_claims(rules_.how, std::get<std::vector<taken>>(std::move(result)))) {
    call.set_error(released_request());
    index_claims(id, call);
    return advance(id, call_event::aborted);
  }
  for (const auto& own : call.owned()) {
    if (own.lock.stale) stale.push_back(own.lock.path);
    if (!own.lock.held) contended.push_back(own.lock.path);
  }
  if (!contended.empty() || call.is_cancelled()) index_claims(id, call);
  advance(id, call_event::claims_found);
  for (const auto& path : contended)
    break_deadlock(path, is_first && calls_.contains(id) ? id : 0);
  for (const auto& path : stale)
    submit_look(path);
}

void call_tracker::removal_decided(call_id id, decision_outcome result, troupe::zxid as_of) {
  using removal = lock_call::removal_result;
  auto& call = calls_.at(id);
  if (auto* const error = std::get_if<refusal>(&result))
    return advance(id, call.end_removal(removal::failed, std::move(*error)));
  const auto* const permits = std::get_if<permits_taken>(&result);
  const auto* const done = std::get_if<withdraw_done>(&result);
  const bool held = permits != nullptr ? permits->held : done->held;
  const bool stays = permits != nullptr ? held || !permits->queued.empty() : !done->withdrawn;
  if (held) {
    calls_.remove_user(id);
    if (permits != nullptr) call.set_claims(rules_.how, *permits);
    if (done != nullptr) call.set_claims(rules_.how, done->locks);
    index_claims(id, call);
  }
  const auto dissolved = stays ? call.clear_deadlock() : std::vector<blocking>{};
  // No event ends a ZooKeeper client's wait, so the graph would find the same cycle again.
  if (!dissolved.empty()) graph_.plain_waits(rules_.how, {});
  advance(id, call.end_removal(stays ? removal::kept : removal::removed));
  for (const auto& edge : dissolved)
    look(edge.path);
  if (done == nullptr) return;
  for (const auto& state : done->after)
    observe(state, as_of);
}

void call_tracker::look_decided(const std::string& path, decision_outcome result,
                                troupe::zxid as_of) {
  auto* const state = std::get_if<lock_state>(&result);
  if (state != nullptr && !state->elected.empty()) {
    const auto& leader = state->holders.front();
    moved(state->elected, {path, leader.name, leader.token, true, false, false, {}});
  }
  const auto length = state == nullptr ? turns_.pause_after_failure(path)
                      : state->vacant  ? turns_.pause_for_eligible(path, as_of)
                                       : std::nullopt;
  if (length) effects_.pauses.push_back({path, *length});
  if (state == nullptr) return;
  if (length) state->vacant = false;
  observe(*state, as_of);
}

// ---------------------------------------------------------------- turns

std::optional<lease_book::lost_token> call_tracker::changed(const std::string& path, bool deleted,
                                                            troupe::zxid at) {
  auto lost = deleted ? grants_.deleted(path) : std::nullopt;
  if (const auto lock = turns_.changed(path, deleted, at)) {
    if (deleted) lose(path);
    look(*lock);
  }
  return lost;
}

void call_tracker::wake(const std::string& path) {
  if (turns_.wake(path)) look(path);
}

void call_tracker::learned(const lock_state& state, troupe::zxid as_of) {
  turns_.end_expectation(state.path);
  observe(state, as_of);
  catch_up(state.path, as_of);
}

void call_tracker::not_learned(const std::string& path) {
  turns_.end_expectation(path);
  catch_up(path, {});
}

void call_tracker::moved(const std::string& replaced, const taken& given) {
  give_turn(below(given.path, replaced), given);
}

void call_tracker::observe(const lock_state& state, troupe::zxid as_of) {
  audit_holders(rules_.how, state.holders);
  for (const auto& current : state.holders)
    give_turn(below(state.path, current.name),
              {state.path, current.name, current.token, true, false, false, {}});
  graph_.holds(state.path, rules_.how, state.holders);
  const bool is_vacant = turns_.observed(state, as_of);
  for (const auto& node : turns_.take_deletions(state.path, as_of))
    lose(node);
  break_deadlock(state.path);
  if (state.more || (is_vacant && turns_.find(state.path) != nullptr)) submit_look(state.path);
}

void call_tracker::give_turn(const std::string& node, const taken& lock) {
  const auto users = calls_.users_of(node);
  for (const auto id : users) {
    auto& call = calls_.at(id);
    // A client can name a semaphore's queue as a lock, but holding that queue grants no permits.
    if (call.permits()) continue;
    call.set_held(lock);
    graph_.got(id, lock.path);
    if (const auto renamed = below(lock.path, lock.name); renamed != node) {
      calls_.remove_user(node, id);
      calls_.add_user(renamed, id);
    }
  }
  for (const auto id : users)
    advance(id);
}

/// A decision in flight learns of the deletion by itself.
void call_tracker::lose(const std::string& node) {
  for (const auto id : calls_.users_of(node)) {
    auto& call = calls_.at(id);
    if (call.state() != call_state::queued && call.state() != call_state::leaving) continue;
    calls_.remove_user(node, id);
    call.set_lost(node);
    advance(id, call_event::aborted);
  }
}

/// Handles the changes that a decision which saw the lock at `as_of` has not explained.
void call_tracker::catch_up(const std::string& path, troupe::zxid as_of) {
  for (const auto& node : turns_.take_deletions(path, as_of))
    lose(node);
  if (turns_.take_outdated(path, as_of)) look(path);
}

void call_tracker::look(const std::string& path) {
  if (!turns_.may_look(path)) return;
  if (!turns_.find(path)->is_semaphore) return submit_look(path);
  if (const auto first = first_for_permits(path); first != 0)
    advance(first, call_event::permits_changed);
}

void call_tracker::submit_look(const std::string& path) {
  look_request request{path};
  if (const auto* const lock = turns_.find(path); lock != nullptr && lock->has_priorities)
    for (const auto id : lock->calls)
      calls_.at(id).add_candidate(path, request.from);
  submit({0, {path}}, std::move(request));
}

/// Returns zero if no call waits for permits there.
call_id call_tracker::first_for_permits(const std::string& path) const {
  const auto* const lock = turns_.find(path);
  if (lock == nullptr || !lock->is_semaphore) return 0;
  std::optional<std::pair<std::int32_t, call_id>> first;
  for (const auto id : lock->calls) {
    const auto place = calls_.at(id).place_for_permits();
    if (place && (!first || *place < first->first)) first.emplace(*place, id);
  }
  return first ? first->second : 0;
}

void call_tracker::plain_waits(const std::vector<plain_line>& lines) {
  graph_.plain_waits(rules_.how, lines);
  for (const auto& path : std::set<std::string>{graph_.held_plainly()})
    break_deadlock(path);
}

void call_tracker::break_deadlock(const std::string& path, call_id newcomer) {
  auto cycle = graph_.find(path, newcomer, steps_);
  if (!cycle) return;
  const auto victim = cycle->youngest;
  if (calls_.at(victim).state() != call_state::queued) return;
  calls_.at(victim).set_deadlock(*std::move(cycle));
  advance(victim);
}

// ---------------------------------------------------------------- indexes

void call_tracker::index_claims(call_id id, const lock_call& call) {
  for (const auto& own : call.owned()) {
    if (own.node.empty()) continue;
    calls_.add_user(own.node, id);
    turns_.add_call(own.lock.path, id, call.permits() != nullptr);
  }
  graph_.forget(id);
  call.add_waits(graph_, id, rules_.how);
}

void call_tracker::unindex_claims(call_id id, const lock_call& call) {
  calls_.remove_user(id);
  for (const auto& own : call.owned())
    turns_.remove_call(own.lock.path, id);
  graph_.forget(id);
}

bool call_tracker::answers_are_final() const {
  std::set<call_number> answered;
  return std::ranges::all_of(effects_.answers, [&](const answer& sent) {
    return answered.insert(sent.call).second && calls_.call_of(sent.call) == 0;
  });
}

bool call_tracker::indexes_match_calls() const {
  for (const auto& [path, lock] : turns_.all())
    for (const auto id : lock.calls)
      if (!calls_.contains(id)) return false;
  return calls_.is_consistent();
}

}  // namespace locks
