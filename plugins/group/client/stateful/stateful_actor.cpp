// The actor of one key of `groups::stateful`.
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <utility>

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>

#include <troupe/adapter/relay.hpp>
#include <troupe/patterns/stateful.hpp>
#include <troupe/sdk/log.hpp>

#include "../failures.hpp"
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
    if (!current_message_id().is_request()) return;
    auto promise = make_response_promise();
    if (content.match_elements<stored_message>())
      return on_message(content.get_as<stored_message>(0), promise);
    current_ = entity_.prepare(std::move(content));
    if (current_->call.error) return promise.deliver(*std::exchange(current_, {})->call.error);
    if (!current_->changes) return finish(promise);
    const auto done = [this](caf::response_promise& saved) { finish(saved); };
    if (current_->extras.is_empty())
      return await_save(std::move(*current_->changes), promise, done);
    await_save(extended_save{std::move(*current_->changes), std::move(current_->extras)}, promise,
               done);
  }

  void on_message(const stored_message& received, caf::response_promise& promise) {
    // The servers can repeat a message just before its removal.
    if (received.id <= last_message_) return promise.deliver(caf::message{});
    current_ = entity_.prepare(received.content);
    if (current_->call.error && !current_->is_refused)
      return promise.deliver(*std::exchange(current_, {})->call.error);
    extended_save removal{std::move(current_->changes).value_or(save{}),
                          std::move(current_->extras)};
    removal.extras.handled = last_message_ = received.id;
    await_save(std::move(removal), promise,
               [this, sender = received.sender](caf::response_promise& saved) {
                 if (!current_->is_refused) return finish(saved);
                 const auto refused = std::move(current_);
                 log_refusal(entity_.key(), sender, to_call_error(*refused->call.error).message);
                 saved.deliver(caf::message{});
               });
  }

  /// `done` takes the promise after a successful save.
  template <class Save, class Done>
  void await_save(Save changes, caf::response_promise& promise, Done done) {
    request(runtime_, caf::infinite, std::move(changes))
        .await([promise, done]() mutable { done(promise); },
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
    promise.deliver(std::move(saved->call.answer));
  }

  saved_entity entity_;
  caf::actor runtime_;
  std::unique_ptr<saved_entity::prepared_request> current_;  ///< Set while its save is in flight.
  std::uint64_t last_message_ = 0;  ///< This actor has removed the messages up to this id.
};

}  // namespace

caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          const entity_rules& rules) {
  if (!rules.erased)
    throw std::invalid_argument{"spawn_entities: pass the result of groups::stateful"};
  options.durable = true;
  return spawn_stateful_member(
      system, std::move(servers), std::move(options), [rules](const entity& id) {
        return rules.system->spawn<rules_actor>(saved_entity{rules, id.key, id.state}, id.runtime);
      });
}

}  // namespace troupe::groups
