// Publishes the receptionist with CAF's middleman. With --order, calls it from another process.
#include "reception.hpp"

#include <chrono>
#include <cstdint>
#include <iostream>

#include <caf/io/middleman.hpp>
#include <troupe/embed/deployment.hpp>

struct config : caf::actor_system_config {
  config() {
    opt_group{custom_options_, "global"}
        .add(port, "port", "the receptionist's port")
        .add(order, "order", "send this order, instead of serving");
  }
  std::uint16_t port = 4242;
  std::string order;
};

caf::error serve(caf::actor_system& system, const config& options) {
  const troupe::embed::deployment deployment{system, troupe::embed::yaml::file("orders.yaml")};
  const auto actor = system.spawn(receptionist, troupe::spawn_client(system, deployment));
  const auto port = system.middleman().publish(actor, options.port, "127.0.0.1", true);
  if (!port) return port.error();
  std::cout << "taking orders on port " << *port << std::endl;
  std::cerr << deployment.ended().get().reason << '\n';
  caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  return {};
}

caf::error send_order(caf::actor_system& system, const config& options) {
  const auto actor = system.middleman().remote_actor<reception>("127.0.0.1", options.port);
  if (!actor) return actor.error();
  caf::error failure;
  const caf::scoped_actor self{system};
  self->request(*actor, std::chrono::seconds{30}, options.order)
      .receive([](const std::string& id) { std::cout << "order " << id << '\n'; },
               [&](const caf::error& error) { failure = error; });
  return failure;
}

void caf_main(caf::actor_system& system, const config& options) {
  const auto error = options.order.empty() ? serve(system, options) : send_order(system, options);
  if (error) std::cerr << system.render(error) << '\n';
}

CAF_MAIN(caf::io::middleman)
