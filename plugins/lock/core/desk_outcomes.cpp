// What the desk makes of changes and of the outcomes of decisions.
#include <algorithm>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "core/desk.hpp"
#include "core/invariants.hpp"

namespace locks {

void desk::changed(const std::string& path, bool deleted, troupe::zxid at) {
  auto lock = locks_.find(path);  // the number of permits is the semaphore's own content
  if (lock == locks_.end() || !lock->second.is_semaphore) {
    const std::string parent{troupe::parent_path(path)};
    const auto folder = folders_.find(parent);
    lock = locks_.find(folder == folders_.end() ? parent : folder->second);
  }
  if (lock == locks_.end()) return;
  if (!deleted && !lock->second.is_semaphore) return;
  const auto key = lock->first;
  lock->second.rests = false;
  lock->second.changed = at;
  if (expected_.contains(key)) {
    if (deleted) lock->second.deletions.push_back({path, at});
    return;
  }
  if (deleted) lose(path);
  look(key);
}

void desk::decided(std::uint64_t number, desk_outcome what, troupe::zxid as_of) {
  const auto found = tickets_.find(number);
  if (found == tickets_.end()) return;
  const auto about = std::move(found->second);
  tickets_.erase(found);
  for (const auto& path : about.paths)
    end_expectation(path);
  end_asking(about.call);
  std::visit([&](auto& one) { take(about, std::move(one), as_of); }, what);
  for (const auto& path : about.paths) {
    // A look for permits is for one call. It says nothing of another that is first by now.
    if (const auto first = first_in_line(path); first != 0 && first != about.call)
      locks_.at(path).look_again = true;
    settle(path, as_of);
  }
  for (const auto number : std::exchange(held_up_, {}))
    if (calls_.contains(number)) begin_ending(number);
}

void desk::failed(std::uint64_t number, refusal why) { decided(number, std::move(why), {}); }

void desk::expect(const std::string& path) { ++expected_[path]; }

void desk::wake(const std::string& path) {
  const auto lock = locks_.find(path);
  if (lock == locks_.end() || !std::exchange(lock->second.rests, false)) return;
  // What is under way may fail, and tell nothing.
  if (expected_.contains(path)) lock->second.look_again = true;
  look(path);
}

void desk::learned(const lock_state& state, troupe::zxid as_of) {
  end_expectation(state.path);
  apply(state, as_of);
  settle(state.path, as_of);
}

void desk::not_learned(const std::string& path) {
  end_expectation(path);
  settle(path, {});
}

void desk::moved(const std::string& replaced, const taken& given) {
  const auto found = by_node_.find(below(given.path, replaced));
  if (found == by_node_.end()) return;
  for (const auto number : std::set<call_number>{found->second}) {
    auto& one = calls_.at(number);
    if (std::holds_alternative<permits_ask>(one.ask)) continue;  // See `turn_of`.
    for (auto& lock : one.locks)
      if (lock.path == given.path) lock = given;
    graph_.got(number, given.path);
    by_node_[below(given.path, given.name)].insert(number);
    if (!one.unwanted && all_held(one.locks)) finish(number, one.locks);
  }
  by_node_.erase(below(given.path, replaced));
}

// ---------------------------------------------------------------- outcomes

void desk::take(const ticket& about, refusal why, troupe::zxid) {
  if (about.call == 0)
    for (const auto& path : about.paths)
      rest(path);
  const auto found = calls_.find(about.call);
  if (found == calls_.end()) return;
  auto& one = found->second;
  if (one.stage == stage::asking) return finish(about.call, std::move(why));
  if (about.ends) return end_failed(about.call, std::move(why));
  if (one.stage == stage::ending) return;  // a look, which came before its end
  end(about.call, std::move(why), true);
}

void desk::take(const ticket& about, std::vector<taken> locks, troupe::zxid) {
  const auto found = calls_.find(about.call);
  if (found == calls_.end()) return;
  auto& one = found->second;
  one.locks = std::move(locks);
  std::vector<std::string> stale;
  for (const auto& lock : one.locks)
    if (lock.stale) stale.push_back(lock.path);
  if (one.forgotten && !one.over)
    drop(about.call);
  else if (all_held(one.locks) && !one.unwanted)
    finish(about.call, one.locks);
  else
    begin_waiting(about.call);
  for (const auto& path : stale)
    mend(path);
}

void desk::take(const ticket& about, permits_taken permits, troupe::zxid) {
  const bool looked = !about.paths.empty();
  if (looked && permits.held)  // there may be enough for the next one too
    if (const auto lock = locks_.find(about.paths.front()); lock != locks_.end())
      lock->second.look_again = true;
  const auto found = calls_.find(about.call);
  if (found == calls_.end()) return;
  auto& one = found->second;
  if (permits.held && !one.unwanted && !(one.forgotten && !one.over))
    return finish(about.call, std::move(permits));
  if (looked) {  // it waits on, or its end is under way
    const auto& path = std::get<permits_ask>(one.ask).path;
    graph_.permits(path, rules_.how, permits.permits, permits.taken_by);
    return break_ring(path);
  }
  if (one.stage == stage::ending) {
    if (permits.held) return begin_ending(about.call);
    if (!permits.queued.empty()) return stay(about.call);
    return finish(about.call, one.why);
  }
  if (one.forgotten && !one.over) return drop(about.call);
  one.queued = permits.queued;
  const auto path = std::get<permits_ask>(one.ask).path;
  begin_waiting(about.call);
  graph_.permits(path, rules_.how, permits.permits, permits.taken_by);
  break_ring(path, about.call);
}

void desk::take(const ticket& about, withdraw_done done, troupe::zxid as_of) {
  const auto found = calls_.find(about.call);
  if (found != calls_.end()) {
    auto& one = found->second;
    if (one.parts > 1) {
      --one.parts;
    } else if (done.withdrawn) {
      finish(about.call, one.why);
    } else if (!done.held) {
      stay(about.call);
    } else if (one.unwanted) {
      begin_ending(about.call);
    } else {
      finish(about.call, std::move(done.locks));
    }
  }
  for (const auto& state : done.after)
    apply(state, as_of);
}

/// The ring for which it was to end is none any more.
void desk::stay(call_number number) {
  auto& one = calls_.at(number);
  one.stage = stage::waiting;
  const auto ring = std::exchange(one.ring, {});
  // Nobody tells when clients of other makes wait no more. Until somebody has looked again, what
  // was known of them would make the same ring at once.
  if (!ring.empty()) graph_.plain_waits(rules_.how, {});
  if (one.over)
    begin_ending(number);
  else if (one.forgotten)
    drop(number);
  for (const auto& edge : ring)
    look(edge.path);
}

void desk::take(const ticket&, lock_state state, troupe::zxid as_of) {
  if (!state.elected.empty()) {
    const auto& leader = state.holders.front();
    moved(state.elected, {state.path, leader.name, leader.token, true, false, false, {}});
  }
  if (state.vacant && await_eligible(state.path, as_of)) state.vacant = false;
  apply(state, as_of);
}

/// The call has its nodes, and not yet all that it asked for.
void desk::begin_waiting(call_number number) {
  auto& one = calls_.at(number);
  one.stage = stage::waiting;
  for (const auto& node : nodes_of(one))
    by_node_[node].insert(number);
  if (const auto* permits = std::get_if<permits_ask>(&one.ask)) {
    auto& lock = locks_[permits->path];
    lock.is_semaphore = true;
    lock.calls.insert(number);
    const auto where = layout_of(rules_.how, permits->path);
    folders_[where.queue] = folders_[where.leases] = permits->path;
    const std::string name{troupe::base_name(one.queued)};
    if (const auto place = parse_claim(rules_.how, name))
      graph_.waits_for_permits(number, permits->who,
                               {permits->path, name, place->sequence, permits->count});
  }
  if (const auto* wish = std::get_if<acquire_ask>(&one.ask))
    one.ids.insert(claim_id(wish->who, wish->request));
  for (const auto& lock : one.locks) {
    locks_[lock.path].calls.insert(number);
    if (lock.held) continue;
    if (const auto name = parse_claim(rules_.how, lock.name)) one.ids.emplace(name->id);
    graph_.waits(number, std::get<acquire_ask>(one.ask).who, lock.path, lock.name);
    graph_.holds(lock.path, rules_.how, lock.holders);
  }
  if (one.over) return end(number, one.why, one.unwanted);
  // What is there was made by an earlier try, whose time is over.
  const bool waits = std::visit([](const auto& wish) { return wish.wait; }, one.ask);
  if (!waits) return time_out(number);
  const auto locks = one.locks;
  for (const auto& lock : locks)
    if (!lock.held) break_ring(lock.path, number);
}

// ----------------------------------------------------------------- turns

void desk::apply(const lock_state& state, troupe::zxid as_of) {
  audit_holders(rules_.how, state.holders);
  for (const auto& one : state.holders) {
    const auto found = by_node_.find(below(state.path, one.name));
    if (found == by_node_.end()) continue;
    for (const auto number : std::set<call_number>{found->second})
      turn_of(number, state.path, one);
  }
  graph_.holds(state.path, rules_.how, state.holders);
  forget_renewals(state, as_of);
  explain(state.path, as_of);
  break_ring(state.path);
  const auto lock = locks_.find(state.path);
  const bool elects = state.vacant && lock != locks_.end();
  if (elects) lock->second.elects = true;
  if (state.more || elects) mend(state.path);
}

/// Claims are made anew one by one, also those of whoever is not heard of here.
void desk::mend(const std::string& path) { ask({0, {path}}, look_ask{path, candidates_of(path)}); }

/// A claim that was made anew was deleted as well, and nobody has lost it.
void desk::forget_renewals(const lock_state& state, troupe::zxid as_of) {
  const auto lock = locks_.find(state.path);
  if (lock == locks_.end()) return;
  lock->second.failures = 0;
  for (const auto& name : state.renewed)
    std::erase_if(lock->second.deletions, [&](const deletion& gone) {
      return gone.at == as_of && gone.node == below(state.path, name);
    });
}

/// Of the deletions which decisions under way might have made, those that they did not make.
void desk::explain(const std::string& path, troupe::zxid as_of) {
  const auto lock = locks_.find(path);
  if (lock == locks_.end()) return;
  const bool all = !expected_.contains(path);
  auto& later = lock->second.deletions;
  const auto due = std::stable_partition(later.begin(), later.end(),
                                         [&](const auto& one) { return !all && one.at > as_of; });
  const std::vector<deletion> gone{due, later.end()};
  later.erase(due, later.end());
  for (const auto& one : gone)
    lose(one.node);
}

void desk::turn_of(call_number number, const std::string& path, const holder& as) {
  auto& one = calls_.at(number);
  // A client can name a semaphore's queue as a lock, but holding that queue grants no permits.
  if (std::holds_alternative<permits_ask>(one.ask)) return;
  for (auto& lock : one.locks) {
    if (lock.path != path) continue;
    lock.held = true;
    lock.token = as.token;
    lock.holders.clear();
  }
  graph_.got(number, path);
  if (all_held(one.locks) && !one.unwanted) finish(number, one.locks);
}

/// A node with which somebody waits is gone, and it was not we who deleted it.
void desk::lose(const std::string& node) {
  const auto found = by_node_.find(node);
  if (found == by_node_.end()) return;
  const refusal why{
      refusal_kind::session_lost,
      node + " was deleted: its session has ended, or another client removed it from the queue; "
             "request the lock again, in a new session if necessary"};
  for (const auto number : std::set<call_number>{found->second}) {
    auto& one = calls_.at(number);
    if (one.stage != stage::waiting) continue;
    // The rest of what it had must not stay behind.
    if (one.locks.size() > 1)
      end(number, why, true);
    else
      finish(number, why);
  }
}

/// Asks who has the lock if it has changed since it was last told.
void desk::settle(const std::string& path, troupe::zxid as_of) {
  explain(path, as_of);
  const auto lock = locks_.find(path);
  if (lock == locks_.end() || expected_.contains(path)) return;
  if (std::exchange(lock->second.look_again, false) || lock->second.changed > as_of)
    return look(path);
  lock->second.changed = {};
}

void desk::look(const std::string& path) {
  const auto lock = locks_.find(path);
  if (lock == locks_.end() || lock->second.rests || expected_.contains(path)) return;
  if (!lock->second.is_semaphore) return mend(path);
  if (const auto first = first_in_line(path); first != 0)
    ask({first, {path}}, std::get<permits_ask>(calls_.at(first).ask));
}

/// Only that call may take permits. Zero: nobody waits for any there.
call_number desk::first_in_line(const std::string& path) const {
  const auto lock = locks_.find(path);
  if (lock == locks_.end() || !lock->second.is_semaphore) return 0;
  call_number first = 0;
  std::int32_t place = 0;
  for (const auto candidate : lock->second.calls) {
    const auto& one = calls_.at(candidate);
    const auto name = parse_claim(rules_.how, troupe::base_name(one.queued));
    if (one.stage != stage::waiting || !name) continue;
    if (first != 0 && place <= name->sequence) continue;
    first = candidate;
    place = name->sequence;
  }
  return first;
}

candidates desk::candidates_of(const std::string& path) const {
  candidates all;
  const auto lock = locks_.find(path);
  if (lock == locks_.end() || !lock->second.elects) return all;
  for (const auto number : lock->second.calls) {
    const auto& one = calls_.at(number);
    const auto* const wish = std::get_if<acquire_ask>(&one.ask);
    if (wish == nullptr || one.stage != stage::waiting) continue;
    for (std::size_t i = 0; i < one.locks.size(); ++i)
      if (one.locks[i].path == path) all[one.locks[i].name] = wish->locks[i].as;
  }
  return all;
}

/// None of the candidates may lead. What they need may be anywhere, so nobody tells when it is
/// there. False: it is not known yet that there are candidates, or something has changed.
bool desk::await_eligible(const std::string& path, troupe::zxid as_of) {
  constexpr troupe::milliseconds interval{500};
  const auto lock = locks_.find(path);
  if (lock == locks_.end() || !lock->second.elects || lock->second.changed > as_of) return false;
  lock->second.rests = true;
  effects_.pauses.push_back({path, interval});
  return true;
}

/// What failed would fail again at once.
void desk::rest(const std::string& path) {
  constexpr troupe::milliseconds shortest{20};
  constexpr int most_doublings = 8;
  const auto lock = locks_.find(path);
  if (lock == locks_.end()) return;
  lock->second.rests = true;
  const auto doublings = std::min(lock->second.failures++, most_doublings);
  effects_.pauses.push_back({path, shortest * (1 << doublings)});
}

void desk::plain_waits(const std::vector<plain_line>& lines) {
  graph_.plain_waits(rules_.how, lines);
  for (const auto& path : std::set<std::string>{graph_.held_plainly()})
    break_ring(path);
}

void desk::break_ring(const std::string& path, call_number newcomer) {
  auto ring = graph_.find(path, newcomer, steps_);
  if (!ring) return;
  auto& victim = calls_.at(ring->youngest);
  if (victim.stage != stage::waiting) return;  // it is being broken
  refusal why{refusal_kind::deadlock,
              "deadlock: " + ring->text + "; release what the caller holds, and retry"};
  victim.ring = std::move(ring->edges);
  victim.why = std::move(why);
  begin_ending(ring->youngest);
}

}  // namespace locks
