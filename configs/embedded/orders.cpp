// Three actors take orders from a queue, and handle each under a lock.
#include <iostream>
#include <syncstream>

#include <caf/all.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/queue_pool.hpp>
#include <troupe/recipes/lock.hpp>

namespace locks = troupe::locks;
namespace queues = troupe::queues;

// An error ends the clerk. That releases its lock, and the pool delivers the order again.
caf::behavior clerk(caf::event_based_actor* self, const troupe::endpoint& server) {
  const auto session = troupe::spawn_session(self, server);
  return {
      [=](const queues::message& order) {
        auto answer = self->make_response_promise();
        const locks::acquire stock{.locks = {{"/troupe/locks/stock"}},
                                   .wait = troupe::wait_forever};
        self->request(session, caf::infinite, stock).then([=](const locks::acquire_result& held) {
          const auto& lock = held.locks.front();
          std::osyncstream{std::cout} << order.data << ": token " << lock.token << std::endl;
          self->request(session, caf::infinite, locks::release{lock.path, lock.token})
              .then([answer = answer](const locks::release_result&) mutable {
                answer.deliver(queues::handled{});
              });
        });
        return answer;
      },
      [=](const troupe::session_lost&) { self->quit(); }};
}

int main() {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const troupe::embed::deployment deployment{system, troupe::embed::yaml::file("orders.yaml")};
  const troupe::endpoint server{deployment};  // For remote servers: server{"db-1:2190", ...}
  queues::spawn_pool(system, server, {.queue = "orders", .concurrency = 3},
                     [&system, server] { return system.spawn(clerk, server); });
  return deployment.ended().get().clean ? 0 : 1;
}
