#include "runtime/server/embed/client_actor.hpp"

#include <utility>

#include <caf/system_messages.hpp>

namespace troupe::embed {

client_actor::client_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::ports& ports,
                           actor_api::local_transport::options options,
                           std::shared_ptr<client_core> core)
    : sdk::pinned_actor(config, home, 0, {}), ports_(ports), options_(std::move(options)),
      core_(std::move(core)) {}

caf::behavior client_actor::make_behavior() {
  set_down_handler([this](const caf::down_msg& down) {
    if (down.source == options_.gateway.pointer()->address()) return quit();
    transport_->on_down(down.source);
  });
  core_->attached(caf::actor_cast<caf::strong_actor_ptr>(this));
  transport_ = std::make_unique<actor_api::local_transport>(*this, ports_, options_, *core_);
  return transport_->start().or_else(caf::message_handler{
      [this](thread_request<tree_call>& request) {
        transport_->submit(request.id, std::move(request.call));
      },
      [this](thread_request<encoded_call>& request) {
        transport_->call(request.id, std::move(request.call));
      },
      [this](const thread_cancel& request) { transport_->cancel(request.id); },
  });
}

void client_actor::on_exit() {
  transport_.reset();
  core_->lose("the coordinator has ended; see the deployment's log for the reason");
  core_.reset();
  options_ = {};
}

}  // namespace troupe::embed
