// Compares entities with plain CAF actors. Two actor systems in this process talk over loopback.
// Prints the rate of plain requests, that of requests to entities, and the extra bytes per entity.
#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/entities.hpp>

namespace {

namespace groups = troupe::groups;

constexpr const char* server_yaml = R"(
troupe: 1
node: { id: 1, data_dir: unused }
plugins: [ group ]
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  local: { type: gateway.local }
  native: { type: gateway.rpc, accept_connections: false }
  groups: { type: recipe.group, mount: /troupe/groups }
)";

using typed_echo = caf::typed_actor<caf::replies_to<std::uint64_t>::with<std::uint64_t>>;

caf::behavior echo() {
  return {[](std::uint64_t number) { return number; },
          [](const std::string&, std::uint64_t number) { return number; }};
}

struct load {
  std::function<caf::actor(std::uint64_t)> target;
  std::uint64_t keys = 1, unsent = 0;
  std::string error = {};
};

void send_next(caf::event_based_actor* self, load* work) {
  if (work->unsent == 0) return;
  const auto number = --work->unsent % work->keys;
  self->request(work->target(number), caf::infinite, "customer-" + std::to_string(number), number)
      .then([=](std::uint64_t) { send_next(self, work); },
            [=](const caf::error& error) { work->error = troupe::to_call_error(error).message; });
}

/// Returns the requests per second.
double run(caf::actor_system& system, load work, std::uint64_t in_flight) {
  const auto requests = static_cast<double>(work.unsent);
  const auto start = std::chrono::steady_clock::now();
  caf::scoped_actor {
    system
  } -> wait_for(system.spawn([&](caf::event_based_actor* self) {
    for (std::uint64_t i = 0; i < in_flight; ++i)
      send_next(self, &work);
  }));
  if (!work.error.empty()) throw std::runtime_error{work.error};
  return requests / std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

auto always(const caf::actor& target) {
  return [target](std::uint64_t) { return target; };
}

double heap_bytes() {
  const auto heap = ::mallinfo2();
  return static_cast<double>(heap.uordblks + heap.hblkhd);
}

struct node_config : caf::actor_system_config {
  node_config() {
    load<caf::io::middleman>();
    troupe::adapter::set_idle_scheduler(*this);
  }
};

/// Ends an actor with its scope.
struct scoped_exit {
  caf::actor actor;
  ~scoped_exit() {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    caf::scoped_actor { actor.home_system() } -> wait_for(actor);
  }
};

double extra_bytes(caf::actor_system& system, const caf::actor& member, std::uint64_t count) {
  std::vector<caf::actor> plain(count);
  const auto empty = heap_bytes();
  run(system, {[&](std::uint64_t i) { return plain[i] = system.spawn(echo); }, count, count}, 64);
  const auto with_plain = heap_bytes();
  run(system, {always(member), count, count}, 64);
  return (heap_bytes() - with_plain - (with_plain - empty)) / static_cast<double>(count);
}

void measure(const std::string& folder, std::uint64_t in_flight, std::uint64_t requests,
             std::uint64_t entities) {
  node_config owner_config, caller_config;
  caf::actor_system owner{owner_config}, caller{caller_config};
  const troupe::embed::deployment server{
      owner,
      troupe::embed::yaml::text(server_yaml),
      {.overrides = {"node.data_dir=" + folder}, .plugin_path = {TROUPE_PLUGINS}}};
  if (const auto failure = server.wait_ready()) throw std::runtime_error{failure->message};
  const auto proxy_of = [&](const caf::actor& actor) {
    const auto port = owner.middleman().publish(actor, 0, "127.0.0.1");
    const auto proxy = caller.middleman().remote_actor("127.0.0.1", port ? *port : 0);
    if (!proxy) throw std::runtime_error{"cannot connect over loopback"};
    return *proxy;
  };
  // The first member keeps the only partition, and the second one cannot spawn an entity.
  groups::entities_options options{.group = "bench", .partitions = 1, .address = "a"};
  options.connect = [](const std::string&) { return caf::actor{}; };
  const scoped_exit first{
      groups::spawn_entities(owner, server, options, [&](const groups::entity&) {
        return caf::actor_cast<typed_echo>(owner.spawn(echo));
      })};
  run(owner, {always(first.actor), 1, 1}, 1);
  options.address = "b";
  options.connect = [proxy = proxy_of(first.actor)](const std::string&) { return proxy; };
  const scoped_exit second{groups::spawn_entities(
      caller, server, options, [](const groups::entity&) { return caf::actor{}; })};
  const scoped_exit plain{owner.spawn(echo)};
  const auto plain_proxy = proxy_of(plain.actor);

  std::vector<double> plain_rates, entity_rates;
  for (int round = 0; round < 5; ++round) {
    plain_rates.push_back(run(caller, {always(plain_proxy), 100, requests}, in_flight));
    entity_rates.push_back(run(caller, {always(second.actor), 100, requests}, in_flight));
  }
  std::ranges::sort(plain_rates);
  std::ranges::sort(entity_rates);
  std::cout << plain_rates[2] << ' ' << entity_rates[2] << ' '
            << extra_bytes(owner, first.actor, entities) << std::endl;
}

}  // namespace

int main(int argc, char** argv) {
  try {
    if (argc != 5)
      throw std::invalid_argument{"usage: entity_bench FOLDER IN_FLIGHT REQUESTS ENTITIES"};
    measure(argv[1], std::stoull(argv[2]), std::stoull(argv[3]), std::stoull(argv[4]));
    return 0;
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
