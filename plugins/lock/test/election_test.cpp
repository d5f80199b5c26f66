#include <catch2/catch.hpp>

#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/election.hpp"
#include "core/guard.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

/// An election with its log, which hears of every transaction and looks when it is told to.
struct campaign : world {
  void told() {
    for (const auto& one : tree.changes()) {
      if (troupe::parent_path(one.path) != "/locks/a") continue;
      const auto node = tree.node(one.path);
      const auto kind = one.deleted                      ? election::change_kind::deleted
                        : node && node->stat.version > 0 ? election::change_kind::data
                                                         : election::change_kind::made;
      log.changed(troupe::base_name(one.path), kind, now());
    }
  }
  template <class F>
  auto run(F f) {
    auto outcome = tree.run(f);
    told();
    return outcome;
  }
  void look_now() {
    const auto seen = look_at_election(tree, rules, "/locks/a", !log.is_loaded());
    log.looked(seen.value(), now());
  }
  taken campaigns(troupe::session_id who, std::int32_t priority = 0) {
    auto wish = ask(who, "/locks/a", claim_kind::leader);
    wish.locks[0].as.priority = priority;
    const auto got = take(wish);
    told();
    return got;
  }
  void resigns(troupe::session_id who, const taken& what) {
    release(who, what);
    told();
  }
  [[nodiscard]] troupe::zxid now() const { return {tree.contents().last_zxid}; }

  election log{dialect::curator};
};

TEST_CASE("the present leader is told at once, the next one when it leads", "[election]") {
  campaign c;
  const auto one = c.tree.open(), two = c.tree.open();
  const auto first = c.campaigns(one);
  c.look_now();
  REQUIRE(c.log.next({}, -1));
  CHECK(c.log.next({}, -1)->what.token == first.token);
  CHECK(c.log.next({}, -1)->what.session == one);
  CHECK_FALSE(c.log.next(first.token, 0));
  const auto waits = c.campaigns(two);
  CHECK_FALSE(c.log.wants_look());  // it stands behind the leader
  c.resigns(one, first);
  REQUIRE(c.log.wants_look());
  c.look_now();
  const auto next = c.log.next(first.token, 0);
  REQUIRE(next);
  CHECK(next->what.node == waits.name);
  CHECK_FALSE(next->overrun);
}

TEST_CASE("a leader that proclaims is told again", "[election]") {
  campaign c;
  const auto one = c.tree.open();
  const auto first = c.campaigns(one);
  c.look_now();
  c.run([&](auto& t) { return proclaim(t, c.rules, {"/locks/a", one, first.token}, "news"); });
  REQUIRE(c.log.wants_look());
  c.look_now();
  const auto next = c.log.next(first.token, 0);
  REQUIRE(next);
  CHECK(next->what.data == "news");
  CHECK(next->what.version == 1);
  CHECK_FALSE(c.log.next(first.token, 1));
}

TEST_CASE("terms that were over before anybody looked are told all the same", "[election]") {
  campaign c;
  const auto one = c.tree.open(), two = c.tree.open();
  const auto first = c.campaigns(one);
  c.look_now();
  const auto waits = c.campaigns(two);
  c.resigns(one, first);
  c.tree.close(two);
  c.told();
  const auto last = c.campaigns(one);
  c.look_now();
  const auto second = c.log.next(first.token, 0);
  REQUIRE(second);
  CHECK(second->what.node == waits.name);
  CHECK(second->what.version == -1);
  CHECK(c.log.next(second->what.token, -1)->what.token == last.token);
  CHECK_FALSE(c.log.next(second->what.token, -1)->overrun);
}

TEST_CASE("who asks for what is not known any more is told so", "[election]") {
  campaign c;
  const auto who = c.tree.open();
  auto has = c.campaigns(who);
  const auto first = has.token;
  c.resigns(who, has);
  has = c.campaigns(who);
  c.look_now();  // knows nothing of what was before
  CHECK(c.log.next(first, 0)->overrun);
  const auto known = has.token;
  for (std::size_t i = 0; i < election::most_terms; ++i) {
    c.resigns(who, has);
    has = c.campaigns(who);
    c.look_now();
  }
  CHECK_FALSE(c.log.next(known, 0)->overrun);
  c.resigns(who, has);
  CHECK_FALSE(c.log.next(has.token, 0));
  c.campaigns(who);
  c.look_now();
  CHECK(c.log.next(known, 0)->overrun);
}

TEST_CASE("a claim that is to be made anew does not lead before it is", "[election]") {
  campaign c;
  const auto one = c.tree.open(), two = c.tree.open(), three = c.tree.open(), four = c.tree.open();
  const auto first = c.campaigns(one);
  c.look_now();
  const auto waits = c.campaigns(two);
  c.run([&](auto& t) {
    return transfer(t, c.rules, {{"/locks/a", one, first.token}, {three, ""}, 99, ""});
  });
  const auto handed = c.now();
  const auto late = c.campaigns(four);
  // The wait before it is made anew, and is newer then.
  c.run([&](auto& t) { return look(t, c.rules, "/locks/a"); });
  c.tree.erase("/locks/a/" + waits.name);
  c.told();
  c.tree.close(three);
  c.told();
  c.look_now();
  REQUIRE(c.log.next(first.token, 0));
  CHECK(c.log.next(first.token, 0)->what.token == handed);
  CHECK_FALSE(c.log.next(handed, 1000));
  c.run([&](auto& t) { return look(t, c.rules, "/locks/a"); });
  c.look_now();
  const auto next = c.log.next(handed, 0);
  REQUIRE(next);
  CHECK(next->what.node == late.name);
  CHECK(next->what.token == c.now());
}

TEST_CASE("a ghost leads nobody, and the next term is told when it is gone", "[election]") {
  for (const bool known : {true, false}) {
    campaign c;
    c.rules.lock_delay = troupe::milliseconds{1000};
    const auto one = c.tree.open(), two = c.tree.open();
    const auto first = c.campaigns(one);
    const auto waits = c.campaigns(two);
    if (known) c.look_now();
    const auto heir = c.tree.expire(one, dialect_guard{c.rules});
    c.told();
    c.look_now();
    CHECK_FALSE(c.log.next(first.token, 0));
    c.tree.expire(heir, dialect_guard{c.rules});
    c.told();
    c.look_now();
    const auto next = c.log.next(first.token, 0);
    REQUIRE(next);
    CHECK(next->what.node == waits.name);
    CHECK(next->overrun == !known);
    CHECK_FALSE(c.log.next(next->what.token, 0));
  }
}

TEST_CASE("a candidate that gave up before it was elected has had no term", "[election]") {
  campaign c;
  const auto one = c.tree.open(), two = c.tree.open();
  const auto first = c.campaigns(one, 1);
  c.look_now();
  c.campaigns(two, 1);
  c.resigns(one, first);
  c.tree.close(two);
  c.told();
  const auto last = c.campaigns(one, 1);
  REQUIRE(last.held);
  c.look_now();
  REQUIRE(c.log.next(first.token, 0));
  CHECK(c.log.next(first.token, 0)->what.token == last.token);
}

TEST_CASE("a client of another make that led among priorities has had a term", "[election]") {
  campaign c;
  const auto one = c.tree.open();
  const auto first = c.campaigns(one, 1);
  c.look_now();
  const auto other = c.tree.put_sequential(
      "/locks/a/_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11-latch-", c.tree.open());
  c.told();
  c.resigns(one, first);
  c.tree.erase(other);
  c.told();
  c.look_now();
  REQUIRE(c.log.next(first.token, 0));
  CHECK(below("/locks/a", c.log.next(first.token, 0)->what.node) == other);
}

TEST_CASE("nodes of another dialect are a refusal", "[election]") {
  campaign c;
  c.campaigns(c.tree.open());
  c.tree.put("/locks/a/somebody");
  CHECK(kind_of(look_at_election(c.tree, c.rules, "/locks/a", true)) == refusal_kind::foreign_node);
}

/// Who leads by what the tree says after each transaction.
struct truth {
  void learn(campaign& c) {
    const auto seen = look_at_election(c.tree, c.rules, "/locks/a", false);
    if (!seen.value().leader || (!terms.empty() && terms.back() >= seen.value().leader->token))
      return;
    terms.push_back(seen.value().leader->token);
  }
  std::vector<troupe::zxid> terms;
};

/// @param most priority of a candidate
void random_step(campaign& c, troupe::prng& random, const std::vector<troupe::session_id>& parties,
                 std::uint64_t most) {
  const auto priority = [&] { return static_cast<std::int32_t>(random.below(most + 1)); };
  const auto who = parties[random.below(parties.size())];
  const auto leader = look_at_election(c.tree, c.rules, "/locks/a", false).value().leader;
  const auto names = c.tree.children("/locks/a");
  candidates all;
  switch (random.below(6)) {
  case 0:
  case 1:
    c.campaigns(who, priority());
    break;
  case 2:
    if (leader)
      c.resigns(leader->session, {"/locks/a", leader->node, leader->token, true, false, false, {}});
    break;
  case 3:
    if (leader)
      c.run([&](auto& t) {
        return transfer(
            t, c.rules,
            {{"/locks/a", leader->session, leader->token}, {who, ""}, ++c.requests, ""});
      });
    break;
  case 4:
    for (const auto& name : names)
      all[name].priority = priority();
    c.run([&](auto& t) { return look(t, c.rules, "/locks/a", all); });
    break;
  default:
    if (names.empty()) break;
    c.tree.erase("/locks/a/" + names[random.below(names.size())]);
    c.told();
  }
}

/// Gives the number of terms.
std::size_t observe_random_elections(std::uint64_t highest_priority) {
  std::size_t all = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    troupe::prng random{seed};
    campaign c;
    std::vector<troupe::session_id> parties;
    for (int i = 0; i < 5; ++i)
      parties.push_back(c.tree.open());
    const auto before = random.below(20);
    for (std::uint64_t i = 0; i < before; ++i)
      random_step(c, random, parties, highest_priority);
    truth told_by_tree;
    std::vector<troupe::zxid> heard;
    c.look_now();
    told_by_tree.learn(c);
    const auto hear = [&] {
      while (const auto news = c.log.next(heard.empty() ? troupe::zxid{1} : heard.back(), 1000)) {
        CHECK((heard.empty() || !news->overrun));
        heard.push_back(news->what.token);
      }
    };
    for (int i = 0; i < 100; ++i) {
      random_step(c, random, parties, highest_priority);
      told_by_tree.learn(c);
      if (random.chance(1, 4) && c.log.wants_look()) c.look_now();
      if (random.chance(1, 4)) hear();
    }
    c.look_now();
    hear();
    REQUIRE(heard == told_by_tree.terms);
    all += heard.size();
  }
  return all;
}

TEST_CASE("an observer hears of every term, once and in order, whenever it looks", "[election]") {
  CHECK(observe_random_elections(0) > 3000);
}

TEST_CASE("so it does where the best candidate is elected", "[election]") {
  CHECK(observe_random_elections(3) > 1000);
}

TEST_CASE("of terms that are over only so much content is kept", "[election]") {
  election log{dialect::curator};
  const std::string value(100'000, 'v');
  for (std::uint64_t token = 1; token <= 5; ++token) {
    election_look seen;
    seen.leader = term{{token}, "node", {1}, value, 0};
    log.looked(seen, {token});
  }
  CHECK(log.next({1}, 0)->what.data.size() == 0);
  CHECK(log.next({1}, 0)->what.version == -1);
  CHECK(log.next({2}, 0)->what.data.size() == value.size());
}

}  // namespace
