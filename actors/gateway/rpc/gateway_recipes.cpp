// Recipes: where they are called, and who leads.
#include <chrono>
#include <string>
#include <utility>
#include <variant>

#include <troupe/sdk/log.hpp>

#include "actors/gateway/rpc/codec/recipe_link.hpp"
#include "actors/gateway/rpc/gateway_actor.hpp"

namespace troupe::rpc {

using namespace std::chrono_literals;

namespace {

/// Until a call is made again that somebody who was to lead has turned away.
constexpr nanoseconds retry_delay = 50ms;

}  // namespace

call_router::ports gateway_actor::router_ports() {
  return {[this] { return self<role::recipe::caller>(); },
          [this](server_id to, std::uint64_t link, const recipe_message& message) {
            peers_.send(
                role::peer::send{role::peer::channel::recipes, to, link, {codec::encode(message)}});
          },
          [this] {
            retry_ = ports_.timers.after(
                retry_delay, [me = self<handle<recipes_again>>()] { me.send(recipes_again{}); });
          },
          [this] { return ports_.entropy.number(); }, [this] { return ports_.clock.now(); }};
}

void gateway_actor::attach_to_peers() {
  if (peers_)
    peers_.send(role::peer::attach{role::peer::channel::recipes, self<role::peer::client>()});
}

void gateway_actor::mounted(const role::recipe::mounted& message) {
  const auto era = recipes_->mounts().era();
  if (audit_) audit_->on(message);
  recipes_->on(message);
  if (recipes_->mounts().era() != era) all_links_changed();
  // Another gateway of this server may have come later, and has no recipes.
  attach_to_peers();
}

void gateway_actor::unmounted(const std::string& mount) {
  const auto era = recipes_->mounts().era();
  recipes_->unmount(mount);
  if (recipes_->mounts().era() != era) all_links_changed();
}

void gateway_actor::all_links_changed() {
  for (const auto& [number, one] : links_)
    link_changed(*one);
}

void gateway_actor::find_leader() {
  const auto& server = desk_.server();
  ++leader_question_;
  // A gateway without recipes may have started after the last mount, and taken the channel.
  if (server.serving && !recipes_->mounts().list().empty()) attach_to_peers();
  recipes_->leader_is(std::nullopt, server.serving && server.leading);
  if (server.serving && peers_)
    broadcast_.send(role::broadcast::inspect{self<role::broadcast::asker>(), leader_question_});
}

void gateway_actor::leader_told(const role::broadcast::inspection& message) {
  if (message.token != leader_question_) return;
  const auto era = recipes_->mounts().era();
  recipes_->epoch_is(message.epoch);
  if (recipes_->mounts().era() != era) all_links_changed();
  if (!desk_.server().leading) recipes_->leader_is(message.leader, false);
}

/// Whoever passes a call on has the recipe: so the deployments differ, or the recipe fails here.
void gateway_actor::note_missing(server_id from, const std::string& mount) {
  if (!desk_.server().leading || recipes_->mounts().contains(mount)) return;
  if (const auto left_out = missing_recipes_.take(ports_.clock.now())) {
    sdk::log::error(
        "recipe_missing",
        {{"component", component_},
         {"mount", mount},
         {"server", from.value},
         {"left_out", *left_out},
         {"do", "add the recipe to this leader's deployment file, and run `troupe reload`; if "
                "the file has it already, look in this log for why it is down"}});
  }
}

void gateway_actor::received(const role::peer::received& message) {
  for (const auto& bytes : message.messages) {
    if (auto one = codec::decode(bytes)) {
      if (const auto* call = std::get_if<remote_call>(&*one))
        note_missing(message.from, call->mount);
      recipes_->received(message.from, *std::move(one));
      continue;
    }
    if (const auto left_out = bad_messages_.take(ports_.clock.now())) {
      sdk::log::error("recipe_message_unreadable",
                      {{"component", component_},
                       {"server", message.from.value},
                       {"left_out", *left_out},
                       {"do", "run the same version of Troupe on all members"}});
    }
  }
}

}  // namespace troupe::rpc
