/// With the default options, idle objects and consumed messages go only when room is short.
#include <catch2/catch.hpp>

#include <chrono>

#include "test/recipes/growth/two_teams.hpp"

namespace troupe::test::growth {
namespace {

using namespace std::chrono_literals;
using options_by_component = std::map<std::string, std::string>;

constexpr std::string_view every_kind = "locks queues services config groups sync", no_kind;

options_by_component without_keep_idle(options_by_component options) {
  for (const auto* component : {"queues", "topics", "services", "config", "groups", "sync"})
    options.emplace(component, "");
  options.emplace("locks", "inherit_acl=true");
  options.emplace("tree", "enforce_quota=true max_bytes=64MiB reap_interval=1s");
  return options;
}

struct default_site : two_teams {
  explicit default_site(options_by_component options = {}, std::size_t quota_bytes = 1'000'000)
      : two_teams(without_keep_idle(std::move(options)), quota_bytes) {
    // Without this znode, the first services get no record of their origin, and go last.
    for (const auto* path : {"/troupe/services", "/troupe/services/.sdk"})
      admin.create(path);
  }

  void use_queue(const std::string& name) {
    run(R"(queues put {"queue": "${name}", "data": "x"})", {name});
    run(R"(queues purge {"queue": "${name}"})", {name});
  }

  void use_service(const std::string& name) {
    run(R"(services register {"service": "${name}", "address": "h", "port": 1})", {name});
    run(R"(services deregister {"service": "${name}", "id": "h:1"})", {name});
  }

  void use_key(const std::string& name) {
    run(R"(config set {"key": "${name}/key", "data": "1"})", {name});
    run(R"(config delete {"key": "${name}/key", "purge": true})", {name});
  }

  void use_every_kind(const std::string& name) {
    use_queue(name);
    use_service(name);
    use_key(name + "/x");
    run(R"(locks acquire_permits {"path": "/troupe/locks/${name}/x", "count": 1, "permits": 1})",
        {name});
    run(R"(groups join {"group": "${name}", "member": "m"})", {name});
    run(R"(sync enter {"name": "${name}", "parties": 1})", {name});
    first.client().close();
    first.client().open();
  }

  /// The pause causes an election. Its winner tells an object's age from younger objects of the
  /// mount, so the second team leaves one of each kind.
  void let_a_day_pass() {
    first.client().close();
    site.ensemble().run_for(2s);
    second.client().open();
    const auto name = second.new_name();
    for (const auto* step :
         {R"(locks acquire_permits {"path": "/troupe/locks/${name}", "count": 1, "permits": 1})",
          R"(queues put {"queue": "${name}", "data": "x"})", R"(queues purge {"queue": "${name}"})",
          R"(services register {"service": "${name}", "address": "h", "port": 1})",
          R"(services deregister {"service": "${name}", "id": "h:1"})",
          R"(groups join {"group": "${name}", "member": "m"})",
          R"(sync enter {"name": "${name}", "parties": 1})"})
      REQUIRE(second.run(step, name).error == error_code::ok);
    second.client().close();
    site.ensemble().run_for(2s);
    site.skip(25h);
    site.heal();
    site.ensemble().run_for(8s);
    first.client().open();
  }

  void publish_and_consume(int messages) {
    for (int i = 0; i < messages; ++i) {
      run(R"(topics publish {"topic": "a-log", "data": "${filler}"})", {""});
      run(R"(topics seek {"topic": "a-log", "group": "g", "to": "latest"})", {""});
    }
  }

  int kept_messages() {
    run(R"(topics stats {"topic": "a-log"})", {""});
    return first.results_of("stats").at("messages").get<int>();
  }

  error_code write_kib(const std::string& path, std::size_t kib) {
    return first.client().create(path, std::string(kib << 10U, 'x'));
  }

  /// Returns the mounts that have an object of this name.
  std::string objects_named(const std::string& name) {
    std::string found;
    for (const std::string parent :
         {"locks", "queues", "services", "config", "groups", "sync/double-barriers"})
      if (admin.get("/troupe/" + parent + "/" + name))
        found += (found.empty() ? "" : " ") + parent.substr(0, parent.find('/'));
    return found;
  }

  bool has_finding(const std::string& name) { return site.read_status().findings.contains(name); }
};

TEST_CASE("room: idle objects stay until their quota is half full and then go oldest first") {
  default_site at{{}, 100 << 10};
  for (const auto* name : {"a-3", "a-2", "a-1"}) {
    at.use_every_kind(name);
    at.site.ensemble().run_for(2s);  // The reaper makes the last change of the semaphore.
  }
  at.let_a_day_pass();
  at.use_every_kind("a-new");
  CHECK(at.objects_named("a-3") == every_kind);
  CHECK_FALSE(at.has_finding("tree quota_idle_data_removed"));
  REQUIRE(at.write_kib("/a/large", 25) == error_code::ok);
  for (int step = 0; at.objects_named("a-3") != no_kind; ++step) {
    REQUIRE(step < 13);
    REQUIRE(at.write_kib("/a/" + std::to_string(step), 2) == error_code::ok);
    at.site.ensemble().run_for(1100ms);
  }
  CHECK(at.objects_named("a-1") == every_kind);
  CHECK(at.has_finding("tree quota_idle_data_removed"));
  at.use_queue("a-1");
  REQUIRE(at.write_kib("/a/more", 30) == error_code::ok);
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-1") == "queues");
  CHECK(at.objects_named("a-new") == every_kind);
  CHECK(at.objects_named("b-1") == "locks queues services groups sync");
}

TEST_CASE("room: no limit refuses a write because of idle objects") {
  const auto [options, quota_kib] = GENERATE(table<options_by_component, std::size_t>(
      {{options_by_component{}, 100},
       {{{"queues", "max_queues=30"}}, 1000},
       {{{"queues", "max_mount_bytes=64KiB"}}, 1000},
       {{{"tree", "enforce_quota=true max_bytes=1MiB"}}, 10'000}}));
  CAPTURE(options);
  const auto accepted = [&options = options, quota = quota_kib << 10U](int idle_queues) {
    default_site at{options, quota};
    for (int i = 0; i < idle_queues; ++i)
      at.use_queue("a-idle" + std::to_string(i));
    at.let_a_day_pass();
    REQUIRE(at.admin.get("/troupe/queues/a-idle0"));
    const auto count =
        default_site::fill(at.first, R"(queues put {"queue": "${name}", "data": "${filler}"})");
    at.site.ensemble().run_for(2s);
    CHECK(at.children("queues").find("idle") == std::string::npos);
    return count;
  };
  CHECK(accepted(14) == accepted(1));
}

TEST_CASE("room: idle objects go when other znodes fill half of the tree") {
  default_site at{{{"tree", "max_bytes=1MiB reap_interval=1s"}}};
  at.use_every_kind("a-old");
  at.let_a_day_pass();
  at.admin.create("/first", std::string(400 << 10, 'x'));
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-old") == every_kind);
  at.admin.create("/second", std::string(200 << 10, 'x'));
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-old") == no_kind);
}

TEST_CASE("room: ever new names level off and what ZooKeeper clients have created goes last") {
  default_site at{{{"queues", "max_queues=16"},
                   {"services", "max_services=16"},
                   {"groups", "max_groups=16"},
                   {"sync", "max_objects=16"}},
                  64 << 10};
  at.use_every_kind("a-first");
  REQUIRE(at.first.client().create("/troupe/services/a-kazoo") == error_code::ok);
  REQUIRE(at.first.client().create("/troupe/config/a-kazoo") == error_code::ok);
  at.use_service("a-kazoo");
  at.use_key("a-kazoo");
  std::vector<std::size_t> znodes;
  for (int day = 0; day < 6; ++day) {
    for (int i = 0; i < 4; ++i)
      at.use_every_kind(at.first.new_name());
    at.let_a_day_pass();
    CHECK(at.objects_named("a-kazoo") == "services config");
    znodes.push_back(at.site.all_paths().size());
  }
  CHECK(znodes[5] < znodes[3] + 15);
  CHECK(at.objects_named("a-1") == no_kind);
  REQUIRE(at.write_kib("/a/large", 60) == error_code::ok);
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-kazoo") == no_kind);
}

TEST_CASE("room: a new leader knows which objects were idle") {
  default_site at{{}, 100 << 10};
  at.use_queue("a-old");
  at.let_a_day_pass();
  REQUIRE(at.second.run(R"(queues delete {"queue": "b-1"})").error == error_code::ok);
  at.site.replace_leader();
  REQUIRE(at.write_kib("/a/large", 60) == error_code::ok);
  at.site.ensemble().run_for(8s);
  CHECK(at.children("queues").empty());
}

TEST_CASE("room: an abandoned service stays and its finding ends after a day") {
  default_site at;
  for (int outage = 0; outage < 2; ++outage) {
    at.run(R"(services register {"service": "${name}", "address": "h", "port": 1})", {"a-web"});
    at.first.client().close();
    at.site.replace_leader();
    CHECK(at.has_finding("services discovery_service_down"));
    at.let_a_day_pass();
    at.site.ensemble().run_for(5s);
    CHECK_FALSE(at.has_finding("services discovery_service_down"));
    CHECK(at.admin.get("/troupe/services/a-web"));
  }
}

TEST_CASE("room: history displaces idle objects only before it would be evicted") {
  default_site at{{{"tasks", "inherit_acl=true"}}, 128 << 10};
  at.use_every_kind("a-old");
  at.let_a_day_pass();
  at.run(R"(tasks define_job {"job": {"name": "a-job", "tasks": [{"name": "t"}]}})", {""});
  at.run(R"(tasks register {"worker": "a-worker", "slots": 1})", {""});
  const auto finish_run = [&] {
    at.run(R"(tasks start_run {"job": "a-job", "key": "${name}"})", {at.first.new_name()});
    at.site.ensemble().run_for(1100ms);
    at.run(R"(tasks poll {"worker": "a-worker"})", {""});
    const auto task = at.first.results_of("poll").at("assignments").at(0);
    const auto attempt = R"([{"name": )" + task.at("name").dump() + R"(, "attempt": 1, "fence": )" +
                         task.at("fence").dump();
    at.run(R"(tasks append_logs {"worker": "a-worker", "chunks": )" + attempt +
               R"(, "data": "${filler}"}]})",
           {""});
    at.run(R"(tasks report {"worker": "a-worker", "reports": )" + attempt +
               R"(, "state": "succeeded"}]})",
           {""});
  };
  for (int run = 0; run < 15; ++run)
    finish_run();
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-old") == every_kind);
  for (int run = 0; run < 10; ++run)
    finish_run();
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-old") == no_kind);
}

TEST_CASE("room: consumed messages stay until their quota is half full") {
  default_site at{{}, 256 << 10};
  at.publish_and_consume(25);
  at.site.ensemble().run_for(12s);
  CHECK(at.kept_messages() == 25);
  at.publish_and_consume(100);
  at.site.ensemble().run_for(6s);
  CHECK(at.kept_messages() == 29);
  CHECK(at.has_finding("tree quota_idle_data_removed"));
  // The topic keeps a quarter of the quota in any case, and the rest refuses no write.
  CHECK(at.write_kib("/a/large", 190) == error_code::quota_exceeded);
  CHECK(at.write_kib("/a/large", 180) == error_code::ok);
  at.site.ensemble().run_for(2s);
  CHECK(at.kept_messages() == 16);
}

}  // namespace
}  // namespace troupe::test::growth
