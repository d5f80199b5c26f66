#include "runtime/server/embed/recipe_caller.hpp"

#include <functional>
#include <future>
#include <optional>

#include <caf/system_messages.hpp>

#include <troupe/base/text.hpp>
#include <troupe/sdk/actor.hpp>

#include "runtime/server/embed/client_core.hpp"
#include "runtime/server/embed/engine.hpp"

namespace troupe::embed {
namespace {

/// Sends one request to a host and hands the reply to a waiting thread. The thread gets nothing if
/// the host or the deployment ends first.
template <class Reply>
class host_request_actor final : public sdk::pinned_actor {
public:
  using sender = std::function<void(const handle<Reply>& reply_to)>;

  host_request_actor(caf::actor_config& config, sdk::reactor_unit& home,
                     role::recipe::local_host host, sender send_request,
                     std::promise<std::optional<Reply>> waiting)
      : sdk::pinned_actor(config, home, 0, {}), host_(std::move(host)),
        send_request_(std::move(send_request)), waiting_(std::move(waiting)) {}

  caf::behavior make_behavior() override {
    set_down_handler([this](const caf::down_msg&) { quit(); });
    const auto host = caf::actor_cast<caf::actor>(host_.pointer());
    monitor(host);
    send_request_(self<handle<Reply>>());
    return handlers<handle<Reply>>([this](Reply& reply) {
      reply_ = std::move(reply);
      demonitor(caf::actor_cast<caf::actor>(host_.pointer()));
      quit();
    });
  }
  void on_exit() override {
    host_.reset();
    send_request_ = nullptr;
    waiting_.set_value(std::exchange(reply_, std::nullopt));
  }
  const char* name() const override { return "troupe.recipe_call"; }

private:
  role::recipe::local_host host_;
  sender send_request_;
  std::promise<std::optional<Reply>> waiting_;
  std::optional<Reply> reply_;
};

template <class Reply>
call_result<Reply> ask_host(engine& deployment, const role::recipe::local_host& host,
                            typename host_request_actor<Reply>::sender send_request) {
  std::promise<std::optional<Reply>> waiting;
  auto future = waiting.get_future();
  const bool spawned = deployment.spawn([&](sdk::reactor_unit& unit, sdk::ports&) {
    return sdk::spawn_pinned<host_request_actor<Reply>>(unit, host, std::move(send_request),
                                                        std::move(waiting));
  });
  auto reply = spawned ? future.get() : std::nullopt;
  if (!reply)
    return actor_api::session_lost_error(
        "the call was not sent, because the recipe's gateway.rpc component or the whole "
        "deployment has ended; see the deployment's log for the reason");
  return *std::move(reply);
}

/// Converts a recipe's refusal, or a mistake in the call such as `unknown_field`.
call_error json_call_error(const sdk::json_error& why) {
  if (why.from_recipe) return {client::fault::refused, why.code, why.message};
  auto converted = to_call_error(error_code::bad_arguments, why.message);
  converted.recipe_code = why.code;
  return converted;
}

}  // namespace

call_result<std::string> recipe_caller::call(client_core& session, const std::string& component,
                                             const std::string& method, std::string_view json) {
  auto results = invoke(session, component, method, json);
  if (results) return results;
  auto why = results.error();
  why.message = formatted("call {} {}: {}", component, method, why.message);
  return why;
}

call_result<std::string> recipe_caller::invoke(client_core& session, const std::string& component,
                                               const std::string& method, std::string_view json) {
  const auto deployment = engine_.lock();
  if (!deployment) return actor_api::session_lost_error("the deployment has ended; start it again");
  const auto host = deployment->host_of(component);
  if (!host) return to_call_error(error_code::no_node, host.error().message);
  const auto recipe = find(*deployment, *host, component);
  if (!recipe) return recipe.error();
  const auto found = recipe->schema.find(method);
  if (!found) return json_call_error(found.error());

  const auto id = session.next_id();
  const auto params = recipe->schema.encode(**found, json, id);
  if (!params) return json_call_error(params.error());
  // The parameters have their id and wait already. The call ends before `info` does.
  const method_info info{method, (*found)->interface_id, (*found)->ordinal, {}, std::nullopt};
  const auto reply =
      session.call(id, {&info, recipe->mount, milliseconds{params->wait_ms}, params->message}, {});
  if (!reply) return reply.error();
  auto results = recipe->schema.decode(**found, *reply);
  if (!results) return json_call_error(results.error());
  return *std::move(results);
}

call_result<recipe_caller::known_recipe> recipe_caller::find(engine& deployment,
                                                             const role::recipe::local_host& host,
                                                             const std::string& component) {
  const std::lock_guard guard{mutex_};
  const auto version = deployment.plan_version();
  if (std::exchange(plan_version_, version) != version) known_.clear();
  if (const auto found = known_.find(component); found != known_.end()) return found->second;
  const auto mounts = ask_host<role::recipe::mounts_listed>(
      deployment, host, [&](const auto& from) { host.send(role::recipe::list_mounts{from}); });
  if (!mounts) return mounts.error();
  for (const auto& one : mounts->all) {
    if (one.component != component || !one.recipe) continue;
    const auto schema = sdk::recipe_schema::load(one.schema, one.interfaces);
    if (!schema) return to_call_error(error_code::unimplemented, schema.error().message);
    return known_.emplace(component, known_recipe{one.mount, *schema}).first->second;
  }
  return to_call_error(error_code::no_node,
                       "the recipe has failed or is not mounted yet; see deployment::status");
}

}  // namespace troupe::embed
