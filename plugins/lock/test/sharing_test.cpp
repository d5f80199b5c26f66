/// A claim that two calls of one party share, when the leader changes.

#include <catch2/catch.hpp>

#include <cstdint>
#include <string>
#include <vector>

#include "support/desk_driver.hpp"

using namespace locks;
using namespace locks::test;

namespace {

/// The party "one" waits for /locks/a and /locks/b, of which a rival holds the second.
struct sharing_world : desk_driver {
  sharing_world() { REQUIRE(granted(send(rival, 1, {"/locks/b"}))); }

  call_number send(const party& caller, std::uint64_t request,
                   const std::vector<std::string>& paths, bool wait = true) {
    acquire_ask ask{{}, caller, request, "", wait, {}, true};
    for (const auto& path : paths)
      ask.locks.push_back({path});
    desk.acquire(++calls, std::move(ask));
    pump();
    return calls;
  }
  call_number wait_for_both() { return send(one, 2, {"/locks/a", "/locks/b"}); }
  void time_out_at_new_leader() {
    desk = call_tracker{rules};
    const auto retry = wait_for_both();
    desk.time_out(retry);
    pump();
    REQUIRE(refused(retry));
  }
  bool is_free_for_rival() { return granted(send(rival, 9, {"/locks/a"}, false)) != nullptr; }

  const party one{tree.open(), "one"}, rival{tree.open(), "rival"};
};

TEST_CASE("a timeout at a new leader frees the locks that only the waiting call held") {
  sharing_world world;
  world.wait_for_both();
  world.time_out_at_new_leader();
  CHECK(world.is_free_for_rival());
}

TEST_CASE("requests to release a claim do not mark it as shared") {
  sharing_world world;
  world.wait_for_both();
  const auto state =
      world.tree.run([&](auto& tree) { return look(tree, world.rules, "/locks/a", {}); });
  for (int i = 0; i < 2; ++i) {
    REQUIRE(world.tree.run([&](auto& tree) {
      return revoke(tree, world.rules, "/locks/a", state->holders.at(0).token, false, {}).ok();
    }));
  }
  world.time_out_at_new_leader();
  CHECK(world.is_free_for_rival());
}

TEST_CASE("a timeout at a new leader leaves a lock that another call has re-entered") {
  sharing_world world;
  world.wait_for_both();
  REQUIRE(world.granted(world.send(world.one, 3, {"/locks/a"})));
  world.time_out_at_new_leader();
  CHECK_FALSE(world.is_free_for_rival());
}

TEST_CASE("a timeout at a new leader leaves a lock whose place in the queue was shared") {
  sharing_world world;
  const auto token = world.granted(world.send(world.rival, 4, {"/locks/a"}))->front().token;
  world.wait_for_both();
  const auto single = world.send(world.one, 3, {"/locks/a"});
  world.tree.run([&](auto& tree) {
    return release(tree, world.rules, {"/locks/a", world.rival.session, token});
  });
  world.tell();
  world.pump();
  REQUIRE(world.granted(single));
  world.time_out_at_new_leader();
  CHECK_FALSE(world.is_free_for_rival());
}

}  // namespace
