/// Single turns of the desk, with a leader that decides and tells at once.

#include <catch2/catch.hpp>

#include <string>
#include <utility>
#include <vector>

#include "core/guard.hpp"
#include "support/desk_driver.hpp"

using namespace locks;
using namespace locks::test;

namespace {

TEST_CASE("one release lets in as many as there is room for", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""}, three{d.tree.open(), ""};
  const auto large = d.permits(one, 3);
  REQUIRE(d.permitted(large));
  const auto small = std::pair{d.permits(two, 1), d.permits(three, 1)};
  CHECK_FALSE(d.permitted(small.first));
  d.tree.run([&](auto& t) {
    return release_permits(t, d.rules, {"/locks/s", one.session, d.permitted(large)->token});
  });
  d.tell();
  d.pump();
  CHECK(d.permitted(small.first));
  CHECK(d.permitted(small.second));
  CHECK(d.desk.waiting() == 0);
}

TEST_CASE("who waits for each other is told so, the youngest only", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto a = d.acquire(one, {"/locks/a"});
  REQUIRE(d.acquire(two, {"/locks/b"}) != 0);
  const auto older = d.acquire(one, {"/locks/b"});
  const auto younger = d.acquire(two, {"/locks/a"});
  REQUIRE(d.refused(younger));
  CHECK(d.refused(younger)->kind == refusal_kind::deadlock);
  CHECK(d.refused(younger)->why.find("/locks/b") != std::string::npos);
  CHECK_FALSE(d.refused(older));
  CHECK(d.granted(a));
  CHECK(d.tree.children("/locks/a").size() == 1);
  CHECK(d.desk.waiting() == 1);
}

TEST_CASE("a ring through a client of another make is noticed when somebody looks", "[desk]") {
  desk_driver d;
  const std::string lock = "/_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11-lock-";
  const party one{d.tree.open(), ""};
  const auto other = d.tree.open();
  REQUIRE(d.granted(d.acquire(one, {"/locks/a"})));
  d.tree.put("/locks/b");
  d.tree.put_sequential("/locks/b" + lock, other);
  const auto waits = d.acquire(one, {"/locks/b"});
  const auto look = [&] {
    REQUIRE(d.desk.needs_plain_waits());
    d.desk.plain_waits(find_plain_waits(d.tree, d.rules));
    d.pump();
  };
  look();
  CHECK_FALSE(d.refused(waits));
  const auto node = d.tree.put_sequential("/locks/a" + lock, other);
  look();
  REQUIRE(d.refused(waits));
  CHECK(d.refused(waits)->kind == refusal_kind::deadlock);
  CHECK(d.refused(waits)->why.find(node.substr(node.rfind('/') + 1)) != std::string::npos);
  CHECK_FALSE(d.desk.needs_plain_waits());
}

TEST_CASE("nobody looks for what a ghost waits for", "[desk]") {
  desk_driver d;
  d.rules.lock_delay = troupe::milliseconds{1000};
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  REQUIRE(d.granted(d.acquire(one, {"/locks/a"})));
  REQUIRE(d.tree.expire(one.session, dialect_guard{d.rules}));
  const auto waits = d.acquire(two, {"/locks/a"});
  CHECK_FALSE(d.answers.contains(waits));
  CHECK_FALSE(d.desk.needs_plain_waits());
}

TEST_CASE("a client of another make that waits no more is part of no ring", "[desk]") {
  desk_driver d;
  const std::string lock = "/_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11-lock-";
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto other = d.tree.open();
  REQUIRE(d.granted(d.acquire(one, {"/locks/a"})));
  d.tree.put("/locks/b");
  d.tree.put_sequential("/locks/b" + lock, other);
  d.acquire(two, {"/locks/b"});
  const auto waited = d.tree.put_sequential("/locks/a" + lock, other);
  d.desk.plain_waits(find_plain_waits(d.tree, d.rules));
  d.tree.erase(waited);  // nobody has looked since
  const auto waits = d.acquire(one, {"/locks/b"});
  CHECK_FALSE(d.answers.contains(waits));
}

TEST_CASE("the look for clients of other makes that wait keeps to its budget", "[desk]") {
  desk_driver d;
  const std::string lock = "/_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11-lock-";
  const auto one = d.tree.open(), other = d.tree.open();
  for (const char* path : {"/locks", "/locks/long", "/locks/short"})
    d.tree.put(path);
  for (int i = 0; i < 50; ++i)
    d.tree.put_sequential("/locks/long" + lock, i == 0 ? one : other);
  for (const auto session : {one, other})
    d.tree.put_sequential("/locks/short" + lock, session);
  CHECK(find_plain_waits(d.tree, d.rules).size() == 2);
  const auto before = d.tree.stats.names_listed;
  const auto found = find_plain_waits(d.tree, d.rules, 100);
  REQUIRE(found.size() == 1);
  CHECK(found[0].path == "/locks/short");
  CHECK(d.tree.stats.names_listed - before < 100);
}

TEST_CASE("a ring through permits is noticed when nobody else could make room", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""}, three{d.tree.open(), ""};
  const auto first = d.permits(one, 1), others = d.permits(three, 2);
  REQUIRE((d.permitted(first) && d.permitted(others)));
  const auto lock = d.acquire(two, {"/locks/a"});
  const auto older = d.permits(two, 2);
  const auto younger = d.acquire(one, {"/locks/a"});
  CHECK_FALSE(d.answers.contains(younger));  // the third one may give back two
  const auto last = d.acquire(three, {"/locks/a"});
  REQUIRE(d.refused(last));
  CHECK(d.refused(last)->kind == refusal_kind::deadlock);
  CHECK(d.refused(last)->why.find("2 permits (/locks/s)") != std::string::npos);
  CHECK_FALSE(d.answers.contains(older));
  CHECK_FALSE(d.answers.contains(younger));
  CHECK(d.granted(lock));
  d.tree.run([&](auto& t) {
    return release_permits(t, d.rules, {"/locks/s", three.session, d.permitted(others)->token});
  });
  d.tell();
  d.pump();
  CHECK(d.permitted(older));
}

TEST_CASE("a call for permits that closes a ring leaves the line", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto first = d.permits(one, 2);
  d.acquire(two, {"/locks/a"});
  const auto older = d.acquire(one, {"/locks/a"});
  const auto younger = d.permits(two, 2);
  REQUIRE(d.refused(younger));
  CHECK(d.refused(younger)->kind == refusal_kind::deadlock);
  CHECK(d.tree.children("/locks/s/locks").empty());
  CHECK_FALSE(d.answers.contains(older));
  CHECK(d.permitted(first));
  CHECK(d.desk.waiting() == 1);
}

TEST_CASE("who stays in the line because a ring has opened by itself gets its permits", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""}, three{d.tree.open(), ""};
  const auto all = d.permits(one, 3);
  d.acquire(two, {"/locks/a"});
  d.acquire(one, {"/locks/a"});
  const auto closes = ++d.calls, behind = ++d.calls;
  d.desk.acquire(closes, permits_ask{"/locks/s", 1, 3, two, ++d.requests, "", true});
  d.desk.acquire(behind, permits_ask{"/locks/s", 1, 3, three, ++d.requests, "", true});
  d.round();  // the ring is found, and its youngest is to be withdrawn
  d.tree.run([&](auto& t) {
    return release_permits(t, d.rules, {"/locks/s", one.session, d.permitted(all)->token});
  });
  d.tell();  // so this makes the desk look for the one behind it
  d.pump();
  CHECK(d.permitted(closes));
  CHECK(d.permitted(behind));
}

TEST_CASE("a place in the line behind one who waits for ever is part of the ring", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""}, three{d.tree.open(), ""};
  REQUIRE(d.permits(one, 1) != 0);
  REQUIRE(d.acquire(three, {"/locks/b"}) != 0);
  const auto large = d.permits(two, 3), behind = d.permits(three, 1);
  CHECK_FALSE(d.answers.contains(behind));
  const auto last = d.acquire(one, {"/locks/b"});
  REQUIRE(d.refused(last));
  CHECK(d.refused(last)->kind == refusal_kind::deadlock);
  CHECK_FALSE(d.answers.contains(large));
  CHECK_FALSE(d.answers.contains(behind));
}

TEST_CASE("permits of one party's several calls are no ring", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto first = d.permits(one, 2), second = d.permits(two, 1);
  REQUIRE((d.permitted(first) && d.permitted(second)));
  const auto more = d.permits(one, 1), also = d.permits(two, 1);
  CHECK_FALSE(d.answers.contains(more));
  CHECK_FALSE(d.answers.contains(also));
}

TEST_CASE("a lock that is handed to one who waits is given by that wait", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""}, three{d.tree.open(), ""};
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  const auto second = d.acquire(two, {"/locks/a"});
  const auto third = d.acquire(three, {"/locks/a"});
  d.desk.expect("/locks/a");
  const auto outcome = d.tree.run([&](auto& t) {
    return transfer(t, d.rules, {{"/locks/a", one.session, held.token}, three, 99, ""});
  });
  REQUIRE(outcome);
  // The changes come first: the node with which it waited is gone.
  d.tell();
  d.desk.moved(outcome.value().replaced, outcome.value().given);
  d.desk.learned(outcome.value().after, {d.tree.contents().last_zxid});
  d.pump();
  REQUIRE(d.granted(third));
  CHECK(d.granted(third)->front().token == outcome.value().given.token);
  CHECK_FALSE(d.answers.contains(second));
}

TEST_CASE("a wait whose node is taken away ends", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  d.acquire(one, {"/locks/b"});
  const auto both = d.acquire(two, {"/locks/a", "/locks/b"});
  d.tree.erase("/locks/a/" + d.tree.children("/locks/a").front());
  d.tell();
  d.pump();
  REQUIRE(d.refused(both));
  CHECK(d.refused(both)->kind == refusal_kind::session_lost);
  CHECK(d.tree.children("/locks/b").size() == 1);  // it left nothing behind
}

TEST_CASE("a retry beside its first try waits with the same node, and each is answered", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  const auto first = d.acquire(two, {"/locks/a"});
  --d.requests;
  const auto again = d.acquire(two, {"/locks/a"});
  CHECK(d.tree.children("/locks/a").size() == 2);
  d.desk.cancel(first);
  d.pump();
  CHECK(d.refused(first));
  CHECK(d.tree.children("/locks/a").size() == 2);
  d.tree.erase("/locks/a/" + held.name);
  d.tell();
  d.pump();
  CHECK(d.granted(again));
}

TEST_CASE("a wait with the node of an earlier request takes it away when it ends", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  d.acquire(one, {"/locks/b"});
  const auto first = d.acquire(two, {"/locks/a", "/locks/b"});
  d.desk.forget(first);  // its connection was lost
  const auto again = d.acquire(two, {"/locks/a", "/locks/b"});
  CHECK(d.tree.children("/locks/b").size() == 2);
  d.desk.time_out(again);
  d.pump();
  REQUIRE(d.refused(again));
  CHECK(d.tree.children("/locks/a").empty());
  CHECK(d.tree.children("/locks/b").size() == 1);
}

TEST_CASE("a retry that comes when its time is over leaves nothing in the line", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  d.desk.forget(d.acquire(two, {"/locks/a"}));  // its connection was lost
  --d.requests;
  const auto again = d.acquire(two, {"/locks/a"}, false);
  REQUIRE(d.refused(again));
  CHECK(d.refused(again)->kind == refusal_kind::timed_out);
  CHECK(d.tree.children("/locks/a") == std::vector<std::string>{held.name});

  REQUIRE(d.permitted(d.permits(one, 3)));
  d.desk.forget(d.permits(two, 1));
  d.desk.acquire(++d.calls, permits_ask{"/locks/s", 1, 3, two, d.requests, "", false});
  d.pump();
  CHECK(d.refused(d.calls));
  CHECK(d.tree.children("/locks/s/locks").empty());
  CHECK(d.desk.waiting() == 0);
}

TEST_CASE("who asks again for several locks of which one was taken away keeps none", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto both = *d.granted(d.acquire(one, {"/locks/a", "/locks/b"}));
  d.tree.erase("/locks/a/" + both.front().name);
  d.tell();
  REQUIRE(d.granted(d.acquire(two, {"/locks/a"})));
  d.requests = 0;  // the same call, in the next connection
  CHECK(d.refused(d.acquire(one, {"/locks/a", "/locks/b"}, false)));
  CHECK(d.tree.children("/locks/b").size() == 1);  // That may have been a delayed attempt.
  acquire_ask take_back{{{"/locks/a"}, {"/locks/b"}}, one, 1, "", true};
  take_back.takes_back = true;
  d.desk.acquire(++d.calls, std::move(take_back));
  d.pump();
  CHECK(d.tree.children("/locks/a").size() == 1);
  CHECK(d.tree.children("/locks/b").empty());
}

TEST_CASE("the end of one wait leaves what another one of the party waits with", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto held = d.granted(d.acquire(one, {"/locks/b"}))->front();
  const auto first = d.acquire(two, {"/locks/b"});
  const auto both = d.acquire(two, {"/locks/a", "/locks/b"});
  d.desk.time_out(both);
  d.pump();
  REQUIRE(d.refused(both));
  CHECK(d.tree.children("/locks/a").empty());
  d.tree.erase("/locks/b/" + held.name);
  d.tell();
  d.pump();
  CHECK(d.granted(first));
}

TEST_CASE("a call that comes while another one of its party ends keeps their place", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  const auto first = d.acquire(two, {"/locks/a"});
  const auto second = ++d.calls;
  const wanted_lock lock{"/locks/a", claim_kind::mutex};
  d.desk.acquire(second, acquire_ask{{lock}, two, ++d.requests, "", true});
  d.desk.time_out(first);
  d.pump();
  REQUIRE(d.refused(first));
  CHECK(d.refused(first)->kind == refusal_kind::timed_out);
  CHECK_FALSE(d.answers.contains(second));
  d.tree.erase("/locks/a/" + held.name);
  d.tell();
  d.pump();
  CHECK(d.granted(second));
}

TEST_CASE("a claim that is made anew is nobody's loss", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""}, three{d.tree.open(), ""},
      four{d.tree.open(), ""};
  const auto b = d.granted(d.acquire(four, {"/locks/b"}))->front();
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  const auto both = d.acquire(two, {"/locks/a", "/locks/b"});
  const auto given = d.tree.run([&](auto& t) {
    return transfer(t, d.rules, {{"/locks/a", one.session, held.token}, three, 99, ""});
  });
  d.tell();
  d.pump();
  d.tree.close(three.session);  // its turn for the first lock
  d.tell();
  d.pump();
  CHECK_FALSE(d.answers.contains(both));
  d.tree.erase("/locks/b/" + b.name);
  d.tell();
  d.pump();
  REQUIRE(d.granted(both));
  const auto& first = d.granted(both)->front();
  CHECK(first.token > given.value().given.token);
  CHECK(first.token == d.tree.node("/locks/a/" + first.name)->stat.czxid);
}

TEST_CASE("what cannot be looked at is looked at again later, not at once", "[desk]") {
  desk_driver d;
  const party one{d.tree.open(), ""}, two{d.tree.open(), ""};
  const auto held = d.granted(d.acquire(one, {"/locks/a"}))->front();
  const auto waits = d.acquire(two, {"/locks/a"});
  d.tree.put("/locks/a/somebody");
  d.tree.erase("/locks/a/" + held.name);
  d.tell();
  auto effects = d.desk.take_effects();
  std::vector<troupe::milliseconds> pauses;
  for (int i = 0; i < 20; ++i) {
    REQUIRE(effects.decisions.size() == 1);
    auto outcome = decide(d.tree, d.rules, effects.decisions[0].ask);
    d.desk.decided(effects.decisions[0].ticket, std::move(outcome), {d.tree.contents().last_zxid});
    effects = d.desk.take_effects();
    REQUIRE(effects.decisions.empty());
    REQUIRE(effects.pauses.size() == 1);
    pauses.push_back(effects.pauses[0].length);
    d.desk.wake(effects.pauses[0].path);
    effects = d.desk.take_effects();
  }
  CHECK(pauses[1] == 2 * pauses[0]);
  CHECK(pauses.back() == pauses[pauses.size() - 2]);
  d.tree.erase("/locks/a/somebody");
  d.tell();
  auto outcome = decide(d.tree, d.rules, effects.decisions.at(0).ask);
  d.desk.decided(effects.decisions[0].ticket, std::move(outcome), {d.tree.contents().last_zxid});
  d.pump();
  CHECK(d.granted(waits));
}

}  // namespace
