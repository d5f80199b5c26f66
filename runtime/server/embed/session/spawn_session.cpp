#include <optional>
#include <stdexcept>
#include <utility>

#include <caf/send.hpp>

#include <troupe/base/access_policy.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/embed/session.hpp>

#include "runtime/server/embed/embedded_transport.hpp"
#include "runtime/server/embed/engine.hpp"
#include "runtime/server/embed/session/local_transport.hpp"
#include "runtime/server/embed/session/remote_thread.hpp"
#include "runtime/server/embed/session/remote_transport.hpp"
#include "runtime/server/embed/session/session_actor.hpp"

namespace troupe {
namespace {

caf::strong_actor_ptr spawn_remote_session(const caf::actor& owner, client::settings settings) {
  if (settings.servers.empty())
    throw std::invalid_argument{"troupe: spawn_session needs at least one server, as host:port"};
  return actor_api::spawn_on_remote_thread(
      owner->home_system(), [&](sdk::reactor_unit& unit, sdk::ports& ports) {
        return sdk::spawn_pinned<actor_api::session_actor>(
            unit, ports.timers, owner, settings.max_waiting,
            [&ports, settings](sdk::pinned_actor&, actor_api::transport::listener& listener) {
              return actor_api::make_remote_transport(ports, settings, listener);
            });
      });
}

/// Returns null if the deployment has ended.
caf::strong_actor_ptr spawn_local_session(const caf::actor& owner,
                                          const actor_api::local_transport::options& options) {
  caf::strong_actor_ptr session;
  const auto engine = options.engine.lock();
  if (!engine || !options.gateway) return session;
  engine->spawn([&](sdk::reactor_unit& unit, sdk::ports& ports) {
    session = sdk::spawn_pinned<actor_api::session_actor>(
        unit, ports.timers, owner, client::settings{}.max_waiting,
        [&ports, options](sdk::pinned_actor& self, actor_api::transport::listener& listener) {
          return std::make_unique<actor_api::local_transport>(self, ports, options, listener);
        });
    return session;
  });
  return session;
}

/// An actor that acts as a session which is lost at once.
caf::actor spawn_lost_session(const caf::actor& owner) {
  return owner->home_system().spawn([owner](caf::event_based_actor* self) {
    const auto reason = actor_api::session_lost_error("the deployment has ended; start it again");
    caf::anon_send(owner, session_lost{self->address(), reason.message});
    self->quit(to_caf_error(reason));
  });
}

}  // namespace

endpoint::endpoint(const embed::deployment& deployment, identities caller, std::string coordinator)
    : target_(
          embedded{.engine = deployment.engine_,
                   .caller = std::move(caller),
                   .coordinator = std::move(coordinator),
                   .has_ended =
                       [end = deployment.ended()] {
                         return end.wait_for(nanoseconds{0}) == std::future_status::ready;
                       },
                   .failure_reason = [end = deployment.ended()]() -> std::optional<std::string> {
                     if (end.get().clean) return std::nullopt;
                     return end.get().reason;
                   },
                   .open = &embed::open_embedded_transport}) {}

caf::actor spawn_session(caf::abstract_actor* owner, const endpoint& servers,
                         std::optional<milliseconds> timeout) {
  const auto owner_handle = caf::actor_cast<caf::actor>(owner);
  if (const auto* const remote = servers.remote()) {
    auto settings = *remote;
    settings.session_timeout = timeout.value_or(settings.session_timeout);
    return caf::actor_cast<caf::actor>(spawn_remote_session(owner_handle, std::move(settings)));
  }
  const auto& local = *servers.local();
  const auto engine = local.engine.lock();
  const auto session = spawn_local_session(
      owner_handle,
      {.engine = local.engine,
       .gateway = engine ? engine->coordinator(local.coordinator) : role::coordinator::actor{},
       .caller = embedded_caller(local.caller),
       .timeout = timeout.value_or(client::settings{}.session_timeout)});
  return session ? caf::actor_cast<caf::actor>(session) : spawn_lost_session(owner_handle);
}

}  // namespace troupe
