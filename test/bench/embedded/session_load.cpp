// One actor calls a server in its own process, so that one count covers client and server.
#include <cstdint>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/recipes/queue.hpp>

namespace {

using namespace troupe;

constexpr const char* usage =
    "usage: embedded_bench DIRECTORY embedded|native get|set|put IN_FLIGHT CALLS\n";

constexpr const char* server_yaml = R"(troupe: 1
node: { id: 1, data_dir: unset }
plugins: [ queue ]
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  local: { type: gateway.local }
  native: { type: gateway.rpc, listen: "127.0.0.1:0" }
  queues: { type: recipe.queue, mount: /troupe/queues }
)";

struct session_load {
  std::uint64_t in_flight = 0;
  std::uint64_t unsent = 0;
  std::uint64_t answered = 0;
  std::string error = {};  ///< Of the first call that has failed.
};

template <class Request>
void send_next(caf::event_based_actor* self, const caf::actor& session, const Request* request,
               session_load* load) {
  if (load->unsent == 0) return;
  --load->unsent;
  self->request(session, caf::infinite, *request)
      .then(
          [=](const result_for<Request>&) {
            ++load->answered;
            send_next(self, session, request, load);
          },
          [=](const caf::error& error) {
            if (load->error.empty()) load->error = to_string(to_call_error(error));
          });
}

/// Returns when all calls are answered.
template <class Request>
void run_load(caf::actor_system& system, const endpoint& servers, const Request& request,
              session_load& load) {
  system.spawn([&](caf::event_based_actor* self) {
    const auto session = spawn_session(self, servers, milliseconds{40'000});
    caf::anon_send(session, znodes::create{.path = "/bench", .data = std::string(128, 'x')});
    for (std::uint64_t i = 0; i < load.in_flight; ++i)
      send_next(self, session, &request, &load);
  });
  system.await_all_actors_done();
}

endpoint native_port_of(const embed::deployment& deployment) {
  std::vector<std::string> addresses;
  for (const auto& component : deployment.status().get())
    for (const auto& [name, value] : component.facts)
      if (component.name == "native" && name == "port") addresses.push_back("127.0.0.1:" + value);
  return addresses;
}

int run_bench(const std::vector<std::string>& arguments) {
  const auto& route = arguments[1];
  const auto& call = arguments[2];
  session_load load{std::stoull(arguments[3]), std::stoull(arguments[4])};
  const auto calls = load.unsent;

  caf::actor_system_config config;
  adapter::set_idle_scheduler(config);  // A polling thread would add to the count.
  caf::actor_system system{config};
  const embed::deployment deployment{
      system,
      embed::yaml::text(server_yaml),
      {.overrides = {"node.data_dir=" + arguments[0]}, .plugin_path = {TROUPE_PLUGINS}}};
  if (const auto failure = deployment.wait_ready()) throw std::runtime_error{failure->message};
  if (route != "embedded" && route != "native") throw std::invalid_argument{usage};
  const auto servers = route == "native" ? native_port_of(deployment) : endpoint{deployment};

  const std::string data(128, 'x');
  if (call == "get")
    run_load(system, servers,
             znodes::get{.path = "/bench", .freshness = troupe::client::freshness::local()}, load);
  else if (call == "set")
    run_load(system, servers, znodes::set{.path = "/bench", .data = data}, load);
  else if (call == "put")
    run_load(system, servers, queues::put{.queue = "bench", .data = data}, load);
  else
    throw std::invalid_argument{usage};
  if (load.answered == calls) return 0;
  throw std::runtime_error{std::to_string(calls - load.answered) + " calls failed: " + load.error};
}

}  // namespace

int main(int argc, char** argv) {
  try {
    if (argc != 6) throw std::invalid_argument{usage};
    return run_bench({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
