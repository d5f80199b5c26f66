#include <troupe/embed/client.hpp>

#include <utility>

#include <troupe/base/access_policy.hpp>

#include "runtime/server/embed/client_actor.hpp"
#include "runtime/server/embed/client_core.hpp"
#include "runtime/server/embed/engine.hpp"
#include "runtime/server/embed/recipe_caller.hpp"

namespace troupe::embed {
namespace {

/// The problem of a request struct that the client did not send, or that got no answer.
troupe::client::problem unanswered_problem(const error& why) {
  using troupe::client::fault;
  return {.what = engine::is_current_thread() ? fault::bad_arguments : fault::session_lost,
          .text = why.message};
}

}  // namespace

answer<client> client::open(const deployment& where, client_settings how) {
  if (engine::is_current_thread()) {
    return error{std::nullopt, engine::would_wait};
  }
  const auto gateway = where.engine_->coordinator(how.coordinator);
  const actor_api::local_transport::options options{
      where.engine_, gateway, embedded_caller(how.who), how.session_timeout, false};
  auto recipes = std::make_shared<recipe_caller>(where.engine_);
  auto core = std::make_shared<client_core>(std::move(how));
  const auto spawn = [&](sdk::reactor_unit& unit, sdk::ports& ports) {
    return sdk::spawn_pinned<client_actor>(unit, ports, options, core);
  };
  const bool spawned = gateway && where.engine_->spawn(spawn);
  if (!spawned)
    return error{std::nullopt, "no session was opened: the deployment has ended; start it again"};
  if (auto why = core->wait_open()) {
    core->leave();
    return *std::move(why);
  }
  return client{std::move(core), std::move(recipes)};
}

client::~client() {
  if (core_) core_->leave();
}

client& client::operator=(client&& other) noexcept {
  std::swap(core_, other.core_);
  std::swap(recipes_, other.recipes_);
  return *this;
}

session_id client::session() const { return core_->session(); }

milliseconds client::session_timeout() const { return core_->session_timeout(); }

troupe::client::answer client::send(tree_call request) {
  auto reply = core_->submit(std::move(request));
  if (reply) return *std::move(reply);
  troupe::client::answer failed;
  failed.why = unanswered_problem(reply.error());
  return failed;
}

call_result<blob> client::send(encoded_call request) {
  auto reply = core_->call(core_->next_id(), std::move(request));
  if (!reply) return to_call_error(unanswered_problem(reply.error()));
  return *std::move(reply);
}

answer<std::string> client::call(const std::string& component, const std::string& method,
                                 std::string_view json) {
  if (engine::is_current_thread()) return error{std::nullopt, engine::would_wait};
  if (auto why = core_->ended()) return *std::move(why);
  return recipes_->call(*core_, component, method, json);
}

answer<zxid> client::close() {
  core_->closing();
  const auto reply = core_->submit({write_op{close_session_op{}}});
  const std::string subject = "close the session: ";
  if (!reply) return error{reply.error().code, subject + reply.error().message};
  const auto code = reply->writes.front().error;
  if (code != error_code::ok) return error{code, subject + std::string{to_string(code)}};
  core_->closed();
  return reply->zxid;
}

}  // namespace troupe::embed
