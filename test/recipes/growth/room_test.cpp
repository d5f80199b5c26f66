/// With the default options, idle objects and consumed messages go only when room is short.
#include <catch2/catch.hpp>

#include <algorithm>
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
  options.emplace("locks", "");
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
  void let_a_day_pass() { let_time_pass(25h); }

  void let_time_pass(nanoseconds time) {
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
    site.skip(time);
    site.heal();
    site.ensemble().run_for(8s);
    first.client().open();
  }

  void publish_and_consume(int messages) {
    for (int i = 0; i < messages; ++i) {
      run(R"(topics publish {"topic": "a-log", "data": "${filler}"})", {""});
      run(R"(topics seek {"topic": "a-log", "group": "g", "to": "latest", "create": true})", {""});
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

  /// Idle objects stay while the sessions from before an election may still return.
  void await_sessions() { site.ensemble().run_for(22s); }

  /// Writes a znode that raises the first team's usage to this share of its quota.
  error_code fill_quota(const std::string& path, std::int64_t percent) {
    const auto row = quota_row();
    const auto bytes = row.at("hard_bytes").get<std::int64_t>() * percent / 100 -
                       row.at("bytes").get<std::int64_t>() - 200;
    REQUIRE(bytes > 0);
    return first.client().create(path, std::string(static_cast<std::size_t>(bytes), 'x'));
  }

  nlohmann::json quota_row() {
    const auto answer = admin.write(access_op{.what = access_op::action::list_quotas}).value();
    const auto rows = nlohmann::json::parse(answer.at(0).path).at("quotas");
    return *std::ranges::find_if(rows, [](const auto& row) { return row.at("name") == "a"; });
  }

  bool has_finding(const std::string& name) { return site.read_status().findings.contains(name); }
};

TEST_CASE(
    "room: idle objects stay until their quota is nine tenths full and then go oldest first") {
  default_site at{{}, 100 << 10};
  for (const auto* name : {"a-3", "a-2", "a-1"}) {
    at.use_every_kind(name);
    at.site.ensemble().run_for(2s);  // The reaper makes the last change of the semaphore.
  }
  at.let_a_day_pass();
  at.use_every_kind("a-new");
  CHECK(at.objects_named("a-3") == every_kind);
  CHECK_FALSE(at.has_finding("tree quota_idle_data_removed"));
  REQUIRE(at.fill_quota("/a/large", 89) == error_code::ok);
  at.await_sessions();
  CHECK(at.objects_named("a-3") == every_kind);
  for (int step = 0; at.objects_named("a-3") != no_kind; ++step) {
    REQUIRE(step < 13);
    REQUIRE(at.write_kib("/a/" + std::to_string(step), 2) == error_code::ok);
    at.site.ensemble().run_for(1100ms);
  }
  CHECK(at.objects_named("a-1") == every_kind);
  CHECK(at.has_finding("tree quota_idle_data_removed"));
  at.use_queue("a-1");
  REQUIRE(at.write_kib("/a/more", 14) == error_code::ok);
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
    at.await_sessions();
    CHECK(at.children("queues").find("idle") == std::string::npos);
    return count;
  };
  CHECK(accepted(14) == accepted(1));
}

TEST_CASE("room: idle objects go when other znodes fill nine tenths of the tree") {
  default_site at{{{"tree", "max_bytes=1MiB reap_interval=1s"}}};
  at.use_every_kind("a-old");
  at.let_a_day_pass();
  at.admin.create("/first", std::string(780 << 10, 'x'));
  at.await_sessions();
  CHECK(at.objects_named("a-old") == every_kind);
  at.admin.create("/second", std::string(160 << 10, 'x'));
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
  for (int day = 0; day < 8; ++day) {
    for (int i = 0; i < 4; ++i)
      at.use_every_kind(at.first.new_name());
    at.let_a_day_pass();
    CHECK(at.objects_named("a-kazoo") == "services config");
    znodes.push_back(at.site.all_paths().size());
  }
  CHECK(znodes[7] < znodes[5] + 15);
  CHECK(at.objects_named("a-1") == no_kind);
  REQUIRE(at.write_kib("/a/large", 60) == error_code::ok);
  at.await_sessions();
  CHECK(at.objects_named("a-kazoo") == no_kind);
}

TEST_CASE("room: a new leader knows which objects were idle") {
  default_site at{{}, 100 << 10};
  at.use_queue("a-old");
  at.let_a_day_pass();
  REQUIRE(at.second.run(R"(queues delete {"queue": "b-1"})").error == error_code::ok);
  at.site.replace_leader();
  REQUIRE(at.fill_quota("/a/large", 95) == error_code::ok);
  at.await_sessions();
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

TEST_CASE("room: the history of jobs displaces no idle object below nine tenths") {
  default_site at{{{"tasks", ""}}, 128 << 10};
  at.use_every_kind("a-old");
  at.let_a_day_pass();
  at.run(R"(tasks define_job {"job": {"name": "a-job", "tasks": [{"name": "t"}]}})", {""});
  at.run(R"(tasks register {"worker": "a-worker", "jobs": ["*"], "slots": 1})", {""});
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
  for (int run = 0; run < 25; ++run)
    finish_run();
  CHECK(at.objects_named("a-old") == every_kind);
}

TEST_CASE("room: consumed messages go at nine tenths and those of the quarter at a full quota") {
  default_site at{{}, 256 << 10};
  at.publish_and_consume(50);
  at.site.ensemble().run_for(12s);
  CHECK(at.kept_messages() == 50);
  at.publish_and_consume(100);
  at.site.ensemble().run_for(6s);
  CHECK(at.kept_messages() == 54);
  CHECK(at.has_finding("tree quota_idle_data_removed"));
  CHECK_FALSE(at.has_finding("tree quota_nearly_full"));
  CHECK(at.write_kib("/a/large", 180) == error_code::ok);
  at.site.ensemble().run_for(2s);
  CHECK(at.kept_messages() == 16);
  CHECK(at.write_kib("/a/more", 80) == error_code::quota_exceeded);
  CHECK(at.write_kib("/a/more", 60) == error_code::ok);
  at.site.ensemble().run_for(2s);
  CHECK(at.kept_messages() == 3);
}

TEST_CASE("room: a topic with a limit of its own keeps its consumed messages") {
  default_site at{{}, 256 << 10};
  at.run(R"(topics configure {"topic": "a-log", "max_messages": 1000, "max_bytes": 1000000})",
         {""});
  at.publish_and_consume(20);
  CHECK(at.write_kib("/a/large", 180) == error_code::quota_exceeded);
  CHECK(at.fill_quota("/a/large", 100) == error_code::ok);
  at.site.ensemble().run_for(12s);
  CHECK(at.kept_messages() == 20);
}

TEST_CASE("room: a full mount accepts a new name ten minutes after its objects became empty") {
  const std::string step = GENERATE(R"(groups join {"group": "${name}", "member": "m"})",
                                    R"(sync enter {"name": "${name}", "parties": 1})");
  default_site at{{{"groups", "max_groups=5"}, {"sync", "max_objects=5"}}};
  REQUIRE(default_site::fill(at.first, step) == 5);
  at.first.client().close();
  at.first.client().open();
  at.site.ensemble().run_for(9min);
  CHECK_THAT(at.first.run(step, "a-early").text, Catch::Contains("too young to be removed"));
  at.site.ensemble().run_for(3min + 10s);
  at.run(step, {"a-new1", "a-new2"});
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-2") == no_kind);
  CHECK(at.objects_named("a-3") != no_kind);
}

TEST_CASE("room: a restore does not count as a use of an empty group") {
  const std::string step = R"(groups join {"group": "${name}", "member": "m"})";
  default_site at{{{"groups", "max_groups=5"}}};
  REQUIRE(default_site::fill(at.first, step) == 5);
  at.first.client().close();
  at.site.ensemble().run_for(15min);
  at.site.ensemble().restore(at.site.ensemble().backup());
  at.site.heal();
  at.site.ensemble().run_for(8s);
  at.first.client().open();
  CHECK(at.first.run(step, "a-new").error == error_code::ok);
}

TEST_CASE("room: a full quota says that its empty queues are too young") {
  default_site at{{{"queues", "dedup_window=1h"}}, 64 << 10};
  at.use_queue("a-young");
  at.let_time_pass(30min);
  REQUIRE(at.fill_quota("/a/large", 100) == error_code::ok);
  CHECK_THAT(at.first.run(R"(queues put {"queue": "a-new", "data": "x"})").text,
             Catch::Contains("are too young to be removed"));
}

TEST_CASE("room: restarts delay a removal by at most one idle period") {
  const std::string more_options = GENERATE("", " keep_idle=24h");
  default_site at{{{"queues", "max_queues=3 dedup_window=24h" + more_options}}};
  const std::vector<std::string> names{"a-1", "a-2", "a-3"};
  // No znode's mtime tells when the queues became empty.
  at.run(R"(queues put {"queue": "${name}", "data": "x"})", names);
  at.site.ensemble().run_for(61s);
  at.run(R"(queues purge {"queue": "${name}"})", names);
  for (int restart = 0; restart < 3; ++restart) {
    at.site.ensemble().run_for(65s);
    at.site.skip(20h);
    for (std::uint32_t member = 1; member <= 3; ++member)
      at.site.ensemble().crash(member);
    at.site.heal();
  }
  at.site.ensemble().run_for(65s);
  at.run(R"(queues put {"queue": "${name}", "data": "x"})", {"a-new"});
}

TEST_CASE("room: a quota that reused queues have exceeded refuses new work and has a finding") {
  default_site at{{}, 64 << 10};
  std::vector<std::string> names;
  for (int i = 0; i < 20; ++i)
    at.use_queue(names.emplace_back(at.first.new_name()));
  at.let_a_day_pass();
  const std::string put = R"(queues put {"queue": "${name}", "data": "x"})";
  at.run(put, names);
  REQUIRE(at.fill_quota("/a/large", 112) == error_code::ok);
  at.await_sessions();
  CHECK(at.has_finding("tree quota_exceeded"));
  CHECK(at.first.run(put, names.front()).error == error_code::quota_exceeded);
  REQUIRE(at.first.client().remove("/a/large") == error_code::ok);
  CHECK_FALSE(at.has_finding("tree quota_exceeded"));
  at.run(put, {names.front()});
}

TEST_CASE("room: a watch on any znode that would go with an object keeps it") {
  default_site at{{}, 64 << 10};
  at.use_every_kind("a-watched");
  at.use_every_kind("a-unwatched");
  at.let_a_day_pass();
  for (const std::string parent :
       {"locks", "queues", "services", "config", "groups", "sync/double-barriers"}) {
    const auto path = "/troupe/" + parent + "/a-watched";
    REQUIRE(at.admin.read(exists_op{path, true}).value().error == error_code::ok);
  }
  REQUIRE(at.fill_quota("/a/large", 100) == error_code::ok);
  at.await_sessions();
  REQUIRE(at.fill_quota("/a/more", 99) == error_code::ok);
  at.site.ensemble().run_for(2s);
  CHECK(at.objects_named("a-unwatched") == no_kind);
  CHECK(at.objects_named("a-watched") == every_kind);
  CHECK(at.admin.take_events().empty());
}

TEST_CASE("room: a watcher whose member has restarted finds its queue again") {
  default_site at{{}, 64 << 10};
  at.use_queue("a-watched");
  at.use_queue("a-unwatched");
  at.let_a_day_pass();
  auto& ensemble = at.site.ensemble();
  const std::uint32_t member = ensemble.leader() == 3 ? 2 : 3;
  auto& watcher = ensemble.client(member);
  watcher.act_as({{"super", ""}});
  REQUIRE(watcher.open());
  const auto watch = [&] {
    return watcher.read(get_children_op{"/troupe/queues/a-watched/entries", true}).value().error;
  };
  at.await_sessions();
  REQUIRE(watch() == error_code::ok);
  ensemble.crash(member);
  at.site.heal();
  REQUIRE(at.fill_quota("/a/large", 99) == error_code::ok);
  ensemble.run_for(7s);
  REQUIRE(watch() == error_code::ok);
  at.await_sessions();
  CHECK(at.objects_named("a-watched") == "queues");
  CHECK(at.objects_named("a-unwatched") == no_kind);
}

}  // namespace
}  // namespace troupe::test::growth
