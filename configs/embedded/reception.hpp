// A typed actor that puts an order into a queue, and answers with its id.
#pragma once

#include <string>

#include <caf/all.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/recipes/queue.hpp>

using reception = caf::typed_actor<caf::replies_to<std::string>::with<std::string>>;

inline reception::behavior_type receptionist(reception::pointer self, const caf::actor& client) {
  return {[=](const std::string& order) {
    auto id = self->make_response_promise<std::string>();
    self->request(client, caf::infinite, troupe::queues::put{.queue = "orders", .data = order})
        .then([id](const troupe::queues::put_result& put) mutable { id.deliver(put.ids.at(0)); },
              [id](const caf::error& error) mutable { id.deliver(error); });
    return id;
  }};
}
