// The actor of one key of `groups::stateful`.
#include <memory>
#include <stdexcept>
#include <utility>

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>

#include <troupe/adapter/relay.hpp>
#include <troupe/patterns/stateful.hpp>
#include <troupe/sdk/log.hpp>

#include "saved_entity.hpp"

namespace troupe::groups {
namespace {

/// Awaits each save, so a handler never runs while the state has an unsaved change.
class rules_actor final : public adapter::relaying<caf::event_based_actor> {
public:
  rules_actor(caf::actor_config& config, saved_entity loaded, caf::actor runtime)
      : relaying(config), entity_(std::move(loaded)), runtime_(std::move(runtime)) {}

  caf::behavior make_behavior() override {
    return {[this](wake due) {
      on_unmatched(caf::make_message(due));
      return caf::delegated<caf::message>{};
    }};
  }

private:
  void on_unmatched(caf::message content) override {
    if (!current_message_id().is_request()) return;  // It answers a `context::send`.
    auto promise = make_response_promise();
    current_ = entity_.prepare(std::move(content));
    if (current_->call.error) return promise.deliver(*std::exchange(current_, {})->call.error);
    if (!current_->changes) return finish(promise);
    request(runtime_, caf::infinite, std::move(*current_->changes))
        .await([this, promise]() mutable { finish(promise); },
               [this, promise](const caf::error& error) mutable {
                 promise.deliver(error);
                 quit();  // The servers may have stored the change, so only a load is reliable.
               });
  }

  /// The answer comes last, because the host may stop an entity that has answered all requests.
  void finish(caf::response_promise& promise) {
    const auto saved = std::move(current_);
    for (const auto& error : entity_.commit(*saved))
      sdk::log::error("callback_failed", {{"callback", "after_save"},
                                          {"reason", error.message},
                                          {"do", "catch this exception in the function"}});
    for (auto& message : saved->call.effects.messages)
      send(runtime_, std::move(message));
    promise.deliver(std::move(saved->call.answer));
  }

  saved_entity entity_;
  caf::actor runtime_;
  std::unique_ptr<saved_entity::prepared_request> current_;  ///< Set while its save is in flight.
};

}  // namespace

caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          const entity_rules& rules) {
  if (!rules.erased)
    throw std::invalid_argument{"spawn_entities: pass the result of groups::stateful"};
  options.durable = true;
  return spawn_entities(system, std::move(servers), std::move(options), [rules](const entity& id) {
    return rules.system->spawn<rules_actor>(saved_entity{rules.erased, id.key, id.state},
                                            id.runtime);
  });
}

}  // namespace troupe::groups
