#include "runtime/server/embed/session/local_recipe_calls.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <troupe/client/find_mount.hpp>

#include "runtime/server/embed/engine.hpp"

namespace troupe::actor_api {
namespace {

constexpr milliseconds ready_poll_interval{10};

}  // namespace

local_recipe_calls::local_recipe_calls(sdk::pinned_actor& self, sdk::ports& ports,
                                       std::weak_ptr<embed::engine> engine, identities caller,
                                       transport::listener& listener)
    : self_(self), reply_to_(caf::actor_cast<caf::strong_actor_ptr>(&self)), ports_(ports),
      engine_(std::move(engine)), caller_(std::move(caller)), listener_(listener) {}

local_recipe_calls::~local_recipe_calls() {
  for (const auto& [id, host] : sent_)
    host.send(role::recipe::cancel{reply_to_, id});
  // A monitor occupies memory in the monitored actor until it is removed.
  for (const auto& host : monitored_hosts_)
    self_.demonitor(host);
}

void local_recipe_calls::on_opened(session_id session) {
  session_ = session;
  dispatch_held();
}

void local_recipe_calls::call(std::uint64_t id, encoded_call&& request) {
  if (session_ && held_.empty() && dispatch(id, request, request.wait)) return;
  held_.emplace(id, held_call{std::move(request), ports_.clock.now()});
  if (session_) ready_poll_ = ports_.timers.after(ready_poll_interval, [this] { dispatch_held(); });
}

void local_recipe_calls::dispatch_held() {
  while (!held_.empty()) {
    auto entry = held_.extract(held_.begin());
    const auto& [request, since] = entry.mapped();
    const auto spent = std::chrono::duration_cast<milliseconds>(ports_.clock.now() - since);
    const auto wait =
        request.wait.count() > 0 ? std::max(request.wait - spent, milliseconds{0}) : request.wait;
    if (dispatch(entry.key(), request, wait)) continue;
    held_.insert(std::move(entry));
    ready_poll_ = ports_.timers.after(ready_poll_interval, [this] { dispatch_held(); });
    return;
  }
}

std::optional<result<std::string>> local_recipe_calls::mount_of(const encoded_call& request) {
  if (!request.finds_mount) return result<std::string>{request.mount};
  const auto wanted = client::default_component::of(*request.method);
  if (const auto found = found_mounts_.find(wanted.label()); found != found_mounts_.end())
    return result<std::string>{found->second};
  const auto engine = engine_.lock();
  if (!engine || !engine->is_ready()) return std::nullopt;
  auto mount = client::find_mount(engine->mounts(), wanted, "`mount`");
  if (mount) found_mounts_.emplace(wanted.label(), *mount);
  return mount;
}

bool local_recipe_calls::dispatch(std::uint64_t id, const encoded_call& request,
                                  milliseconds wait) {
  const auto found = mount_of(request);
  if (!found) return false;
  if (!*found) {
    listener_.on_call_answer(
        id, to_call_error(error_code::no_node, found->error().message, request.mount));
    return true;
  }
  const std::string& mount = **found;
  auto cached = hosts_.find(mount);
  if (cached == hosts_.end()) {
    const auto engine = engine_.lock();
    if (!engine || !engine->is_ready()) return false;
    auto host = engine->host_at(mount);
    if (!host) {
      listener_.on_call_answer(id, to_call_error(error_code::no_node, host.error().message, mount));
      return true;
    }
    const auto host_actor = caf::actor_cast<caf::actor>(host->pointer());
    if (monitored_hosts_.insert(host_actor.address()).second) self_.monitor(host_actor);
    cached = hosts_.emplace(mount, *std::move(host)).first;
  }
  sent_.emplace(id, cached->second);
  cached->second.send(role::recipe::invoke{mount,
                                           {.from = reply_to_,
                                            .number = id,
                                            .interface_id = request.method->interface_id,
                                            .method = request.method->ordinal,
                                            .params = params_for_attempt(request, id, wait),
                                            .session = session_,
                                            .who = caller_,
                                            .request_id = id}});
  return true;
}

void local_recipe_calls::cancel(std::uint64_t id) {
  held_.erase(id);
  if (const auto entry = sent_.extract(id))
    entry.mapped().send(role::recipe::cancel{reply_to_, id});
}

void local_recipe_calls::fail_all(const call_error& error) {
  while (!held_.empty() || !sent_.empty()) {
    const auto id = sent_.empty() ? held_.begin()->first : sent_.begin()->first;
    cancel(id);
    listener_.on_call_answer(id, error);
  }
}

void local_recipe_calls::on_answer(role::recipe::answered& answer) {
  if (sent_.erase(answer.call) == 0) return;
  if (answer.error == error_code::ok)
    return listener_.on_call_answer(answer.call, std::move(answer.results));
  // A reload may have moved the mount to another host.
  if (answer.error == error_code::no_node) hosts_.clear();
  auto error = to_call_error(answer.error, std::move(answer.why), std::move(answer.about.path));
  error.limit = answer.about.limit;
  error.size = answer.about.size;
  error.recipe_code = std::move(answer.about.recipe_code);
  listener_.on_call_answer(answer.call, std::move(error));
}

void local_recipe_calls::on_down(const caf::actor_addr& source) {
  if (monitored_hosts_.erase(source) == 0) return;
  hosts_.clear();
  std::vector<std::uint64_t> lost;
  for (const auto& [id, host] : sent_)
    if (host.pointer()->address() == source) lost.push_back(id);
  const auto error = to_call_error({.what = client::fault::connection_lost,
                                    .text = "the recipe's gateway.rpc has ended; the call may have "
                                            "taken effect, so check that before you repeat it"});
  for (const auto id : lost)
    if (sent_.erase(id) > 0) listener_.on_call_answer(id, error);
}

}  // namespace troupe::actor_api
