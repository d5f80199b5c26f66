/// What stays and what goes, and the shares of the limits (docs/operate/growth.md).
#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/expired_names.hpp>
#include <troupe/testing/recipe_contract.hpp>

#include "test/recipes/growth/two_teams.hpp"

namespace troupe::test::growth {
namespace {

using namespace std::chrono_literals;

// In these cases, the team's quota names the object `a` itself.

TEST_CASE_METHOD(two_teams, "only implicit semaphores and parents of keys expire") {
  const std::string take = R"(locks acquire_permits {"path": "/troupe/locks/${name}", "count": 1)";
  run(take + R"(, "permits": 2})", {"a", "a-acl", "a-gone/x", "a-gone/y", "a-relied", "a-resized"});
  run(take + "}", {"a-relied"});
  run(R"(locks resize {"path": "/troupe/locks/${name}", "permits": 3})", {"a-made", "a-resized"});
  set_acl("/troupe/locks/a-acl");
  admin.create("/troupe/locks/a-kazoo", "2");
  first.client().close();
  first.client().open();
  run(take + R"(, "permits": 2})", {"a-held"});
  const std::vector<std::string> parents{"a", "a-acl", "a-data", "a-gone", "a-used"};
  run(R"(config set {"key": "${name}/x/y", "data": "1"})", parents);
  set_acl("/troupe/config/a-acl");
  admin.set("/troupe/config/a-data", "1");
  run(R"(config delete {"key": "${name}/x/y", "purge": true})", parents);
  run(R"(config set {"key": "${name}/x", "data": ""})", {"a-used"});
  site.ensemble().run_for(12s);
  CHECK(children("locks") == "a a-acl a-held a-kazoo a-made a-relied a-resized");
  CHECK(children("config") == "a a-acl a-data a-used");
}

TEST_CASE_METHOD(two_teams, "calls on expired objects still succeed") {
  const std::string take = R"(locks acquire_permits {"path": "/troupe/locks/${name}", "count": 1)";
  run(take + R"(, "permits": 2})", {"a-old"});
  for (const auto* step :
       {R"(queues put {"queue": "${name}", "data": "x"})", R"(queues purge {"queue": "${name}"})",
        R"(groups join {"group": "${name}", "member": "m"})",
        R"(sync enter {"name": "${name}", "parties": 1})",
        R"(services register {"service": "${name}", "address": "h", "port": 1})"})
    run(step, {"a-old"});
  first.client().close();
  site.ensemble().run_for(8s);
  for (const auto* parent : {"locks", "queues", "groups", "sync/double-barriers", "services"})
    REQUIRE(children(parent).empty());
  site.replace_leader();
  first.client().open();

  CHECK(admin.set("/troupe/locks/.expired", "* 100\n") != error_code::ok);
  CHECK(admin.create("/troupe/locks/.expired/x") != error_code::ok);
  CHECK(first.run(take + "}", ".expired").error == error_code::no_auth);
  run(R"(locks list {"path": "/troupe/locks"})", {""});
  CHECK(first.results_of("list").at("locks").empty());
  run(take + "}", {"a-old", "a-old"});
  CHECK(admin.get("/troupe/locks/a-old") == "2");
  CHECK(first.run(take + "}", "a-typo").error != error_code::ok);
  const auto paths = site.all_paths();
  for (const auto* step :
       {R"(queues stats {"queue": "${name}"})", R"(queues peek {"queue": "${name}"})",
        R"(queues purge {"queue": "${name}"})", R"(queues redrive {"queue": "${name}"})",
        R"(groups describe {"group": "${name}"})"}) {
    run(step, {"a-old"});
    CHECK(first.run(step, "a-typo").error == error_code::no_node);
  }
  CHECK(site.all_paths() == paths);
  for (const auto* step :
       {R"(queues delete {"queue": "${name}"})", R"(groups delete {"group": "${name}"})",
        R"(sync delete_double_barrier {"name": "${name}"})",
        R"(services delete {"service": "${name}"})"}) {
    run(step, {"a-old"});
    CHECK(first.run(step, "a-old").error == error_code::no_node);
  }
}

TEST_CASE("the record of expired names is bounded, and never misses or overstates") {
  constexpr int count = expired_names::capacity * 5 / 4;
  const auto number_of = [](int index) { return index % 3 == 0 ? 2 : 5; };
  expired_names written;
  written.add("fixed", 9);
  for (int i = 0; i < count; ++i)
    written.add(std::to_string(i), i < count / 2 ? number_of(i) : 2);
  const auto text = written.encode();
  CHECK(std::cmp_less_equal(std::ranges::count(text, '\n'), expired_names::capacity));
  const expired_names names{text};
  CHECK(names.find("fixed").value().number == 9);
  for (int i = 0; i < count / 2; i += 17)
    CHECK(names.find(std::to_string(i)).value().number == number_of(i));

  for (int i = count; written.find("1").value().is_exact; ++i)
    written.add(std::to_string(i), 5);
  CHECK(written.find("1").value().number == 2);
  CHECK(expired_names::find_in(written.encode(), "1").value().upper_bound == 5);
  CHECK(expired_names::find_in(written.encode(), "fixed").value().upper_bound == 9);
  CHECK(written.find("fixed").value().number == 9);
}

TEST_CASE("expired names of release 0.5.0 stay readable") {
  const std::string frozen = "* 2\nf63dc4c8601ec8c 7\n";
  CHECK(expired_names{frozen}.find("a").value().number == 7);
  CHECK(expired_names{frozen}.find("b").value().number == 2);
  CHECK(expired_names{frozen + "\n*\n* 0\n* 99999999999999999999\nshort 1\n* 1x"}.encode() ==
        frozen);
}

TEST_CASE("expired names of release 0.6.0 stay readable") {
  const std::string frozen = "* 2\n^ 5000000000\n< 4294967300\nf63dc4c8601ec8c 7\n";
  CHECK(expired_names{frozen}.encode() == frozen);
  CHECK(expired_names{frozen}.idle_before() == 4294967300);
  CHECK(expired_names::find_in(frozen, "a").value().upper_bound == 7);
  CHECK(expired_names::find_in(frozen, "b").value().upper_bound == 5000000000);
  CHECK_FALSE(expired_names::find_in("< 4294967300\nf63dc4c8601ec8c 7\n", "b"));
}

TEST_CASE("expired names of release 0.7.0 stay readable") {
  const std::string frozen = "* 2\n< 4294967300\n@ 4294967310:1800000000000\n"
                             "@ 8589934600:1800000600000\nf63dc4c8601ec8c 7\n";
  const expired_names names{frozen};
  CHECK(names.encode() == frozen);
  CHECK(names.readings().at(1) == expired_names::reading{8589934600, 1800000600000});
  CHECK(expired_names::find_in(frozen, "a").value().number == 7);
  CHECK(expired_names::find_in(frozen, "b").value().number == 2);
  CHECK(expired_names{frozen + "@\n@ 9999999999\n@ 9999999999:\n@ :5\n@ 1:1\n@ 9999999999:-1\n"}
            .encode() == frozen);
}

TEST_CASE("a few stored readings date every transaction within two periods") {
  constexpr std::int64_t period = 1000, max_gap = 30;
  testing::simulation world{GENERATE(1U, 2U, 3U)};
  expired_names names;
  std::vector<expired_names::reading> all;
  for (std::int64_t now = 1; now < 10 * period;
       now += 1 + static_cast<std::int64_t>(world.random().below(max_gap))) {
    all.push_back({std::ssize(all) + 1, now});
    names.add_reading(all.back(), period);
    names = expired_names{names.encode()};
    std::int64_t dated = 0;
    for (const auto& kept : names.readings())
      if (now - kept.at_ms >= period) dated = kept.next;
    for (const auto& past : all)
      if (now - past.at_ms >= 2 * (period + max_gap) && past.next > dated) FAIL(past.at_ms);
    REQUIRE(names.readings().back() == all.back());
  }
}

TEST_CASE_METHOD(two_teams, "an expired object keeps its size and continues its numbers") {
  const std::string take = R"(locks acquire_permits {"path": "/troupe/locks/${name}", "count": 1)";
  const auto use_all = [&] {
    run(take + R"(, "permits": 1})", {"a-old"});
    run(R"(groups join {"group": "${name}", "member": "m"})", {"a-old"});
    run(R"(sync enter {"name": "${name}", "parties": 1})", {"a-old"});
  };
  use_all();
  first.client().close();
  site.ensemble().run_for(8s);
  for (const auto* parent : {"locks", "groups", "sync/double-barriers"})
    REQUIRE(children(parent).empty());
  first.client().open();
  CHECK_THAT(first.run(take + R"(, "permits": 10})", "a-old").text,
             Catch::Matchers::Contains("has 1 permit, not 10"));
  run(R"(groups views {"group": "${name}", "after": 2})", {"a-old"});
  use_all();
  CHECK(first.results_of("enter").at("generation") == 2);
  run(R"(groups views {"group": "${name}", "after": 1})", {"a-old"});
  CHECK(first.results_of("views").at("missed") == 1);
  CHECK(first.results_of("views").at("views").at(0).at("number") == 3);
  // A client that deletes the semaphore may then choose another size.
  CHECK(admin.get("/troupe/locks/.expired") == "");
}

TEST_CASE_METHOD(two_teams,
                 "a group whose name may have been forgotten begins above all forgotten views") {
  for (const auto* path : {"/troupe/groups", "/troupe/groups/.sdk"})
    admin.create(path);
  REQUIRE(admin.create("/troupe/groups/.sdk/expired", "* 3\n^ 8\n") == error_code::ok);
  run(R"(groups join {"group": "${name}", "member": "m"})", {"a-new"});
  run(R"(groups views {"group": "${name}", "after": 0})", {"a-new"});
  CHECK(first.results_of("views").at("views").at(0).at("number") == 8);
  CHECK(first.results_of("views").at("missed") == 0);
  run(R"(groups views {"group": "${name}", "after": 2})", {"a-new"});
  CHECK(first.results_of("views").at("missed") == 5);
}

TEST_CASE_METHOD(two_teams, "a queue stays while it has messages, traffic or kazoo clients") {
  const auto pass_message = [&](const std::string& name) {
    run(R"(queues put {"queue": "${name}", "data": "x"})", {name});
    run(R"(queues purge {"queue": "${name}"})", {name});
  };
  admin.create("/troupe/queues");
  admin.create("/troupe/queues/a-made");
  for (const auto* name : {"a", "a-acl", "a-consumer", "a-gone", "a-made", "a-producer"})
    pass_message(name);
  set_acl("/troupe/queues/a-acl/entries");
  admin.create("/troupe/queues/a-consumer/taken/x");
  admin.remove("/troupe/queues/a-consumer/taken/x");
  admin.create("/troupe/queues/a-producer/entries/entry-100-0000000001", "x");
  run(R"(queues take {"queue": "${name}"})", {"a-producer"});
  run(R"(queues ack {"queue": "${name}", "receipt": "${take/messages/0/receipt}"})",
      {"a-producer"});
  run(R"(queues put {"queue": "${name}", "data": "x", "delay_ms": 60000})", {"a-delayed"});
  for (int round = 0; round < 4; ++round) {
    pass_message("a-busy");
    site.ensemble().run_for(1800ms);
    CHECK(admin.get("/troupe/queues/a-busy"));
  }
  CHECK(children("queues") == "a a-acl a-busy a-consumer a-delayed a-made a-producer");
}

TEST_CASE_METHOD(two_teams, "a group stays for its settings, watchers and ZooKeeper clients") {
  run(R"(groups join {"group": "${name}", "member": "m"})",
      {"a-gone", "a-kazoo", "a-set", "a-watched"});
  run(R"(groups configure {"group": "${name}", "partitions": 2})", {"a-set"});
  run(R"(sync enter {"name": "${name}", "parties": 3})", {"a-gone", "a-kazoo"});
  first.client().create("/troupe/groups/a-kazoo/k", "", node_kind::ephemeral);
  first.client().create("/troupe/sync/double-barriers/a-kazoo/k", "", node_kind::ephemeral);
  run(R"(sync enter {"name": "${name}", "parties": 3, "member": "last"})", {"a-kazoo"});
  first.client().close();
  site.ensemble().run_for(100ms);
  run(R"(groups views {"group": "${name}", "after": 2, "wait_ms": 10000})", {"a-watched"});
  CHECK(children("groups") == "a-kazoo a-set a-watched");
  CHECK(children("sync/double-barriers") == "a-kazoo");
}

TEST_CASE_METHOD(two_teams, "one user gets the limit, and the next a part of the reserve") {
  const std::string key = R"(config set {"key": "${team}/${name}", "data": "1"})";
  CHECK(fill(first, key) == 10);
  CHECK(fill(second, key) == 2);
  const std::string rule =
      R"(triggers define {"name": "${name}", "path": "/${team}", "queue": "${team}"})";
  CHECK(fill(first, rule) == 100);
  CHECK(fill(second, rule) == 15);
}

TEST_CASE_METHOD(two_teams, "at the limit, a new service replaces the caller's retired one") {
  const std::string add = R"(services register {"service": "${name}", "address": "h", "port": 1})";
  second.client().open();
  second.run(add, "b-down");
  second.client().close();
  CHECK(fill(first, add) == 19);
  run(R"(services deregister {"service": "${name}", "id": "h:1"})", {"a-1"});
  CHECK(fill(first, add) == 1);
  CHECK(admin.get("/troupe/services/b-down"));
}

TEST_CASE_METHOD(quiet_log, "the reaper deletes all containers, or the oldest up to its limit") {
  const bool is_limited = GENERATE(false, true);
  const std::size_t batches = is_limited ? 1 : 9, batch_size = 500;
  testing::sim_ensemble ensemble{
      1,
      {.members = 1,
       .tree_options =
           is_limited ? "reap_interval: 6s, reap_max_per_minute: 1000" : "reap_interval: 6s"}};
  REQUIRE(ensemble.start());
  auto& client = ensemble.client(1);
  const acl open{{permission_all, {"world", "anyone"}}};
  const auto use_containers = [&](const std::string& prefix, std::size_t count) {
    multi_op all;
    for (std::size_t i = 0; i < count; ++i) {
      const auto path = prefix + std::to_string(i);
      all.items.emplace_back(create_op{path, {}, open, node_kind::container});
      all.items.emplace_back(create_op{path + "/claim", {}, open});
      all.items.emplace_back(delete_op{path + "/claim"});
    }
    REQUIRE(client.write(all)->at(0).error == error_code::ok);
  };
  client.create("/orders");
  use_containers("/zone", 1);
  for (std::size_t batch = 0; batch < batches; ++batch)
    use_containers("/orders/" + std::to_string(batch) + "-", batch_size);
  ensemble.run_for(8s);
  CHECK_FALSE(client.get("/zone0"));
  CHECK(client.children("/orders").size() == (is_limited ? batch_size - 99 : 0));
}

TEST_CASE("the contract finds what a name leaves behind") {
  const auto leftovers = [](const std::string& keep_idle, const std::string& name) {
    return testing::leftover_violations(
        {.plugins = "{ path: \"" TROUPE_PLUGINS "/libtroupe_discovery.so\" }",
         .mount = "/services",
         .component = "type: recipe.discovery, keep_idle: " + keep_idle,
         .samples = {}},
        {{"register", testing::call_effect::adds,
          R"({"address": "h", "port": 1, "service": ")" + name + "\"}"}});
  };
  using lines = std::vector<std::string>;
  CHECK(leftovers("1s", "${unique}") == lines{});
  CHECK(leftovers("0s", "${unique}") ==
        lines{"leftovers: /services/second stays after its object's last use"});
  CHECK(leftovers("1s", "fixed").size() == 1);
}

}  // namespace
}  // namespace troupe::test::growth
