/// Tokens grow from holder to holder, also where a lock is given past those who wait.

#include <catch2/catch.hpp>

#include <troupe/base/restore_info.hpp>

#include "core/guard.hpp"
#include "core/token_floor.hpp"
#include "core/znode_creation.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

constexpr const char* stranger = "_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11";

struct floor_world : world {
  using world::world;
  answer_or_refusal<transfer_done> hand(const taken& what, troupe::session_id from,
                                        troupe::session_id to) {
    return tree.run([&](auto& t) {
      return transfer(t, rules, {{what.path, from, what.token}, {to, ""}, ++requests, ""});
    });
  }
  /// Who holds, by decisions as the desk asks for them, until nothing is to be made anew.
  std::vector<holder> turns(const std::string& path = "/locks/a") {
    for (;;) {
      const auto state = tree.run([&](auto& t) { return look(t, rules, path); }).value();
      if (!state.more) return state.holders;
    }
  }
  /// Returns a token above all those that the restore has lost.
  troupe::zxid restore() {
    const troupe::restore_info info{.epoch = 7};
    auto state = tree.contents();
    state.last_zxid = info.token_floor();
    tree.restore(state);
    tree.run([&](auto& t) {
      ensure_path(t, troupe::restores_path, troupe::node_kind::persistent);
      set_content(t, std::string{troupe::restores_path}, troupe::append_restore("", info));
      return true;
    });
    return {info.token_floor()};
  }
  std::string content() { return std::string{tree.node("/locks/a")->data.view()}; }
};

TEST_CASE("the record of a token is written as it always was", "[tokens]") {
  const token_floor floor{{0x500000a1}, 12};
  const std::string frozen = "troupe token floor 0x500000a1 behind 12";
  CHECK(to_text(floor) == frozen);
  CHECK(parse_floor(frozen) == floor);
  for (const char* text :
       {"", "12", "troupe token floor ", "troupe token floor 0x behind 12",
        "troupe token floor 0x5 behind ", "troupe token floor 0x5 behind 12 ",
        "troupe token floor 5 behind 12", "troupe token floor 0x5 behind 99999999999"})
    CHECK_FALSE(parse_floor(text));
}

TEST_CASE("after a restore, only the renewal of a lease keeps its token", "[tokens]") {
  floor_world w{GENERATE(dialect::curator, dialect::kazoo, dialect::native)};
  const auto one = w.tree.open(), two = w.tree.open();
  auto request = w.ask(one, "/locks/a", claim_kind::leader);
  request.locks[0].as.priority = GENERATE(0, 5);
  const auto old = w.take(request);
  w.take(w.ask(two, "/locks/a", claim_kind::leader));
  const auto lost = w.restore();
  request.wait = false;
  CHECK(w.take(request).token == old.token);
  request.request = ++w.requests;
  const auto renewed = w.take(request);
  CHECK((renewed.held && renewed.token > lost));
  CHECK(w.turns().at(0).token == renewed.token);
  CHECK(w.tree.children("/locks/a").size() == 2);
  request.request = ++w.requests;
  CHECK(w.take(request).token == renewed.token);
  REQUIRE(w.release(one, renewed));
  if (request.locks[0].as.priority == 0) CHECK(w.turns().at(0).token > renewed.token);
}

TEST_CASE("after a restore, a waiter gets a token above the lost ones", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open();
  const auto first = w.mutex(one);
  auto request = w.ask(two, "/locks/a", claim_kind::mutex);
  w.take(request);
  const auto lost = w.restore();
  request.request += GENERATE(0U, 1U);
  CHECK_FALSE(w.take(request).held);
  CHECK(w.turns().at(0).token == first.token);
  REQUIRE(w.release(one, first));
  CHECK(w.turns().at(0).token > lost);
}

TEST_CASE("after a restore, a waiter whose turn has come gets a new token", "[tokens]") {
  floor_world w{GENERATE(dialect::curator, dialect::kazoo, dialect::native)};
  const auto one = w.tree.open(), two = w.tree.open();
  const auto first = w.mutex(one);
  const auto request = w.ask(two, "/locks/a", claim_kind::mutex);
  w.take(request);
  w.mutex(w.tree.open());
  const auto lost = w.restore();
  REQUIRE(w.release(one, first));
  const auto second = w.take(request);
  CHECK((second.held && second.token > lost));
  CHECK(w.take(request).token == second.token);
  REQUIRE(w.release(two, second));
  CHECK(w.turns().at(0).token > second.token);
}

TEST_CASE("after a restore, a waiter goes behind a ZooKeeper client", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.mutex(one);
  const auto request = w.ask(two, "/locks/a", claim_kind::mutex);
  w.take(request);
  const auto foreign = w.tree.run([&](auto& t) {
    return make_claim(t, std::string{"/locks/a/"} + stranger + "-lock-", true, three, "");
  });
  const auto lost = w.restore();
  if (GENERATE(false, true)) CHECK_FALSE(w.take(request).held);
  REQUIRE(w.release(one, first));
  CHECK_FALSE(w.take(request).held);
  CHECK(w.turns().at(0).session == three);
  w.tree.run([&](auto& t) { return t.remove(foreign, troupe::any_version); });
  CHECK(w.take(request).token > lost);
}

TEST_CASE("after a restore, a new token does not overtake a ZooKeeper client", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open();
  const auto first = w.mutex(one);
  w.tree.run([&](auto& t) {
    return make_claim(t, std::string{"/locks/a/"} + stranger + "-lock-", true, two, "");
  });
  w.restore();
  CHECK(kind_of(w.acquire(w.ask(one, "/locks/a", claim_kind::mutex))) ==
        refusal_kind::foreign_waits);
  CHECK(w.turns().at(0).token == first.token);
}

TEST_CASE("those who waited when a lock was handed on get newer tokens", "[tokens]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    floor_world w{how};
    const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open(),
               four = w.tree.open();
    const auto first = w.mutex(one);
    const auto second = w.mutex(two);
    w.mutex(three);
    const auto given = w.hand(first, one, four).value().given;
    CHECK(given.token > first.token);
    REQUIRE(w.release(four, given));
    const auto after = w.turns();
    REQUIRE(after.size() == 1);
    CHECK(after[0].name == second.name);
    CHECK(after[0].session == two);
    CHECK(after[0].token > given.token);
    CHECK(w.content().empty());
    CHECK(w.turns()[0].token == after[0].token);  // once is enough
    // The last one, when the session of the one before it ends.
    w.tree.close(two);
    const auto last = w.turns();
    REQUIRE(last.size() == 1);
    CHECK(last[0].session == three);
    CHECK(last[0].token > after[0].token);
    // Whoever comes later is newer by itself.
    const auto late = w.mutex(one);
    w.tree.close(three);
    CHECK(w.turns().at(0).name == late.name);
    CHECK(w.turns().at(0).token > last[0].token);
  }
}

TEST_CASE("who comes while claims are made anew is newer than all of them", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.mutex(one);
  w.mutex(two);
  w.mutex(three);
  const auto given = w.hand(first, one, w.tree.open()).value().given;
  w.mutex(w.tree.open());
  const dialect_guard guard{w.rules};
  const auto plain = [&] {
    const auto path = "/locks/a/" + std::string{stranger} + "-lock-0000000009";
    using write = troupe::mount_guard::write;
    return guard.objection(w.tree,
                           {write::kind::create, path, true, troupe::node_kind::ephemeral, {1}});
  };
  CHECK(plain());  // it would be older than those before it
  auto newest = given.token;
  w.turns();
  CHECK_FALSE(plain());
  for (auto holders = w.turns(); !holders.empty(); holders = w.turns()) {
    REQUIRE(holders.size() == 1);
    if (holders[0].name != given.name) CHECK(holders[0].token > newest);
    newest = holders[0].token;
    w.tree.erase("/locks/a/" + holders[0].name);
  }
}

TEST_CASE("a reader that comes while those before it are made anew waits for them", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.take(w.ask(one, "/locks/a", claim_kind::read));
  const auto writer = w.take(w.ask(two, "/locks/a", claim_kind::write));
  w.take(w.ask(three, "/locks/a", claim_kind::read));
  REQUIRE(w.hand(first, one, w.tree.open()));
  w.tree.erase("/locks/a/" + writer.name);
  const auto late = w.take(w.ask(two, "/locks/a", claim_kind::read));
  CHECK_FALSE(late.held);
  CHECK(late.stale);
  const auto holders = w.turns();
  REQUIRE(holders.size() == 3);
  CHECK(holders[0].token < holders[1].token);
  CHECK(holders[1].token < holders[2].token);
}

TEST_CASE("a lock can be handed on again and again", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.mutex(one);
  w.mutex(two);
  const auto second = w.hand(first, one, three).value().given;
  const auto third = w.hand(second, three, one).value().given;
  CHECK(third.token > second.token);
  REQUIRE(w.release(one, third));
  CHECK(w.turns().at(0).token > third.token);
}

TEST_CASE("a writer that reads has a newer token, and those behind it one that is newer still",
          "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto writes = w.take(w.ask(one, "/locks/a", claim_kind::write));
  w.take(w.ask(two, "/locks/a", claim_kind::read));
  w.take(w.ask(three, "/locks/a", claim_kind::write));
  const auto reads = w.take(w.ask(one, "/locks/a", claim_kind::read));
  REQUIRE(reads.held);
  // Its writer's token is what it was.
  REQUIRE(w.turns().size() == 2);
  CHECK(w.turns()[0].token == writes.token);
  REQUIRE(w.release(one, writes));
  const auto both = w.turns();
  REQUIRE(both.size() == 2);
  CHECK(both[0].token == reads.token);
  CHECK(both[1].session == two);
  CHECK(both[1].token > reads.token);
  w.tree.close(one);
  w.tree.close(two);
  CHECK(w.turns().at(0).session == three);
  CHECK(w.turns().at(0).token > both[1].token);
}

TEST_CASE("a writer whose claim is yet to be made anew cannot read", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.take(w.ask(one, "/locks/a", claim_kind::write));
  w.take(w.ask(two, "/locks/a", claim_kind::write));
  REQUIRE(w.hand(first, one, three));
  w.tree.close(three);
  CHECK_FALSE(w.acquire(w.ask(two, "/locks/a", claim_kind::read)));
  REQUIRE(w.turns().at(0).session == two);
  CHECK(w.take(w.ask(two, "/locks/a", claim_kind::read)).held);
}

TEST_CASE("a retry is not told of an older token", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.mutex(one);
  const auto wish = w.ask(two, "/locks/a", claim_kind::mutex);
  w.take(wish);
  const auto given = w.hand(first, one, three).value().given;
  w.tree.close(three);
  const auto again = w.take(wish);
  CHECK_FALSE(again.held);
  CHECK(again.stale);
  // Who asks again without waiting is told what there is, to give it up.
  auto impatient = wish;
  impatient.wait = false;
  CHECK_FALSE(w.take(impatient).held);
  const auto done = w.tree.run([&](auto& t) {
                            return withdraw(t, w.rules, {wish, {}, false, {}});
                          })
                        .value();
  REQUIRE(done.held);
  CHECK(done.locks.at(0).token > given.token);
  REQUIRE(done.after.size() == 1);
  CHECK(done.after[0].renewed.size() == 1);
}

TEST_CASE("nothing is given past a client of another make, whose token cannot be made anew",
          "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto held = w.mutex(one);
  const auto foreign = w.tree.put_sequential("/locks/a/" + std::string{stranger} + "-lock-", three);
  CHECK(kind_of(w.hand(held, one, two)) == refusal_kind::foreign_waits);
  w.tree.erase(foreign);
  CHECK(w.hand(held, one, two));

  const auto writes = w.take(w.ask(one, "/locks/b", claim_kind::write));
  w.tree.put_sequential("/locks/b/" + std::string{stranger} + "-__READ__", three);
  CHECK(kind_of(w.acquire(w.ask(one, "/locks/b", claim_kind::read))) ==
        refusal_kind::foreign_waits);
  CHECK(w.holders("/locks/b").at(0).token == writes.token);
}

TEST_CASE("a lock that is handed to the only one who waits has no record", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto first = w.mutex(one);
  w.mutex(two);
  SECTION("at once") { REQUIRE(w.hand(first, one, two)); }
  SECTION("after it was passed") {
    REQUIRE(w.hand(w.hand(first, one, three).value().given, three, two));
  }
  CHECK(w.content().empty());
}

TEST_CASE("the record goes when those who were passed have gone", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open();
  const auto first = w.mutex(one);
  w.mutex(two);
  REQUIRE(w.hand(first, one, w.tree.open()));
  w.tree.close(two);
  CHECK(w.turns().size() == 1);
  CHECK(w.content().empty());
}

TEST_CASE("the record is made only where somebody waits, and over nobody's content", "[tokens]") {
  floor_world w;
  const auto one = w.tree.open(), two = w.tree.open(), three = w.tree.open();
  const auto held = w.hand(w.mutex(one), one, two).value().given;
  CHECK(w.content().empty());
  w.mutex(three);
  w.tree.run([](auto& t) {
    return t.set_data("/locks/a", troupe::blob{std::string_view{"mine"}}, troupe::any_version);
  });
  CHECK(kind_of(w.hand(held, two, one)) == refusal_kind::bad_request);
  CHECK(w.content() == "mine");
  w.tree.run([](auto& t) {
    return t.set_data("/locks/a", troupe::blob{std::string_view{}}, troupe::any_version);
  });
  REQUIRE(w.hand(held, two, one));
  CHECK(parse_floor(w.content()));
  // Plain clients do not write over it.
  const dialect_guard guard{w.rules};
  using write = troupe::mount_guard::write;
  const auto ask = [&](const char* path) {
    return guard.objection(w.tree,
                           {write::kind::set_data, path, false, troupe::node_kind::container, {1}});
  };
  CHECK(ask("/locks/a"));
  CHECK_FALSE(ask("/locks/b"));
}

}  // namespace
