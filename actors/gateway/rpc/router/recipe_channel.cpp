#include "actors/gateway/rpc/router/recipe_channel.hpp"

#include <utility>
#include <variant>

#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/gateway/rpc/codec/recipe_link.hpp"

namespace troupe::rpc {
namespace {

/// The pause before the router repeats a call that was answered with `not_leader`.
constexpr nanoseconds retry_delay = std::chrono::milliseconds{50};
constexpr nanoseconds recipe_handover_wait = std::chrono::seconds{5};

}  // namespace

recipe_channel::recipe_channel(const sdk::component_context& context,
                               const role::broadcast::serving_changed& server,
                               std::shared_ptr<sdk::auditor> audit, gateway owner)
    : owner_(std::move(owner)), server_(server),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      peers_(context.wire<role::peer::actor>("peer")), ports_(context.ports),
      component_(context.name),
      router_(std::make_shared<call_router>(router_ports(context), std::move(audit))) {}

call_router::ports recipe_channel::router_ports(const sdk::component_context& context) {
  return {[this] { return role::recipe::caller{owner_.self()}; },
          [this](server_id to, std::uint64_t link, const recipe_message& message) {
            peers_.send(
                role::peer::send{role::peer::channel::recipes, to, link, {codec::encode(message)}});
          },
          [this] {
            retry_ =
                ports_.timers.after(retry_delay, [self = handle<recipes_again>{owner_.self()}] {
                  self.send(recipes_again{});
                });
          },
          [this] { return ports_.entropy.number(); },
          [this] { return ports_.clock.now(); },
          owner_.check_session,
          [this, time = sdk::ensemble_clock_of(context)] {
            return time->is_set() ? std::optional{time->elapsed(ports_.clock)} : std::nullopt;
          }};
}

void recipe_channel::attach() {
  if (!peers_) return;
  peers_.send(role::peer::attach{role::peer::channel::recipes, role::peer::client{owner_.self()}});
}

void recipe_channel::close() {
  retry_.reset();
  router_->close();
}

void recipe_channel::on(const role::recipe::mounted& message) {
  router_->on(message);
  report_new_era();
  // A gateway without recipes may have started later, and taken the channel.
  attach();
}

void recipe_channel::unmount(const std::string& mount) {
  router_->unmount(mount);
  report_new_era();
}

void recipe_channel::report_new_era() {
  const auto era = router_->mounts().era();
  if (std::exchange(reported_era_, era) != era) owner_.era_changed();
}

void recipe_channel::find_leader() {
  ++leader_token_;
  // A gateway without recipes may have started after the last mount, and taken the channel.
  if (server_.serving && !router_->mounts().list().empty()) attach();
  router_->expect_handover_until(ports_.clock.now() + recipe_handover_wait);
  router_->leader_is(std::nullopt, server_.serving && server_.leading);
  if (server_.serving && peers_)
    broadcast_.send(role::broadcast::inspect{role::broadcast::asker{owner_.self()}, leader_token_});
}

void recipe_channel::on(const role::broadcast::inspection& message) {
  if (message.token != leader_token_) return;
  router_->epoch_is(message.epoch);
  report_new_era();
  if (!server_.leading) router_->leader_is(message.leader, false);
}

/// The forwarding member has the recipe, so the deployments differ or the recipe fails here.
void recipe_channel::log_if_missing(server_id from, const std::string& mount) {
  if (!server_.leading || router_->mounts().contains(mount) || router_->awaits_handover(mount))
    return;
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

void recipe_channel::on(const role::peer::received& message) {
  for (const auto& bytes : message.messages) {
    if (auto decoded = codec::decode(bytes)) {
      if (const auto* call = std::get_if<remote_call>(&*decoded))
        log_if_missing(message.from, call->mount);
      router_->received(message.from, *std::move(decoded));
    } else if (const auto left_out = bad_messages_.take(ports_.clock.now())) {
      sdk::log::error("recipe_message_unreadable",
                      {{"component", component_},
                       {"server", message.from.value},
                       {"left_out", *left_out},
                       {"do", "run the same version of Troupe on all members"}});
    }
  }
}

}  // namespace troupe::rpc
