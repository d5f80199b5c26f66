#include "core/desk.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace locks {

namespace {

template <class... Fs>
struct overloaded : Fs... {
  using Fs::operator()...;
};
template <class... Fs>
overloaded(Fs...) -> overloaded<Fs...>;

/// An answer of any kind as an outcome.
template <class T>
desk_outcome outcome_of(answer_or_refusal<T> answer) {
  if (!answer) return answer.error();
  return *std::move(answer);
}

std::vector<std::string> paths_of(const acquire_ask& ask) {
  std::vector<std::string> paths;
  for (const auto& one : ask.locks)
    paths.push_back(one.path);
  return paths;
}
std::vector<std::string> paths_of(const permits_ask& ask) { return {ask.path}; }

bool satisfies(const desk::outcome& grant, const acquire_ask& request) {
  const auto* const locks = std::get_if<std::vector<taken>>(&grant);
  return locks != nullptr && locks->size() == request.locks.size() && all_held(*locks);
}
bool satisfies(const desk::outcome& grant, const permits_ask&) {
  const auto* const permits = std::get_if<permits_taken>(&grant);
  return permits != nullptr && permits->held && !permits->leases.empty();
}

}  // namespace

desk_outcome decide(troupe::decision_tree& tree, const mount_rules& rules, const desk_ask& ask) {
  return std::visit(
      overloaded{
          [&](const acquire_ask& one) { return outcome_of(acquire(tree, rules, one)); },
          [&](const withdraw_ask& one) { return outcome_of(withdraw(tree, rules, one)); },
          [&](const look_ask& one) { return outcome_of(look(tree, rules, one.path, one.from)); },
          [&](const permits_ask& one) { return outcome_of(acquire_permits(tree, rules, one)); },
          [&](const permits_withdraw_ask& one) {
            return outcome_of(
                withdraw_permits(tree, rules, one.ask, one.even_if_held, one.only_if));
          }},
      ask);
}

// ------------------------------------------------------------- from callers

void desk::acquire(call_number number, acquire_ask ask) {
  auto checked = canonical(rules_, std::move(ask));
  if (!checked) return effects_.answers.push_back({number, checked.error()});
  open_call(number).ask = *checked;
  for (const auto& one : checked->locks)
    deciding_for_.emplace(checked->who, one.path);
  this->ask({number, {}}, *std::move(checked));
}

void desk::acquire(call_number number, permits_ask ask) {
  if (auto wrong = check(rules_, ask))
    return effects_.answers.push_back({number, *std::move(wrong)});
  open_call(number).ask = ask;
  this->ask({number, {}}, ask);
}

void desk::time_out(call_number number) {
  end(number,
      {refusal_kind::timed_out,
       "the wait timed out before the request was granted: retry, or wait longer"},
      false);
}

void desk::cancel(call_number number) {
  end(number, {refusal_kind::cancelled, "the caller cancelled the wait"}, true);
}

void desk::forget(call_number number) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  found->second.forgotten = true;
  // What is under way is told of this call; one that ends is better ended.
  if (found->second.stage == stage::waiting) drop(number);
}

void desk::clear(const refusal& why) {
  while (!calls_.empty())
    finish(calls_.begin()->first, why);
  tickets_.clear();
  deciding_for_.clear();
  held_up_.clear();
  expected_.clear();
}

desk::effects desk::take_effects() {
  TROUPE_AUDIT(answers_are_final(), "a call is answered twice, or stays open after its answer");
  TROUPE_AUDIT(indexes_only_open_calls(), "a closed call still waits for a lock");
  steps_ = {};
  return std::exchange(effects_, {});
}

// ---------------------------------------------------------------- inside

bool desk::answers_are_final() const {
  std::set<call_number> answered;
  return std::all_of(effects_.answers.begin(), effects_.answers.end(), [&](const answer& each) {
    return answered.insert(each.call).second && !calls_.contains(each.call);
  });
}

bool desk::indexes_only_open_calls() const {
  const auto are_open = [this](const std::set<call_number>& numbers) {
    return std::all_of(numbers.begin(), numbers.end(),
                       [this](call_number number) { return calls_.contains(number); });
  };
  return std::all_of(by_node_.begin(), by_node_.end(),
                     [&](const auto& node) { return are_open(node.second); }) &&
         std::all_of(locks_.begin(), locks_.end(),
                     [&](const auto& lock) { return are_open(lock.second.calls); });
}

desk::call& desk::open_call(call_number number) {
  const auto [entry, is_new] = calls_.try_emplace(number);
  TROUPE_CHECK(is_new, "two open calls have the same number");
  return entry->second;
}

void desk::ask(ticket about, desk_ask what) {
  for (const auto& path : about.paths)
    ++expected_[path];
  tickets_[next_ticket_] = std::move(about);
  effects_.decisions.push_back({next_ticket_++, std::move(what)});
}

/// The outcome of the call's first decision is there.
void desk::end_asking(call_number number) {
  const auto found = calls_.find(number);
  if (found == calls_.end() || found->second.stage != stage::asking) return;
  const auto* const wish = std::get_if<acquire_ask>(&found->second.ask);
  if (wish == nullptr) return;
  for (const auto& lock : wish->locks)
    if (const auto one = deciding_for_.find({wish->who, lock.path}); one != deciding_for_.end())
      deciding_for_.erase(one);
}

void desk::end_expectation(const std::string& path) {
  const auto found = expected_.find(path);
  if (found != expected_.end() && --found->second == 0) expected_.erase(found);
}

void desk::finish(call_number number, outcome with) {
  const auto& ending = calls_.at(number);
  if (!std::holds_alternative<refusal>(with)) {
    TROUPE_CHECK(!ending.unwanted, "a cancelled call is granted");
    TROUPE_CHECK(std::visit([&](const auto& wish) { return satisfies(with, wish); }, ending.ask),
                 "a grant is not what its call asked for");
  }
  if (!ending.forgotten) effects_.answers.push_back({number, std::move(with)});
  drop(number);
}

void desk::end(call_number number, refusal why, bool unwanted) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  auto& one = found->second;
  one.over = true;
  one.unwanted = one.unwanted || unwanted;
  one.why = std::move(why);
  if (one.stage != stage::waiting) return;  // the outcome of what is under way will go on
  begin_ending(number);
}

void desk::begin_ending(call_number number) {
  auto& one = calls_.at(number);
  one.stage = stage::ending;
  if (const auto* permits = std::get_if<permits_ask>(&one.ask)) {
    if (has_company(one.queued)) return finish(number, one.why);
    return ask({number, {}, true}, permits_withdraw_ask{*permits, one.unwanted, one.ring});
  }
  auto nodes = to_withdraw(one);
  if (nodes.empty()) return finish(number, one.why);
  const auto& wish = std::get<acquire_ask>(one.ask);
  // Another call of the party may be told just now that it has one of them, or waits with it.
  const bool asks_again =
      std::any_of(wish.locks.begin(), wish.locks.end(),
                  [&](const wanted_lock& lock) { return is_deciding_for(wish.who, lock.path); });
  if (asks_again) return void(held_up_.insert(number));
  if (one.bare) return take_back_singly(number, std::move(nodes));
  ask({number, paths_of(wish), true}, withdraw_ask{wish, std::move(nodes), one.unwanted, one.ring});
}

/// To look at all locks and lines of a call, and at its ring, may be too much for one decision. To
/// take back what it has never is. That goes whether its turn has come or not, so nobody is to be
/// told of a turn any more.
void desk::end_failed(call_number number, refusal why) {
  auto& one = calls_.at(number);
  if (one.bare) return finish(number, std::move(why));  // not as if nothing were left
  one.bare = one.over = one.unwanted = true;
  one.ring.clear();
  begin_ending(number);
}

/// One node in each decision, which may have to read the line to find it; all at once, so that no
/// other call of the party comes between. They tell of no lock: the deletions make the desk look.
void desk::take_back_singly(call_number number, std::vector<std::string> nodes) {
  auto& one = calls_.at(number);
  const auto& wish = std::get<acquire_ask>(one.ask);
  // Of no request, so that every lease keeps its node: also one that a retry has got meanwhile.
  const acquire_ask whose{{}, wish.who, 0, {}, false};
  one.parts = nodes.size();
  for (auto& node : nodes)
    ask({number, {}, true}, withdraw_ask{whose, {std::move(node)}, true, {}});
}

std::vector<std::string> desk::nodes_of(const call& one) const {
  std::vector<std::string> nodes;
  for (const auto& lock : one.locks)
    nodes.push_back(below(lock.path, lock.name));
  if (!one.queued.empty()) nodes.push_back(one.queued);
  return nodes;
}

/// Whether another call waits with the same node: another try of the request, or the party asked
/// again with another request.
bool desk::has_company(const std::string& node) const {
  const auto found = by_node_.find(node);
  return found != by_node_.end() && found->second.size() > 1;
}

/// What would stay in the line for nobody. What the party holds by other requests is not among it.
std::vector<std::string> desk::to_withdraw(const call& one) const {
  std::vector<std::string> nodes;
  for (const auto& lock : one.locks) {
    auto node = below(lock.path, lock.name);
    const auto name = parse_claim(rules_.how, lock.name);
    if (name && one.ids.contains(std::string{name->id}) && !has_company(node))
      nodes.push_back(std::move(node));
  }
  return nodes;
}

void desk::drop(call_number number) {
  const auto one = std::move(calls_.at(number));
  calls_.erase(number);
  graph_.forget(number);
  for (const auto& node : nodes_of(one)) {
    const auto found = by_node_.find(node);
    if (found == by_node_.end()) continue;
    found->second.erase(number);
    if (found->second.empty()) by_node_.erase(found);
  }
  for (const auto& path : std::visit([](const auto& wish) { return paths_of(wish); }, one.ask)) {
    const auto lock = locks_.find(path);
    if (lock == locks_.end() || lock->second.calls.erase(number) == 0) continue;
    if (!lock->second.calls.empty()) continue;
    if (lock->second.is_semaphore) forget_folders(path);
    locks_.erase(lock);
  }
}

void desk::forget_folders(const std::string& semaphore) {
  const auto where = layout_of(rules_.how, semaphore);
  for (const auto* folder : {&where.queue, &where.leases}) {
    const auto found = folders_.find(*folder);
    if (found != folders_.end() && found->second == semaphore) folders_.erase(found);
  }
}

}  // namespace locks
