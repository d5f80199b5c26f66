#include "core/calls/lock_call.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace locks {

refusal cancelled_attempt() { return {refusal_kind::cancelled, "the caller cancelled the wait"}; }

// ---------------------------------------------------------------- state

std::optional<call_event> lock_call::due_event() const {
  switch (state_) {
  case call_state::idle:
    return attempts_.empty() ? call_event::no_attempts : call_event::attempt_pending;
  case call_state::queued:
    if (cancelled_) return call_event::aborted;
    if (holds_all()) return call_event::all_held;
    if (error_ || deadlock_) return call_event::wait_ended;
    if (attempts_.empty()) return call_event::no_attempts;
    return std::nullopt;
  case call_state::leaving:
    if (cancelled_) return call_event::aborted;
    return std::nullopt;
  default:
    return std::nullopt;
  }
}

void lock_call::apply(call_event event) {
  const auto next = next_state(state_, event);
  TROUPE_CHECK(next.has_value(), "a call gets an event that its state does not allow");
  state_ = *next;
  const bool removes = state_ == call_state::withdrawing || state_ == call_state::discarding;
  TROUPE_CHECK(removes == (removals_in_flight_ > 0),
               "a call's state disagrees with its removals in flight");
  if (state_ == call_state::granted) {
    TROUPE_CHECK(!cancelled_, "a cancelled call is granted");
    TROUPE_CHECK(holds_all(), "a call is granted before all its claims hold");
  }
  if (state_ == call_state::queued) time_out_unless_all_wait();
}

// ---------------------------------------------------------------- request

const party& lock_call::caller() const { return locks() ? locks()->who : permits()->who; }

std::uint64_t lock_call::request_id() const {
  return locks() ? locks()->request : permits()->request;
}

bool lock_call::is_detached() const { return locks() ? locks()->detached : permits()->detached; }

std::vector<std::string> lock_call::paths() const {
  if (permits()) return {permits()->path};
  std::vector<std::string> all;
  for (const auto& lock : locks()->locks)
    all.push_back(lock.path);
  return all;
}

bool lock_call::is_repeated_by(const call_request& request) const {
  if (const auto* const other = std::get_if<acquire_ask>(&request))
    return locks() && other->request == request_id() && other->who == caller() &&
           other->locks == locks()->locks;
  const auto& other = std::get<permits_ask>(request);
  return permits() && other.request == request_id() && other.who == caller() &&
         other.path == permits()->path;
}

// ---------------------------------------------------------------- attempts

std::vector<lock_call::attempt> lock_call::join(attempt newcomer) {
  std::vector<attempt> ended;
  if (std::exchange(cancelled_, false)) ended = std::exchange(attempts_, {});
  attempts_.push_back(newcomer);
  if (state_ == call_state::queued) time_out_unless_all_wait();
  return ended;
}

std::vector<lock_call::attempt> lock_call::cancel(call_number number) {
  if (attempts_.size() == 1) {
    cancelled_ = true;
    return {};
  }
  forget(number);
  return {attempt{number}};
}

void lock_call::forget(call_number number) {
  std::erase_if(attempts_, [number](const attempt& open) { return open.number == number; });
}

void lock_call::time_out() {
  if (cancelled_ || error_) return;
  error_ = refusal{refusal_kind::timed_out,
                   "the wait timed out before the request was granted: retry, or wait longer"};
}

void lock_call::time_out_unless_all_wait() {
  if (!holds_all() && !std::ranges::all_of(attempts_, &attempt::waits)) time_out();
}

std::vector<blocking> lock_call::clear_deadlock() {
  auto cycle = std::exchange(deadlock_, std::nullopt);
  return cycle ? std::move(cycle->edges) : std::vector<blocking>{};
}

std::optional<refusal> lock_call::final_error() const {
  if (error_) return error_;
  if (cancelled_) return cancelled_attempt();
  if (!deadlock_) return std::nullopt;
  return refusal{
      refusal_kind::deadlock,
      troupe::formatted("deadlock: {}; release what the caller holds, and retry", deadlock_->text)};
}

bool lock_call::ends_earlier_lease() const {
  if (!error_ || cancelled_ || attempts_.empty() || is_detached()) return false;
  if (error_->kind == refusal_kind::not_held && locks() && !may_end_lease(*locks())) return false;
  return !error_->quarantined && !error_->outcome_unknown &&
         error_->kind != refusal_kind::not_leader;
}

void lock_call::reset() {
  if (error_ || cancelled_ || deadlock_) attempts_.clear();
  cancelled_ = removes_singly_ = false;
  error_.reset();
  deadlock_.reset();
  claims_.clear();
}

// ---------------------------------------------------------------- claims

call_decision lock_call::claiming_decision() const {
  return std::visit(
      [this](auto request) -> call_decision {
        if (!attempts_.empty()) request.wait = std::ranges::all_of(attempts_, &attempt::waits);
        return request;
      },
      request_);
}

/// A claim that already holds may have been granted, also by an earlier leader. The call may remove
/// it only if another claim of the same request still waits, which proves that there was no grant,
/// or if the caller uses leases, which it must renew at each new leader. Neither proves anything
/// about another call that shares the claim.
bool lock_call::set_claims(dialect how, std::vector<taken> found) {
  TROUPE_CHECK(locks() && found.size() == locks()->locks.size(),
               "a grant is not what its call asked for");
  const auto id_of = [how](const taken& lock) {
    const auto name = parse_claim(how, lock.name);
    return name ? std::string{name->id} : std::string{};
  };
  std::set<std::string> ungranted;
  for (const auto& lock : found)
    if (!lock.made && !lock.held && !lock.name.empty()) ungranted.insert(id_of(lock));
  claims_.resize(found.size());
  bool complete = true;
  for (std::size_t i = 0; i < found.size(); ++i) {
    auto& own = claims_[i];
    own.lock = std::move(found[i]);
    complete = complete && !own.lock.name.empty();
    if (own.lock.name.empty()) continue;
    own.node = below(own.lock.path, own.lock.name);
    const bool is_unused = ungranted.contains(id_of(own.lock)) ||
                           (!is_detached() && id_of(own.lock) == claim_id(caller(), request_id()));
    own.removable = own.removable || own.lock.made || (is_unused && !own.lock.shared);
  }
  return complete;
}

void lock_call::set_claims(dialect how, permits_taken found) {
  TROUPE_CHECK(permits() && found.held == !found.leases.empty(),
               "a grant is not what its call asked for");
  claims_.resize(1);
  auto& own = claims_.front();
  own.lock.path = permits()->path;
  own.lock.held = found.held;
  own.node = found.held ? found.leases.front() : found.queued;
  own.removable = own.removable || found.made || !found.held || !is_detached();
  const auto name = found.held ? std::nullopt : parse_claim(how, troupe::base_name(own.node));
  place_ = name ? std::optional{name->sequence} : std::nullopt;
  permits_ = std::move(found);
}

void lock_call::set_held(const taken& lock) {
  for (auto& own : claims_) {
    if (own.lock.path != lock.path) continue;
    const bool made = own.lock.made;
    own.lock = lock;
    own.lock.made = made;
    own.node = below(lock.path, lock.name);
  }
}

void lock_call::set_lost(const std::string& node) {
  for (auto& own : claims_)
    if (own.node == node) own = {taken{own.lock.path, {}, {}, false, false, false, {}}, {}, false};
  error_ = refusal{refusal_kind::session_lost,
                   node + " was deleted: its session has ended, its owner has released it, or "
                          "another client removed it from the queue; request the lock again, in a "
                          "new session if necessary"};
}

void lock_call::inherit(const std::string& node) {
  for (auto& own : claims_)
    if (own.node == node) own.removable = true;
}

bool lock_call::holds_all() const {
  return !claims_.empty() &&
         std::ranges::all_of(claims_, [](const owned_claim& own) { return own.lock.held; });
}

call_result lock_call::grant() const {
  if (permits()) return permits_;
  std::vector<taken> all;
  for (const auto& own : claims_)
    all.push_back(own.lock);
  return all;
}

std::optional<std::int32_t> lock_call::place_for_permits() const {
  return state_ == call_state::queued ? place_ : std::nullopt;
}

void lock_call::add_candidate(const std::string& path, candidates& into) const {
  if (state_ != call_state::queued || !locks()) return;
  for (std::size_t i = 0; i < claims_.size(); ++i)
    if (claims_[i].lock.path == path) into[claims_[i].lock.name] = locks()->locks[i].as;
}

void lock_call::add_waits(wait_graph& graph, call_number id, dialect how) const {
  for (const auto& own : claims_) {
    if (own.lock.held || own.node.empty()) continue;
    const auto& path = own.lock.path;
    if (locks()) {
      graph.waits(id, caller(), path, own.lock.name);
      graph.holds(path, how, own.lock.holders);
    } else if (place_) {
      const std::string name{troupe::base_name(own.node)};
      graph.waits_for_permits(id, caller(), {path, name, *place_, permits()->count});
      graph.permits(path, how, permits_.permits, permits_.taken_by);
    }
  }
  graph.nests(id, how, locks() ? locks()->holding : permits()->holding);
}

// ---------------------------------------------------------------- removal

std::vector<call_decision> lock_call::begin_removal(std::vector<std::string> nodes) {
  const bool even_if_held = state_ == call_state::aborting;
  auto only_if = deadlock_ && !even_if_held ? deadlock_->edges : std::vector<blocking>{};
  std::vector<call_decision> decisions;
  if (permits()) {
    decisions.emplace_back(permits_withdrawal{*permits(), even_if_held, std::move(only_if)});
  } else if (!removes_singly_) {
    decisions.emplace_back(
        withdraw_ask{*locks(), std::move(nodes), even_if_held, std::move(only_if)});
  } else {
    // Without locks in the request, a decision reads no queue, and so fits any budget.
    const acquire_ask no_locks{{}, caller(), 0, {}, false};
    for (auto& node : nodes)
      decisions.emplace_back(withdraw_ask{no_locks, {std::move(node)}, true, {}});
  }
  removals_in_flight_ = decisions.size();
  worst_removal_ = removal_result::removed;
  return decisions;
}

std::optional<call_event> lock_call::end_removal(removal_result result,
                                                 std::optional<refusal> failure) {
  TROUPE_CHECK(removals_in_flight_ > 0,
               "a call gets the result of a removal that it did not begin");
  worst_removal_ = std::max(worst_removal_, result);
  // The caller must not get an error which implies that its claims are gone.
  if (failure && removes_singly_) error_ = std::move(failure);
  if (--removals_in_flight_ > 0) return std::nullopt;
  if (worst_removal_ == removal_result::removed) return call_event::claims_removed;
  if (worst_removal_ == removal_result::kept) return call_event::claims_kept;
  return std::exchange(removes_singly_, true) ? call_event::removal_given_up
                                              : call_event::removal_failed;
}

}  // namespace locks
