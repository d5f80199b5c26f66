// Connects the gateway's actor to its SASL service.
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/gateway_actor.hpp"

namespace troupe::zk {

void gateway_actor::verify_sasl_and_listen() {
  sasl_->verify([this](const std::optional<failure>& error) {
    if (stopping_) return;
    if (!error) return listen();
    self<handle<listening_failed>>().send(
        listening_failed{formatted("{} cannot offer SASL: {}", component_, error->message)});
  });
}

void gateway_actor::start_sasl_step(std::uint64_t number, std::string token) {
  auto* const client = board_.find(number);
  if (!client) return;
  sasl_->step(client->login, std::move(token), [this, number](const sasl_result& outcome) {
    read_clocks();
    board_.on_sasl(number, outcome);
    schedule_turn();
  });
}

}  // namespace troupe::zk
