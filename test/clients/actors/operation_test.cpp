// What an application learns about its embedded server.
#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <caf/event_based_actor.hpp>

#include <troupe/recipes/lock.hpp>

#include "test/clients/actors/actor_fixture.hpp"

namespace troupe::test {
namespace {

class recorded_log {
public:
  embed::log_sink sink() {
    return [this](const embed::log_event& entry) {
      const std::lock_guard guard{mutex_};
      events_.push_back(entry);
    };
  }
  std::vector<embed::log_event> named(const std::string& name) {
    const std::lock_guard guard{mutex_};
    auto found = events_;
    std::erase_if(found, [&](const auto& entry) { return entry.name != name; });
    return found;
  }

private:
  std::mutex mutex_;
  std::vector<embed::log_event> events_;
};

struct logging_application : actor_application {
  logging_application() { sdk::log::set_level(sdk::log::level::info); }
  scratch directory;
};

bool has_finding(const embed::health_report& report, const std::string& name) {
  return std::ranges::count(report.findings, name, &health::ensemble_finding::name) > 0;
}

TEST_CASE("embedded log: each deployment's sink gets its events, up to the last") {
  logging_application app;
  const scratch other_directory;
  recorded_log first_log, second_log;
  {
    const embed::deployment first{
        app.system, server(app.directory.path), {.log = first_log.sink()}};
    embed::settings added{.overrides = {"runtime.reactors=2"}, .log = second_log.sink()};
    const auto log_start = [] { sdk::log::warning("own_event", {{"key", "two\nlines"}}); };
    added.types.add(own_type("app.own", {.on_start = log_start}));
    const embed::deployment second{
        app.system, server(other_directory.path, "  own: { type: app.own, on: 1 }\n"), added};
    REQUIRE_FALSE(first.wait_serving());
    REQUIRE_FALSE(second.wait_serving());
    sdk::log::info("of_no_deployment");
  }
  CHECK(first_log.named("stopped").size() == 1);
  CHECK(second_log.named("stopped").size() == 1);
  CHECK(first_log.named("of_no_deployment").size() == 1);
  CHECK(first_log.named("own_event").empty());
  const auto own = second_log.named("own_event").at(0);
  CHECK(own.level == sdk::log::level::warning);
  CHECK(own.fields.at(0).second == "two\nlines");
  CHECK(own.text == "own_event key=\"two\\nlines\"");
}

TEST_CASE("embedded callbacks: blocked ones delay no call and no stop") {
  logging_application app;
  recorded_log log;
  signal released;
  std::atomic<int> returned = 0;
  const auto block = [&](const auto&) {
    released.wait();
    ++returned;
  };
  const auto blocking_sink = [&, sink = log.sink()](const embed::log_event& entry) {
    block(entry);
    sink(entry);
  };
  embed::deployment member{app.system,
                           server(app.directory.path),
                           {.log = blocking_sink, .on_role = block, .on_health = block}};
  REQUIRE_FALSE(member.wait_serving());
  for (int i = 0; i < 20; ++i)
    sdk::log::info("flood", {{"text", std::string(100'000, 'x')}});
  test_actor{app.system, member}.expect(znodes::create{.path = "/made"});
  CHECK(has_finding(member.health().get(), "log_stalled"));
  CHECK(member.stop().clean);
  CHECK(returned == 0);

  released.set();
  REQUIRE(eventually([&] { return !log.named("log_lines_dropped").empty(); }));
  CHECK(log.named("flood").size() == 11);
}

TEST_CASE("embedded callbacks: one that has thrown is called again") {
  logging_application app;
  recorded_log log;
  std::vector<embed::server_role> roles;
  std::string last_status;
  {
    embed::settings added;
    added.on_ready = [] { throw 1; };
    added.log = [sink = log.sink()](const embed::log_event& entry) {
      if (entry.name == "ready") throw std::runtime_error{"a full disk"};
      sink(entry);
    };
    added.on_role = [&](embed::server_role next) {
      roles.push_back(next);
      throw 2;
    };
    added.on_health = [&](const embed::health_report& report) { last_status = report.status; };
    const embed::deployment member{app.system, server(app.directory.path), added};
    REQUIRE_FALSE(member.wait_serving());
    test_actor{app.system, member}.expect(znodes::create{.path = "/made"});
  }
  CHECK(roles == std::vector{embed::server_role::standalone, embed::server_role::none});
  CHECK(last_status == "stopped");
  CHECK(log.named("callback_failed").size() == 3);
}

TEST_CASE("embedded callbacks: one may destroy its deployment") {
  actor_application app;
  const scratch directory;
  signal constructed, destroyed;
  std::optional<embed::deployment> member;
  const auto destroy = [&](embed::server_role) {
    constructed.wait();
    member.reset();
    destroyed.set();
  };
  member.emplace(app.system, server(directory.path), embed::settings{.on_role = destroy});
  constructed.set();
  CHECK(destroyed.wait());
}

TEST_CASE("embedded callbacks: the destructor leaves a blocked one behind") {
  actor_application app;
  const scratch directory;
  signal entered;
  const auto released = std::make_shared<signal>();
  const auto has_returned = std::make_shared<std::atomic<bool>>(false);
  const auto block = [&entered, released, has_returned](embed::server_role) {
    entered.set();
    released->wait();
    *has_returned = true;
  };
  {
    embed::deployment member{
        app.system, server(directory.path), {.stop_within = milliseconds{1}, .on_role = block}};
    REQUIRE(entered.wait());
    CHECK(member.stop(max_test_wait).clean);
  }
  CHECK_FALSE(*has_returned);
  released->set();
}

TEST_CASE("embedded server: its health and metrics need no port") {
  recipe_server running{route::embedded};
  auto& member = running.deployment;
  REQUIRE_FALSE(member.wait_serving());
  CHECK(member.current_role() == embed::server_role::standalone);
  CHECK(member.health().get().ready);
  const auto report = member.metrics().get();
  CHECK_THAT(report.text, Catch::Contains("troupe_health_finding{finding=\"not_serving\"} 0"));
  const auto build =
      std::ranges::find(report.families, "troupe_build_info", &embed::metric_family::name);
  REQUIRE(build != report.families.end());
  CHECK(build->series.at(0).value == 1.0);

  member.stop();
  CHECK(member.health().get().status == "stopped");
  CHECK(member.metrics().get().families.empty());
  CHECK_THAT(member.wait_serving().value().message, Catch::Contains("has ended"));
}

TEST_CASE("embedded server: a clean stop raises no finding") {
  actor_application app;
  const scratch directory;
  std::optional<embed::deployment> member;
  std::future<embed::health_report> during_stop;
  embed::settings added;
  added.types.add(own_type("app.own", {.on_stop = [&] { during_stop = member->health(); }}));
  member.emplace(app.system, server(directory.path, "  own: { type: app.own }\n"), added);
  REQUIRE_FALSE(member->wait_serving());
  REQUIRE(member->stop().clean);
  const auto report = during_stop.get();
  CHECK(report.status == "stopping");
  CHECK(report.findings.empty());
}

TEST_CASE("embedded server: a failed start ends the wait, and a check starts nothing") {
  actor_application app;
  const scratch directory;
  const auto file = server(directory.path, "  own: { type: app.own }\n");
  embed::settings added;
  CHECK_THROWS_AS(embed::check_deployment(file, added), embed::invalid_deployment);
  added.types.add(own_type("app.own", {.on_start = [] { throw std::runtime_error{"broken"}; }}));
  CHECK(embed::check_deployment(file, added).empty());
  CHECK(std::filesystem::is_empty(directory.path));
  const embed::deployment member{app.system, file, added};
  CHECK_THAT(member.wait_serving().value().message, Catch::Contains("broken"));
}

TEST_CASE("session actor: an owner that ends at CAF's timeout leaves no claim") {
  recipe_server running{route::embedded};
  test_actor holder{running};
  const locks::acquire stock{.locks = {{.path = "/troupe/locks/stock"}}, .wait = wait_forever};
  holder.expect(stock);
  const auto has_claims = [&](std::size_t count) {
    return holder.expect(znodes::children{.path = "/troupe/locks/stock"}).names.size() == count;
  };
  signal is_queued;
  running.system.spawn([&](caf::event_based_actor* self) {
    self->request(spawn_session(self, running.servers), milliseconds{1}, stock)
        .then([](const locks::acquire_result&) {}, [&](const caf::error&) { is_queued.wait(); });
  });
  CHECK(eventually([&] { return has_claims(2); }));
  is_queued.set();
  CHECK(eventually([&] { return has_claims(1); }));
}

}  // namespace
}  // namespace troupe::test
