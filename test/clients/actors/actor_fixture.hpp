/// Servers with recipes, and a test thread that acts as an actor.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <troupe/embed/session.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test {

/// Bounds every wait. A test that passes never waits so long.
inline constexpr std::chrono::seconds max_test_wait{60};

inline constexpr const char* recipe_components =
    "  tree: { type: tree.znode }\n"
    "  sessions: { type: session.replicated }\n"
    "  local: { type: gateway.local }\n"
    "  locks: { type: recipe.lock, mount: /troupe/locks }\n"
    "  queues: { type: recipe.queue, mount: /troupe/queues }\n"
    "  topics: { type: recipe.topic, mount: /troupe/topics }\n"
    "  barrier: { type: recipe.barrier, mount: /barrier }\n"
    "plugins: [ lock, queue, topic, barrier ]\n";

inline embed::settings with_test_plugins() {
  embed::settings settings;
  settings.plugin_path = {TROUPE_PLUGINS};
  return settings;
}

/// Returns false if `condition` does not become true.
template <class Condition>
bool eventually(Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + max_test_wait;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

enum class route { embedded, remote };

/// Runs the test case once for each route.
inline route each_route() { return GENERATE(route::embedded, route::remote); }

inline std::string host_component(route way) {
  return std::string{"  host: { type: gateway.rpc, listen: '127.0.0.1:0', accept_connections: "} +
         (way == route::remote ? "true" : "false") + " }\n";
}

inline std::string native_address(const embed::deployment& deployment) {
  return "127.0.0.1:" + fact_of(deployment, "host", "port");
}

/// An application with two scheduler threads.
struct actor_application {
  struct config : caf::actor_system_config {
    config() { adapter::set_scheduler_threads(*this, 2); }
  };

  const quiet no_log;
  config settings;
  caf::actor_system system{settings};
};

/// One server without a disk. It has a native port only if the sessions use it.
inline embed::yaml memory_server(const std::string& directory, route way,
                                 const char* components = recipe_components) {
  return embed::yaml::text(
      "troupe: 1\nnode: { id: 1, data_dir: '" + directory + "' }\ncomponents:\n" +
      "  log: { type: storage.memory }\n  broadcast: { type: broadcast.local }\n" +
      host_component(way) + components);
}

struct recipe_server : actor_application {
  explicit recipe_server(route way, const char* components = recipe_components)
      : deployment{system, memory_server(directory.path, way, components), with_test_plugins()},
        servers{deployment} {
    REQUIRE_FALSE(deployment.wait_ready());
    if (way == route::remote) servers = {native_address(deployment)};
  }

  [[nodiscard]] bool reaches(const std::string& component, const std::string& fact,
                             const std::string& value) const {
    return eventually([&] { return fact_of(deployment, component, fact) == value; });
  }

  scratch directory;
  embed::deployment deployment;
  endpoint servers;
};

/// A blocking actor that owns a session.
class test_actor {
public:
  test_actor(caf::actor_system& system, const endpoint& servers,
             std::optional<milliseconds> timeout = {})
      : self(system), session(spawn_session(self.ptr(), servers, timeout)) {}
  explicit test_actor(recipe_server& server) : test_actor(server.system, server.servers) {}
  test_actor(caf::actor_system& system, caf::actor target)
      : self(system), session(std::move(target)) {}

  /// Sends a request. The returned function waits for the response.
  template <class Result, class Request>
  auto start(Request request) {
    auto response = self->request(session, max_test_wait, std::move(request));
    return [response = std::move(response)]() mutable {
      std::optional<call_result<Result>> outcome;
      std::move(response).receive(
          [&](const Result& result) { outcome.emplace(result); },
          [&](caf::error& error) { outcome.emplace(to_call_error(error)); });
      return *std::move(outcome);
    };
  }
  template <any_request Request>
  auto start(Request request) {
    return start<result_for<Request>>(std::move(request));
  }

  /// Returns the result, and fails the test with an error.
  template <class Result, class Request>
  Result expect(Request request) {
    auto outcome = start<Result>(std::move(request))();
    if (!outcome) FAIL(to_string(outcome.error()));
    return *std::move(outcome);
  }
  template <any_request Request>
  auto expect(Request request) {
    return expect<result_for<Request>>(std::move(request));
  }

  /// Returns the error, and fails the test with a result.
  template <any_request Request>
  call_error expect_error(Request request) {
    const auto outcome = start(std::move(request))();
    REQUIRE_FALSE(outcome.ok());
    return outcome.error();
  }

  /// Waits for the next message of this type. Other messages stay in the mailbox.
  template <class Message>
  Message receive() {
    std::optional<Message> received;
    self->receive([&](const Message& message) { received = message; },
                  caf::after(max_test_wait) >> [] {});
    REQUIRE(received.has_value());
    return *std::move(received);
  }

  /// Whether such a message has already arrived.
  template <class Message>
  bool has_received() {
    bool found = false;
    self->receive([&](const Message&) { found = true; }, caf::after(milliseconds{0}) >> [] {});
    return found;
  }

  caf::scoped_actor self;
  caf::actor session;
};

/// A blocking actor whose `session` is an actor of `spawn_client`.
struct client_user : test_actor {
  client_user(caf::actor_system& system, const endpoint& servers,
              std::optional<milliseconds> timeout = {})
      : test_actor(system, spawn_client(system, servers, timeout)) {}
  ~client_user() {
    caf::anon_send_exit(session, caf::exit_reason::user_shutdown);
    self->wait_for(session);
  }
};

}  // namespace troupe::test
