#include <future>
#include <stop_token>

#include <troupe/recipes/lock.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test {
namespace {

/// A server with the lock plugin, whose gateway opens no port.
struct lock_server {
  static embed::settings with_plugins() {
    embed::settings added;
    added.plugin_path = {TROUPE_PLUGINS};
    return added;
  }

  application app;
  scratch directory;
  embed::deployment troupe{
      app.system,
      server(directory.path,
             "  host: { type: gateway.rpc, accept_connections: false, listen: '127.0.0.1:0' }\n"
             "  locks: { type: recipe.lock, mount: /locks }\n"
             "plugins: [ lock ]\n"),
      with_plugins()};
};

constexpr const char* wait_for_lock = R"({"locks":[{"path":"/locks/a"}],"wait_ms":-1})";

TEST_CASE("an embedding application calls a recipe in JSON without a listener") {
  lock_server with;
  REQUIRE_FALSE(with.troupe.wait_ready());
  for (const auto& component : with.troupe.status().get())
    for (const auto& [name, value] : component.facts)
      if (name == "port") CHECK(value == "0");
  auto holder = test::open_client(with.troupe);
  auto waiter = test::open_client(with.troupe);
  const auto held = holder->call("locks", "acquire", wait_for_lock);
  REQUIRE(held.ok());
  CHECK_THAT(*held, Catch::Contains("\"token\":"));
  CHECK(holder->call(znodes::children{"/locks/a"})->names.size() == 1);

  const auto busy = waiter->call("locks", "acquire", R"({"locks":[{"path":"/locks/a"}]})");
  CHECK(busy.error().is(locks::refusal_kind::busy));
  CHECK(waiter->call("locks", "claims", R"({"paht":""})").error().recipe_code == "unknown_field");
  CHECK(waiter->call("locks", "claim").error().recipe_code == "unknown_method");
  CHECK_THAT(waiter->call("tree", "claims").error().message,
             Catch::Contains("its recipes are: locks"));

  auto turn = std::async([&] { return waiter->call("locks", "acquire", wait_for_lock); });
  REQUIRE(holder->close_session().ok());
  CHECK(turn.get().ok());
  CHECK_FALSE(holder->call("locks", "acquire", wait_for_lock).ok());
}

TEST_CASE("an embedded client's lock ends with its scope, and a stop ends a wait for it") {
  lock_server with;
  blocking_client holder{with.troupe}, waiter{with.troupe};
  const auto claims = [&] { return holder.call(locks::claims{.path = "/locks/a"})->claims.size(); };
  {
    const auto held = holder.lock("a");
    REQUIRE(held.ok());
    CHECK(held->path() == "/locks/a");
    std::stop_source stopping;
    auto waiting = std::async([&] { return waiter.lock("a", wait_forever, stopping.get_token()); });
    while (claims() < 2)
      REQUIRE(waiting.wait_for(milliseconds{1}) == std::future_status::timeout);
    stopping.request_stop();
    CHECK(waiting.get().error().is(client::fault::cancelled));
  }
  CHECK(holder.lock("a", std::chrono::minutes{1}).ok());
}

TEST_CASE("a waiting recipe call of an embedding application ends with the deployment") {
  lock_server with;
  REQUIRE_FALSE(with.troupe.wait_ready());
  auto client = test::open_client(with.troupe);
  const auto observe = [&] {
    return client->call("locks", "observe", R"({"path":"/locks/e","wait_ms":-1})");
  };
  auto waiting = std::async(observe);
  const auto is_waiting = [&] {
    for (const auto& component : with.troupe.status().get())
      for (const auto& [name, value] : component.facts)
        if (name == "observers_waiting" && value == "1") return true;
    return false;
  };
  while (!is_waiting())
    REQUIRE(waiting.wait_for(milliseconds{1}) == std::future_status::timeout);
  CHECK(with.troupe.stop().clean);
  CHECK_FALSE(waiting.get().ok());
  CHECK_FALSE(observe().ok());
}

}  // namespace
}  // namespace troupe::test
