// Tests the receptionist against a real server, which has no port and no files.
#define CAF_SUITE reception
#include <caf/test/dsl.hpp>
#include <caf/test/unit_test_impl.hpp>
#include <troupe/client/blocking_client.hpp>
#include <troupe/embed/deployment.hpp>

#include "reception.hpp"

constexpr const char* test_server = R"(
troupe: 1
node: { id: 1 }
plugins: [ queue ]
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
  local:     { type: gateway.local }
  native:    { type: gateway.rpc, accept_connections: false }
  queues:    { type: recipe.queue, mount: /troupe/queues }
)";

CAF_TEST(an_order_reaches_the_queue) {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const troupe::embed::deployment server{system, troupe::embed::yaml::text(test_server)};
  const auto actor = system.spawn(receptionist, troupe::spawn_client(system, server));

  const caf::scoped_actor self{system};
  self->request(actor, caf::infinite, std::string{"two chairs"})
      .receive([](const std::string& id) { CAF_CHECK(!id.empty()); },
               [&](const caf::error& error) { CAF_FAIL(system.render(error)); });

  troupe::blocking_client client{server};
  const auto taken = client.call(troupe::queues::take{.queue = "orders"});
  CAF_CHECK_EQUAL(taken->messages.at(0).data, "two chairs");
}
