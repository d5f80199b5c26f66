#include "runtime/server/embed/embedded_transport.hpp"

#include <chrono>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/client/find_mount.hpp>
#include <troupe/client/znodes.hpp>

#include "runtime/server/embed/client_actor.hpp"
#include "runtime/server/embed/client_core.hpp"
#include "runtime/server/embed/engine.hpp"
#include "runtime/server/embed/recipe_caller.hpp"

namespace troupe::embed {
namespace {

constexpr const char* no_deployment_text = "the deployment has ended; start it again";

class embedded_transport final : public client::blocking_transport {
public:
  embedded_transport(const std::weak_ptr<engine>& server, std::shared_ptr<client_core> core)
      : engine_(server), core_(std::move(core)), recipes_(server) {}
  /// Does not wait for the session's end.
  ~embedded_transport() override { core_->leave(); }

  call_result<client::answer> submit(tree_call request, const client::call_limit& limit) override {
    return core_->submit(std::move(request), limit);
  }

  call_result<blob> invoke(const encoded_call& request, const client::call_limit& limit) override {
    return core_->call(core_->next_id(), request, limit);
  }

  call_result<std::string> invoke_json(const std::string& component, const std::string& method,
                                       std::string_view json) override {
    if (const auto opened = core_->wait_open({}); !opened) return opened.error();
    return recipes_.call(*core_, component, method, json);
  }

  call_result<std::string> mount_of(const method_info& method,
                                    const client::call_limit& limit) override {
    if (const auto opened = core_->wait_open(limit); !opened) return opened.error();
    const auto server = engine_.lock();
    if (!server) return actor_api::session_lost_error(no_deployment_text);
    const auto found = client::find_mount(server->mounts(), client::default_component::of(method),
                                          "a request's `mount`");
    if (!found) return to_call_error(error_code::no_node, found.error().message);
    return *found;
  }

  bool await_connection(milliseconds timeout, std::string& reason,
                        const std::stop_token& stop) override {
    const auto opened =
        core_->wait_open({.stop = stop, .deadline = std::chrono::steady_clock::now() + timeout});
    if (!opened) reason = opened.error().message;
    return opened.ok();
  }

  call_result<void> close() override {
    const auto before = core_->state();
    if (before == client::session_state::closed) return {};
    core_->closing();
    if (before == client::session_state::connecting) {
      core_->closed();
      core_->leave();
      return {};
    }
    const auto reply = core_->submit({write_op{close_session_op{}}}, {});
    if (!reply) return reply.error();
    if (!reply->ok()) return to_call_error(reply->why);
    core_->closed();
    return {};
  }

  client::session_state state() override { return core_->state(); }
  session_id id() override { return core_->session(); }
  /// A recipe's answer has no zxid, so a read provides an upper bound.
  zxid seen() override {
    const znodes::exists root{.path = "/", .freshness = client::freshness::local()};
    const auto reply = core_->submit(request_traits<znodes::exists>::encode(root), {});
    return reply ? reply->zxid : zxid{};
  }
  client::blocking_session* native() noexcept override { return nullptr; }

private:
  const std::weak_ptr<engine> engine_;
  const std::shared_ptr<client_core> core_;
  recipe_caller recipes_;
};

}  // namespace

std::shared_ptr<client::blocking_transport>
open_embedded_transport(const endpoint::embedded& server, client::listener events,
                        milliseconds session_timeout) {
  const auto core = std::make_shared<client_core>(std::move(events));
  auto transport = std::make_shared<embedded_transport>(server.engine, core);
  if (engine::is_current_thread()) {
    core->lose(engine::would_wait);
    return transport;
  }
  const auto running = server.engine.lock();
  const actor_api::local_transport::options options{
      .engine = server.engine,
      .gateway = running ? running->coordinator(server.coordinator) : role::coordinator::actor{},
      .caller = embedded_caller(server.caller),
      .timeout = session_timeout,
      .predicts_expiry = false};
  const auto spawn = [&](sdk::reactor_unit& unit, sdk::ports& ports) {
    return sdk::spawn_pinned<client_actor>(unit, ports, options, core);
  };
  if (!options.gateway || !running->spawn(spawn))
    core->lose(formatted("no session was opened: {}", no_deployment_text));
  return transport;
}

}  // namespace troupe::embed
