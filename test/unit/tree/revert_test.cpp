// The leader's side of `troupe undo`. test/unit/cli/undo_test.cpp runs whole plans through it.
#include <catch2/catch.hpp>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "actors/tree/core/deciding/revert_tracker.hpp"
#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test::reverts {
namespace {

using action = revert_step::action;
using refusal = revert_op::refusal;

bool is_refused(const write_result& result, error_code error, refusal reason) {
  return result.error == error && result.number == static_cast<std::int64_t>(reason);
}

revert_op tracking(std::string path, root_requirement required = root_requirement::none) {
  return {std::move(path), {}, {}, {"/app/mount"}, required};
}

revert_step creation(std::string path) { return {action::create, create(std::move(path), "old")}; }

/// Alice reverts /app, and Bob is another client.
struct tracked_app : fixture {
  tracked_app() {
    write(create("/app"));
    write(create("/app/kept"));
    REQUIRE(error(tracking("/app")) == error_code::ok);
    since = tree_.committed().applied();
  }
  [[nodiscard]] revert_op batch(std::vector<revert_step> steps) const {
    return {"/app", since, std::move(steps), {}, root_requirement::none};
  }

  zxid since;
};

}  // namespace

TEST_CASE("revert: a batch ignores ACLs, and continues versions and counters", "[undo]") {
  tracked_app server;
  server.write(set_acl_op{"/app", read_acl});
  auto step = creation("/app/gone");
  step.last_version = 7;
  step.last_aversion = 3;
  step.last_sequence = 40;
  REQUIRE(server.write(server.batch({step})).size() == 1);
  CHECK(server.data_of("/app/gone") == "old");
  const auto restored = server.stat_of("/app/gone");
  CHECK(restored.version == 8);
  CHECK(restored.aversion == 4);
  CHECK(restored.num_children == 0);
  CHECK(server.one(sequential("/app/gone/n-")).path == "/app/gone/n-0000000041");
}

TEST_CASE("revert: a failed batch changes nothing, and fences the later ones", "[undo]") {
  tracked_app server;
  auto first = creation("/app/first");
  first.parent_last_sequence = 90;
  const auto what = GENERATE(action::set_data, action::set_acl, action::remove);
  const auto refused = server.one(server.batch({first, {what, create("/app/kept"), 5}}));
  CHECK(refused.error == error_code::bad_version);
  CHECK(refused.path == "/app/kept");
  CHECK(is_refused(server.one(server.batch({first})), error_code::fenced, refusal::not_tracked));
  CHECK_FALSE(server.exists("/app/first"));
  CHECK(server.one(sequential("/app/n-")).path == "/app/n-0000000001");
}

TEST_CASE("revert: another session's change fences a batch, even in flight", "[undo]") {
  tracked_app server;
  const auto change = GENERATE(as<write_op>{}, create("/app/kept/new"), set("/app/kept", "new"),
                               set_acl_op{"/app/kept", read_acl}, delete_op{"/app/kept"});
  const auto in_flight = server.prepare(change, bob);
  REQUIRE(std::holds_alternative<txn>(in_flight));
  const auto outcome = server.prepare(server.batch({creation("/app/gone")}));
  const auto& result = std::get<verdict>(outcome).results.at(0);
  CHECK(is_refused(result, error_code::fenced, refusal::subtree_changed));
  CHECK(result.path.starts_with("/app/kept"));
}

TEST_CASE("revert: changes that a plan ignores or has seen do not fence it", "[undo]") {
  tracked_app server;
  server.write(set("/app/kept", "before the download"), bob);
  server.since = server.tree_.committed().applied();
  for (const auto& change :
       std::vector<write_op>{create("/apple"), create("/app/mount"), ephemeral("/app/e"),
                             set("/app/e", "x"), delete_op{"/app/e"}, ephemeral("/app/f"),
                             multi_op{{check_op{"/app/kept"}}}, close_session_op{}})
    REQUIRE(server.error(change, bob) == error_code::ok);
  CHECK(server.error(server.batch({creation("/app/a")})) == error_code::ok);
  CHECK(server.error(server.batch({creation("/app/b")})) == error_code::ok);
}

TEST_CASE("revert: a batch needs tracking by this leader since its state", "[undo]") {
  tracked_app server;
  auto batch = server.batch({creation("/app/gone")});
  auto session = alice;
  SECTION("another session") { session = bob; }
  SECTION("another subtree") { batch.path = "/"; }
  SECTION("a state before the tracking") { --batch.since.value; }
  SECTION("another leader") { server.tree_.lead(2, {}); }
  CHECK(is_refused(server.one(batch, session), error_code::fenced, refusal::not_tracked));
}

TEST_CASE("revert: steps stay among the persistent znodes of their subtree", "[undo]") {
  fixture server;
  server.write(create("/app"));
  server.write(create("/app/mount"));
  server.tree_.committed().set_mount("/app/mount", {});
  const auto [top, step] = GENERATE(table<std::string, revert_step>(
      {{"/app", creation("/apple")},
       {"/app", creation("/app//x")},
       {"/app", creation("/app/mount/x")},
       {"/app", revert_step{action::create_ancestor, create("/other")}},
       {"/app", revert_step{action::create, ephemeral("/app/e")}},
       {"/app", revert_step{action::create, sequential("/app/s")}},
       {"/", creation("/zookeeper/x")},
       {"/", creation("/troupe")}}));
  CAPTURE(step.node.path);
  REQUIRE(server.error(tracking(top)) == error_code::ok);
  const auto since = server.tree_.committed().applied();
  CHECK(server.error(revert_op{top, since, {step}, {}, root_requirement::none}) ==
        error_code::bad_arguments);
}

TEST_CASE("revert: the leader checks the ACL of the root", "[undo]") {
  using enum root_requirement;
  fixture server;
  const auto is_denied = [&](root_requirement required, const identities& caller) {
    return is_refused(server.one(tracking("/app", required), alice, caller), error_code::no_auth,
                      refusal::not_admin);
  };
  const identity boss{"digest", "boss:hash"};
  CHECK_FALSE(is_denied(all, {}));
  CHECK(is_denied(exclusive_grant, who({boss})));
  server.write(set_acl_op{"/", {{permission_all, boss}}});
  CHECK(is_denied(all, {}));
  CHECK_FALSE(is_denied(exclusive_grant, who({boss})));
}

TEST_CASE("revert: the leader tracks a bounded number of subtrees", "[undo]") {
  fixture server;
  for (std::uint64_t i = 1; i < revert_tracker::max_subtrees; ++i) {
    const session_id session{bob.value + i};
    server.write(create_session_op{milliseconds{4000}}, session);
    REQUIRE(server.error(tracking("/app"), session) == error_code::ok);
  }
  REQUIRE(server.error(tracking("/app"), bob) == error_code::ok);
  CHECK(server.error(tracking("/other"), bob) == error_code::ok);
  CHECK(server.error(tracking("/app")) == error_code::throttled);
  server.write(close_session_op{}, bob);
  CHECK(server.error(tracking("/app")) == error_code::ok);
}

}  // namespace troupe::tree::test::reverts
