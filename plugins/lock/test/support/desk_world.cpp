#include "desk_world.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/znode_creation.hpp"

namespace locks::test {

namespace {

constexpr std::int32_t all_permits = 3;

bool alone(claim_kind kind) { return kind != claim_kind::read; }

/// With their sessions, one in a line.
std::string all_claims(const troupe::testing::memory_tree& tree) {
  std::string text;
  for (const auto& [path, one] : tree.contents().nodes)
    if (one.stat.ephemeral_owner)
      text += "\n" + path + " of " + std::to_string(one.stat.ephemeral_owner.value);
  return text;
}

}  // namespace

desk_world::desk_world(std::uint64_t seed, options what)
    : options_(std::move(what)), rules_{"/locks", options_.how, 1000, 100,
                                        troupe::milliseconds{options_.lock_delay ? 1 : 0}},
      guard_(rules_), random_(seed) {
  troupe::enable_audits();
  desk_.emplace(rules_);
  for (int i = 0; i < options_.callers; ++i)
    callers_.push_back({{tree_.open(), std::to_string(i)}, {}, {}});
  other_session_ = tree_.open();
  for (const char* path : {"/locks", "/locks/0", "/locks/1", "/locks/2"})
    tree_.put(path);
}

void desk_world::complain(const std::string& what) {
  if (violation_.empty()) violation_ = what;
}

/// A transaction, with its changes on their way to the desk.
template <class F>
auto desk_world::transact(F f) {
  auto result = tree_.run(std::move(f));
  const troupe::zxid at{tree_.contents().last_zxid};
  for (const auto& one : tree_.changes())
    stream_.push_back({at, event{one.path, one.deleted}, tree_.contents()});
  return result;
}

void desk_world::carry_out() {
  auto effects = desk_->take_effects();
  for (const auto& one : effects.answers)
    answered(one);
  for (auto& one : effects.decisions) {
    auto outcome = transact([&](auto& tree) { return decide(tree, rules_, one.ask); });
    const troupe::zxid at{tree_.contents().last_zxid};
    stream_.push_back({at, reply{one.ticket, std::move(outcome)}, tree_.contents()});
  }
}

void desk_world::hear_one() {
  if (stream_.empty()) return;
  auto next = std::move(stream_.front());
  stream_.pop_front();
  if (auto* change = std::get_if<event>(&next.what)) {
    desk_->changed(change->path, change->deleted, next.at);
  } else if (auto* decided = std::get_if<reply>(&next.what)) {
    desk_->decided(decided->ticket, std::move(decided->outcome), next.at);
  } else if (auto* given_back = std::get_if<told>(&next.what)) {
    hear(*given_back, next.at);
  } else {
    hear(std::get<handed>(next.what), next.at);
  }
  carry_out();
}

void desk_world::hear(told& heard, troupe::zxid at) {
  const auto path = givings_.at(heard.giving).what.path;
  const bool permits = givings_.at(heard.giving).what.permits > 0;
  givings_.erase(heard.giving);
  if (permits) return;
  if (heard.outcome)
    desk_->learned(heard.outcome.value().after, at);
  else
    desk_->not_learned(path);
}

void desk_world::hear(handed& heard, troupe::zxid at) {
  const auto one = handings_.at(heard.handing);
  handings_.erase(heard.handing);
  if (!heard.outcome) {
    auto& from = callers_[one.from];
    if (from.who.session == one.session && tree_.node(one.what.node)) from.has.push_back(one.what);
    return desk_->not_learned(one.what.path);
  }
  const auto& what = heard.outcome.value();
  ++counts_.handed;
  if (!what.replaced.empty()) desk_->moved(what.replaced, what.given);
  desk_->learned(what.after, at);
  auto& heir = callers_[one.to];
  // It learns of it by its own call, if it waited with one.
  if (heir.who.session == one.heir.session && what.replaced.empty()) receive(heir, what.given);
}

desk_world::caller* desk_world::find(call_number call, std::uint64_t& request) {
  for (auto& one : callers_)
    for (const auto& [id, what] : one.wishes)
      if (what.call == call) {
        request = id;
        return &one;
      }
  return nullptr;
}

void desk_world::answered(const call_tracker::answer& answer) {
  std::uint64_t request = 0;
  auto* const who = find(answer.call, request);
  if (who == nullptr) return complain("a call is answered that nobody waits for");
  const auto ended = who->wishes.at(request).ends;
  who->wishes.erase(request);
  const auto* const why = std::get_if<refusal>(&answer.result);
  if (why == nullptr) return take(*who, answer.result);
  ++counts_.refused;
  if (why->kind == refusal_kind::deadlock) ++counts_.deadlocks;
  // Nobody else ends a wait.
  const bool excused =
      ended || why->kind == refusal_kind::busy || why->kind == refusal_kind::wrong_kind ||
      why->kind == refusal_kind::foreign_waits || why->kind == refusal_kind::deadlock;
  if (!excused && tree_.is_open(who->who.session)) complain("refused without reason: " + why->why);
}

void desk_world::take(caller& who, const call_tracker::outcome& result) {
  ++counts_.granted;
  if (const auto* permits = std::get_if<permits_taken>(&result)) {
    who.has.push_back(
        {"/locks/s", permits->token, permits->leases.front(), permits->leases.size(), false});
    return judge_exclusion();
  }
  for (const auto& one : std::get<std::vector<taken>>(result))
    receive(who, one);
}

void desk_world::receive(caller& who, const taken& one) {
  const auto node = below(one.path, one.name);
  if (!one.held) complain(node + " was given without being held");
  const auto found = tree_.node(node);
  if (found && found->stat.czxid != one.token) complain(node + " has another token");
  // Handed to it while its call was under way, and given back since.
  if (!found && options_.transfers) return;
  const bool known =
      std::any_of(who.has.begin(), who.has.end(), [&](const held& h) { return h.node == node; });
  const auto kind = parse_claim(rules_.how, one.name)->kind;
  if (!known) who.has.push_back({one.path, one.token, node, 0, alone(kind)});
  judge_exclusion();
}

/// What was told and not given back, and what is held back for those who have expired.
std::vector<desk_world::belief> desk_world::beliefs() {
  std::vector<belief> all;
  for (const auto& who : callers_)
    for (const auto& one : who.has)
      // What was handed to one who gave its wait up meanwhile went with the wait.
      if (!options_.transfers || tree_.node(one.node)) all.push_back({who.who.session, &one});
  for (const auto& one : zombies_)
    if (heirs_.contains(one.session)) all.push_back({one.session, &one.what});
  return all;
}

/// Tokens say nothing of readers and permits: here all are compared who believe to hold.
void desk_world::judge_exclusion() {
  const auto all = beliefs();
  std::size_t permits = 0;
  for (auto one = all.begin(); one != all.end(); ++one) {
    permits += one->what->permits;
    if (one->what->permits > 0) continue;
    judge_beside_others(*one->what);
    std::for_each(all.begin(), one, [&](const belief& other) { judge_pair(*one, other); });
  }
  if (std::cmp_equal(permits, all_permits)) ++counts_.full;
  if (std::cmp_greater(permits, all_permits))
    complain(std::to_string(permits) + " permits are out");
}

void desk_world::judge_pair(const belief& one, const belief& other) {
  if (one.session == other.session || one.what->path != other.what->path) return;
  if (one.what->exclusive || other.what->exclusive)
    complain(one.what->node + " holds beside " + other.what->node);
  else
    ++counts_.shared;
}

/// Clients of other makes are told nothing: they go by the numbers in the line.
void desk_world::judge_beside_others(const held& one) {
  const auto place = parse_claim(rules_.how, troupe::base_name(one.node))->sequence;
  for (const auto& node : others_) {
    if (troupe::parent_path(node) != one.path) continue;
    const auto other = parse_claim(rules_.how, troupe::base_name(node));
    if (other->sequence < place && (one.exclusive || alone(other->kind)))
      complain(one.node + " holds though " + node + " is before it");
  }
}

/// A holder writes to its store, which takes nothing with a smaller token than it has seen. Only
/// who has lost its node may be turned away.
void desk_world::write_something() {
  const auto write = [this](const held& one) {
    if (!one.exclusive) return true;
    auto& newest = stores_[one.path];
    if (one.token >= newest) {
      newest = one.token;
      return true;
    }
    ++counts_.fenced;
    if (tree_.node(one.node)) complain(one.node + " was fenced off while it held");
    return false;
  };
  for (const auto& who : callers_)
    std::for_each(who.has.begin(), who.has.end(), write);
  for (const auto& one : zombies_)
    if (!write(one.what) && heirs_.contains(one.session))
      complain(one.what.node + " was fenced off though the lock was held back for it");
  if (zombies_.size() > 5) zombies_.erase(zombies_.begin());
}

void desk_world::wish_something(caller& who) {
  wish one;
  const auto request = next_request_++;
  const bool waits = resting_ || random_.chance(4, 5);
  if (options_.semaphores && random_.chance(1, 2)) {
    // Of its own permits a party is taken to give some back while it waits for more.
    for (const auto& has : who.has)
      if (has.permits) return;
    one.ask = permits_ask{"/locks/s",  1 + static_cast<std::int32_t>(random_.below(2)),
                          all_permits, who.who,
                          request,     "",
                          waits};
  } else {
    acquire_ask ask{{}, who.who, request, "", waits};
    const auto first = random_.below(3);
    const auto kind = [&] { return options_.kinds[random_.below(options_.kinds.size())]; };
    ask.locks.push_back({"/locks/" + std::to_string(first), kind()});
    if (options_.priorities)
      ask.locks[0].as = {static_cast<std::int32_t>(random_.below(3)), random_.chance(1, 2)};
    if (options_.several && random_.chance(1, 2))
      ask.locks.push_back({"/locks/" + std::to_string((first + 1) % 3), kind()});
    // Holding again what one holds has its own tests; here it would only end waits by itself.
    for (const auto& lock : ask.locks)
      for (const auto& has : who.has)
        if (has.path == lock.path) return;
    one.ask = std::move(ask);
  }
  send(who.wishes[request] = std::move(one));
}

void desk_world::send(wish& one) {
  one.call = next_call_++;
  one.ends = false;
  std::visit([&](const auto& ask) { desk_->acquire(one.call, ask); }, one.ask);
  carry_out();
}

void desk_world::end_something(caller& who) {
  if (who.wishes.empty()) return;
  auto& one = who.wishes.begin()->second;
  one.ends = true;
  const auto call = one.call;
  if (random_.chance(1, 2))
    desk_->cancel(call);
  else
    desk_->time_out(call);
  carry_out();
}

void desk_world::give_back(caller& who, std::size_t which) {
  const auto number = next_giving_++;
  givings_[number] = {who.who.session, who.has[which]};
  who.has.erase(who.has.begin() + static_cast<std::ptrdiff_t>(which));
  send(number, givings_[number]);
}

void desk_world::send(std::uint64_t number, const giving& one) {
  const release_ask ask{one.what.path, one.session, one.what.token};
  told answer{number, refusal{}};
  if (one.what.permits) {
    transact([&](auto& tree) { return release_permits(tree, rules_, ask); });
  } else {
    desk_->expect(one.what.path);
    answer.outcome = transact([&](auto& tree) { return release(tree, rules_, ask); });
    if (!answer.outcome) complain("a release is refused: " + answer.outcome.error().why);
  }
  const troupe::zxid at{tree_.contents().last_zxid};
  stream_.push_back({at, std::move(answer), tree_.contents()});
}

void desk_world::hand_on(std::size_t from, std::size_t which) {
  auto& who = callers_[from];
  const auto to = random_.below(callers_.size());
  if (to == from || who.has[which].permits) return;
  const auto number = next_giving_++;
  handings_[number] = {from, who.who.session,  who.has[which],
                       to,   callers_[to].who, next_request_++};
  who.has.erase(who.has.begin() + static_cast<std::ptrdiff_t>(which));
  send(number, handings_[number]);
}

void desk_world::send(std::uint64_t number, const handing& one) {
  desk_->expect(one.what.path);
  auto outcome = transact([&](auto& tree) {
    return transfer(tree, rules_,
                    {{one.what.path, one.session, one.what.token}, one.heir, one.request, ""});
  });
  stream_.push_back(
      {{tree_.contents().last_zxid}, handed{number, std::move(outcome)}, tree_.contents()});
}

void desk_world::other_client() {
  const auto path = "/locks/" + std::to_string(random_.below(3));
  const auto kind = options_.kinds[random_.below(options_.kinds.size())];
  // The guard keeps it away then.
  const bool joins = !options_.priorities || !has_stale(tree_, rules_.how, path);
  if (joins && others_.size() < 3 && random_.chance(1, 2)) {
    const std::string id = "6a2f1c0e7d574a8e9a522f0a3f3d9b11";
    others_.insert(transact([&](auto& tree) {
      return make_claim(tree, below(path, claim_prefix(rules_.how, kind, id)), true, other_session_,
                        "");
    }));
  } else if (!others_.empty()) {
    const auto node = *others_.begin();
    others_.erase(others_.begin());
    transact([&](auto& tree) { return tree.remove(node, troupe::any_version); });
  }
}

void desk_world::expire(caller& who) {
  ++counts_.expired;
  end(who.who.session);
  // It has not noticed yet: it goes on writing with its tokens.
  for (const auto& one : who.has)
    zombies_.push_back({who.who.session, one});
  who.has.clear();
  for (const auto& [request, one] : who.wishes)
    desk_->forget(one.call);
  who.wishes.clear();
  who.who.session = tree_.open();
}

void desk_world::end(troupe::session_id session) {
  const auto heir = tree_.expire(session, guard_);
  if (heir) heirs_[session] = heir;
  for (const auto& one : tree_.changes())
    stream_.push_back(
        {{tree_.contents().last_zxid}, event{one.path, one.deleted}, tree_.contents()});
}

void desk_world::end_delay() {
  const auto heir = heirs_.begin()->second;
  heirs_.erase(heirs_.begin());
  end(heir);
  ++counts_.delays;
}

void desk_world::change_leader() {
  ++counts_.leaders;
  // What nobody was told may be lost, from some point on.
  if (!stream_.empty()) {
    const auto cut = random_.below(stream_.size() + 1);
    const auto at =
        cut == stream_.size() ? troupe::zxid{tree_.contents().last_zxid} : stream_[cut].at;
    const auto last = std::find_if(stream_.rbegin(), stream_.rend(),
                                   [&](const item& one) { return one.at <= at; });
    // Sessions never come back: those that are not open now end once more.
    auto state = last->after;
    const auto open = tree_.contents().sessions;
    state.last_zxid = tree_.contents().last_zxid + 1;
    std::set<troupe::session_id> gone;
    for (const auto& [path, one] : state.nodes)
      if (one.stat.ephemeral_owner && !open.contains(one.stat.ephemeral_owner.value))
        gone.insert(one.stat.ephemeral_owner);
    state.sessions = open;
    tree_.restore(state);
    for (const auto session : gone)
      end(session);
    stream_.clear();
  }
  desk_.emplace(rules_);
  others_.clear();
  for (const auto& [path, one] : tree_.contents().nodes)
    if (one.stat.ephemeral_owner == other_session_) others_.insert(path);
  // Before the wishes: nobody takes again what it has not given back.
  for (const auto& [number, one] : givings_)
    send(number, one);
  for (const auto& [number, one] : handings_)
    send(number, one);
  for (auto& who : callers_) {
    // What was handed to one who gave its wait up meanwhile went with the wait.
    if (options_.transfers)
      std::erase_if(who.has, [this](const held& one) { return !tree_.node(one.node); });
    for (const auto& one : who.has)
      if (!tree_.node(one.node)) complain(one.node + " was lost with the leader");
    for (auto& [request, one] : who.wishes)
      send(one);
  }
}

void desk_world::step() {
  if (!heirs_.empty() && random_.chance(1, 20)) end_delay();
  auto& who = callers_[random_.below(callers_.size())];
  const auto what = random_.below(100);
  if (what < 45) {
    hear_one();
  } else if (what < 65) {
    if (who.wishes.empty()) wish_something(who);
  } else if (what < 80) {
    const auto which = who.has.empty() ? 0 : random_.below(who.has.size());
    if (!who.has.empty() && options_.transfers && random_.chance(1, 3))
      hand_on(static_cast<std::size_t>(&who - callers_.data()), which);
    else if (!who.has.empty())
      give_back(who, which);
  } else if (what < 86) {
    end_something(who);
  } else if (what < 93) {
    other_client();
  } else if (what < 97) {
    expire(who);
  } else if (what < 98) {
    change_leader();
  } else {
    write_something();
  }
  carry_out();
  write_something();
}

bool desk_world::come_to_rest() {
  resting_ = true;
  for (int rounds = 0; rounds < 2000; ++rounds) {
    while (!stream_.empty())
      hear_one();
    bool idle = others_.empty() && heirs_.empty();
    while (!heirs_.empty())
      end_delay();
    while (!others_.empty()) {
      const auto node = *others_.begin();
      others_.erase(others_.begin());
      transact([&](auto& tree) { return tree.remove(node, troupe::any_version); });
    }
    // Who waits keeps what it has: only the detection of deadlocks gets them out.
    for (auto& who : callers_) {
      idle = idle && who.wishes.empty() && who.has.empty();
      if (!who.wishes.empty()) {
        ++counts_.waited;
        continue;
      }
      while (!who.has.empty())
        give_back(who, 0);
    }
    carry_out();
    if (idle && stream_.empty()) break;
  }
  for (const auto& who : callers_)
    if (!who.wishes.empty()) {
      complain("somebody waits for ever among" + all_claims(tree_));
      return false;
    }
  for (const auto& [path, one] : tree_.contents().nodes)
    if (one.stat.ephemeral_owner) {
      complain(path + " stays behind");
      return false;
    }
  return desk_->waiting() == 0;
}

}  // namespace locks::test
