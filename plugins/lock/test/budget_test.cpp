/// Whatever was got or asked for can be given back, though a decision has a budget.

#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <vector>

#include "support/desk_driver.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

/// The server has 5,000 claims or permits at most, and 20,000 accesses: this is a fiftieth.
constexpr std::int32_t most = 100;
constexpr std::size_t budget = 400;

struct tight_desk : desk_driver {
  tight_desk() { accesses = budget; }
  party somebody() { return {tree.open(), ""}; }
  call_number ask(const party& who, claim_kind kind) {
    desk.acquire(++calls, acquire_ask{{{"/locks/a", kind}}, who, ++requests, "", true});
    pump();
    return calls;
  }
  /// The call's time is over, and the decision that was to end it fails.
  void fail_to_end(call_number call) {
    desk.time_out(call);
    desk.failed(desk.take_effects().decisions.at(0).ticket, {refusal_kind::failed, "too much"});
  }
  std::size_t claims_of(const party& who) {
    const auto& all = tree.contents().nodes;
    return static_cast<std::size_t>(std::count_if(all.begin(), all.end(), [&](const auto& one) {
      return one.second.stat.ephemeral_owner == who.session;
    }));
  }
};

template <class F>
auto within_budget(troupe::testing::memory_tree& tree, F decide) {
  return tree.run(decide, {budget});
}

TEST_CASE("a wait for very many locks leaves none of them when it ends", "[budget]") {
  tight_desk d;
  const auto one = d.somebody(), two = d.somebody();
  std::vector<std::string> paths;
  for (int i = 0; i < 35; ++i)
    paths.push_back("/locks/" + std::to_string(100 + i));
  d.acquire(one, {paths.back()});
  const auto all = d.acquire(two, paths);
  REQUIRE(d.claims_of(two) == paths.size());
  const auto next = d.acquire(d.somebody(), {paths.front()});
  d.desk.time_out(all);
  while (!d.refused(all))
    REQUIRE(d.round());
  CHECK(d.failures == 1);
  CHECK(d.refused(all)->kind == refusal_kind::timed_out);
  CHECK(d.claims_of(two) == 0);
  d.pump();
  CHECK(d.granted(next));
}

TEST_CASE("a writer that gives up behind very many readers lets the next one in", "[budget]") {
  tight_desk d;
  for (int i = 2; i < most; ++i)
    d.ask(d.somebody(), claim_kind::read);
  const auto writer = d.somebody();
  const auto writes = d.ask(writer, claim_kind::write);
  const auto reads = d.ask(d.somebody(), claim_kind::read);
  d.desk.time_out(writes);
  d.pump();
  REQUIRE(d.refused(writes));
  CHECK(d.refused(writes)->kind == refusal_kind::timed_out);
  CHECK(d.claims_of(writer) == 0);
  CHECK(d.granted(reads));
}

TEST_CASE("nobody is given a lock while its claim is being taken back", "[budget]") {
  tight_desk d;
  const auto one = d.somebody(), two = d.somebody();
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  const auto waits = d.acquire(two, {"/locks/a"});
  d.fail_to_end(waits);
  d.desk.expect("/locks/a");
  const auto done = d.tree.run([&](auto& t) {
    return release(t, d.rules, {"/locks/a", one.session, held.token});
  });
  d.tell();
  d.desk.learned(done.value().after, {d.tree.contents().last_zxid});
  d.pump();
  CHECK(d.refused(waits));
  CHECK(d.claims_of(two) == 0);
}

TEST_CASE("a failed withdrawal keeps a claim that another call was granted meanwhile", "[budget]") {
  tight_desk d;
  const auto one = d.somebody(), two = d.somebody();
  d.acquire(one, {"/locks/a"});
  const auto first = d.acquire(two, {"/locks/a"});
  d.desk.time_out(first);
  const auto ending = d.desk.take_effects().decisions.at(0);
  d.tree.close(one.session);
  d.desk.forget(first);
  const auto other = ++d.calls;
  d.desk.acquire(other, acquire_ask{{{"/locks/a"}}, two, ++d.requests, "", true});
  const auto claims = d.desk.take_effects().decisions.at(0);
  d.desk.failed(ending.ticket, {refusal_kind::failed, "too much"});
  d.pump();
  d.carry_out(claims);
  d.pump();
  CHECK(d.granted(other));
  CHECK(d.claims_of(two) == 1);
}

TEST_CASE("a wait for permits leaves the line though its end has failed", "[budget]") {
  tight_desk d;
  const auto one = d.somebody(), two = d.somebody();
  d.permits(one, 3);
  const auto waits = d.permits(two, 1);
  d.fail_to_end(waits);
  d.pump();
  REQUIRE(d.refused(waits));
  CHECK(d.refused(waits)->kind == refusal_kind::timed_out);
  CHECK(d.claims_of(two) == 0);
}

TEST_CASE("a caller whose claims cannot be taken back is not told that they are", "[budget]") {
  tight_desk d;
  d.acquire(d.somebody(), {"/locks/a"});
  d.permits(d.somebody(), 3);
  const auto waits = {d.acquire(d.somebody(), {"/locks/a"}), d.permits(d.somebody(), 1)};
  d.accesses = 0;
  for (const auto call : waits) {
    d.desk.time_out(call);
    d.pump();
    REQUIRE(d.refused(call));
    CHECK(d.refused(call)->kind == refusal_kind::failed);
  }
}

TEST_CASE("all permits can be given back before the longest line", "[budget]") {
  world w;
  const auto ask = [&](std::int32_t count) {
    const permits_ask wish{"/locks/s", count, most, {w.tree.open(), ""}, ++w.requests, "", true};
    const auto got =
        within_budget(w.tree, [&](auto& t) { return acquire_permits(t, w.rules, wish); });
    return std::pair{wish, got.value().token};
  };
  const auto all = ask(most);
  for (int i = 0; i < most; ++i)
    ask(1);
  SECTION("by a lease that is dropped") {
    const release_ask dropped{"/locks/s", all.first.who.session, all.second, true};
    CHECK(within_budget(w.tree, [&](auto& t) { return release_permits(t, w.rules, dropped); }));
  }
  SECTION("by a call that was cancelled when it got them") {
    CHECK(within_budget(w.tree,
                        [&](auto& t) { return withdraw_permits(t, w.rules, all.first, true); }));
  }
  CHECK(w.tree.children("/locks/s/leases").empty());
}

TEST_CASE("a second release among the most readers is no error", "[budget]") {
  world w;
  const auto one = w.tree.open();
  const auto first = w.take(w.ask(one, "/locks/a", claim_kind::read));
  REQUIRE(w.release(one, first));
  for (int i = 0; i < most; ++i)
    w.take(w.ask(w.tree.open(), "/locks/a", claim_kind::read));
  const release_ask again{"/locks/a", one, first.token};
  CHECK_FALSE(within_budget(w.tree, [&](auto& t) { return release(t, w.rules, again); })->now);
}

TEST_CASE("a lock with a record and the longest line can be given back", "[budget]") {
  const auto kind = GENERATE(claim_kind::write, claim_kind::read);
  const bool by_force = GENERATE(false, true);
  world w;
  const auto one = w.tree.open(), heir = w.tree.open(), passed = w.tree.open();
  const auto first = w.take(w.ask(one, "/locks/a", kind));
  w.take(w.ask(passed, "/locks/a", claim_kind::write));
  const transfer_ask hand{{"/locks/a", one, first.token}, {heir, ""}, ++w.requests, ""};
  const auto token = w.tree.run([&](auto& t) { return transfer(t, w.rules, hand); })->given.token;
  w.tree.close(passed);  // before anybody has looked
  for (int i = 1; i < most; ++i)
    w.take(w.ask(w.tree.open(), "/locks/a", kind));
  REQUIRE(floor_of(w.tree, "/locks/a"));
  const auto done = within_budget(w.tree, [&](auto& t) {
    return by_force ? take_away(t, w.rules, "/locks/a", token)
                    : release(t, w.rules, {"/locks/a", heir, token});
  });
  CHECK(done.value().now);
  CHECK_FALSE(floor_of(w.tree, "/locks/a"));
}

}  // namespace
