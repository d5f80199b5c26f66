#include "runtime/server/embed/engine.hpp"

#include <algorithm>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <troupe/base/text.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/available_memory.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/client/cpp/signals.hpp"
#include "runtime/server/compose/file_hashes.hpp"
#include "runtime/server/embed/operation/callbacks.hpp"
#include "runtime/base/internal/c_locale.hpp"
#include "runtime/base/observe/process_facts.hpp"
#include "runtime/server/offline/directory_owner.hpp"
#include "runtime/server/offline/restore_at_start.hpp"

namespace troupe::embed {

namespace log = sdk::log;

namespace {

/// Whose thread this is.
thread_local const engine* current = nullptr;

/// The longest that a future is waited for: more would overflow the clock.
constexpr nanoseconds for_ever = std::chrono::hours{24 * 365};
/// How much later than its timeout `wait_serving` may return, to learn the reason.
constexpr milliseconds reason_timeout{500};

/// A future's value, which is delivered when the last owner lets go. It keeps its initial value if
/// the deployment ends before it answers.
template <class T>
struct deferred_answer {
  std::promise<T> promise;
  T value;

  ~deferred_answer() { promise.set_value(std::move(value)); }
};

bool is_broadcast(const compose::planned_component& what) {
  return what.type->gives == sdk::role_ref{role::broadcast::name, role::broadcast::version};
}

bool is_tree(const compose::planned_component& what) {
  return what.type->gives.name == role::tree::name;
}

bool is_coordinator(const compose::planned_component& what) {
  return what.type->gives.name == role::coordinator::name &&
         what.type->gives.version == role::coordinator::version;
}

}  // namespace

/// What other threads may use while the reactor runs.
class engine::room {
public:
  room(engine& owner, host& here) : owner_(owner) {
    const std::lock_guard guard{owner_.mutex_};
    owner_.host_ = &here;
    owner_.monitor_ = state_monitor::actor{sdk::spawn_pinned<state_monitor>(
        here.loop().unit(), here.loop().ports().timers, here.deployment().findings_source(),
        owner_.state_)};
    if (owner_.stop_wanted_) here.deployment().stop();
  }
  /// Everything that lives on the reactor besides the components goes.
  ~room() {
    const std::lock_guard guard{owner_.mutex_};
    owner_.host_ = nullptr;
    caf::anon_send_exit(owner_.monitor_.pointer(), deployment_ended);
    owner_.monitor_.reset();
    owner_.broadcast_.reset();
    owner_.tree_ = nullptr;
    owner_.coordinators_.clear();
    owner_.recipe_hosts_.clear();
    for (const auto& one : owner_.guests_) {
      if (const auto guest = one.lock()) caf::anon_send_exit(guest, deployment_ended);
    }
    owner_.guests_.clear();
  }

  room(const room&) = delete;
  room& operator=(const room&) = delete;

private:
  engine& owner_;
};

engine::engine(caf::actor_system& system, settings added, compose::plan what, bool has_file)
    : system_(system), added_(std::move(added)), plan_(std::move(what)), has_file_(has_file),
      log_(added_.log ? std::make_shared<log_forwarder>(added_.log) : nullptr),
      state_(std::make_shared<state_publisher>(added_, log_)) {
  list_components(plan_);
}

compose::load_result engine::load(const yaml& what, const settings& added,
                                  compose::named_files files, compose::running_plugins running) {
  const auto variables = added.variables ? added.variables : config::process_environment();
  auto result = what.content()
                    ? compose::load_text(what.name(), *what.content(), added.overrides, variables,
                                         added.types, added.plugin_path, files, running)
                    : compose::load_file(what.name(), added.overrides, variables, added.types,
                                         added.plugin_path, files, running);
  if (!result.value) return result;
  if (!result.value->zookeeper_data_dir.empty()) {
    return {std::nullopt, "an embedded server does not import node.zookeeper_data_dir; run "
                          "`troupe import` first, and remove the key\n"};
  }
  compose::hash_named_files(*result.value);
  return result;
}

compose::plan_source engine::source_of(const yaml& what) const {
  return [this, what](const auto& running) {
    return load(what, added_, compose::named_files::check, &running);
  };
}

void engine::list_components(const compose::plan& running) {
  const std::lock_guard guard{mutex_};
  coordinator_names_.clear();
  recipes_.clear();
  for (const auto& one : running.components) {
    if (is_coordinator(one)) coordinator_names_.push_back(one.name);
    if (one.type->gives.name != role::recipe::name) continue;
    recipes_.push_back({one.name, one.options.has("mount") ? one.options.text("mount") : "",
                        one.wires.contains("host") ? one.wires.at("host") : "", one.type->name});
  }
  ++plan_version_;
}

bool engine::is_current_thread() noexcept { return current != nullptr; }

bool engine::on_own_thread() const noexcept { return current == this; }

// ------------------------------------------------------------ on the thread

void engine::start() {
  guard_.emplace(system_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->system_ends();
  });
  thread_ = std::thread{[self = shared_from_this()] { self->work(); }};
  if (log_) observe::register_log_target(log_);
}

void engine::work() {
  current = this;
  refuse_signals();
  const observe::log_route_scope route{log_};
  const auto how = run();
  state_->end(how);
  // From here on nothing of ours uses the actor system.
  guard_->release();
  publish(how);
  gone_.set_value();
}

outcome engine::run() {
  try {
    const internal::server_thread_locale locale;
    if (const auto bad = offline::check_directory_owner(plan_.data_dir, "APPLICATION ..."))
      return {false, false, bad->message};
    if (const auto bad = offline::restore_at_start(plan_)) return {false, false, bad->message};
    std::optional<host> here;
    {
      const keep_sigpipe as_it_is;
      here.emplace(system_, plan_, observer());
    }
    const room open{*this, *here};
    const auto ended = here->run();
    const outcome how{ended.clean, ended.stuck, ended.reason};
    // What is stuck may hold up the end of the threads for ever, and somebody waits to hear of it.
    if (how.stuck) {
      state_->end(how);
      publish(how);
    }
    return how;
  } catch (const std::exception& problem) {
    return {false, false,
            formatted("the deployment's threads could not run: {}; check the process's limits on "
                      "threads, memory and open files",
                      problem.what())};
  }
}

compose::observer engine::observer() {
  compose::observer result;
  result.on_made = [this](const auto& what, const auto& actor) { component_made(what, actor); };
  result.on_reloaded = [this](const compose::plan& running) { list_components(running); };
  if (has_file_) result.read_file = source_of(yaml::file(plan_.source));
  reactor::posix_disk root{"/"};
  result.process_status = [sink = log_, memory = sdk::available_memory(root),
                           volume = observe::volume_bytes_of(plan_.data_dir)] {
    return observe::process_status(memory, volume,
                                   sink ? sink->status() : observe::log_output_status());
  };
  result.on_ready = [this] {
    ready_told_ = true;
    follow_role();
    tell_made();  // also where one that is dispensable cannot be made
    ready_.set_value(std::nullopt);
    call_application("on_ready", added_.on_ready);
  };
  return result;
}

void engine::component_made(const compose::planned_component& what,
                            const caf::strong_actor_ptr& actor) {
  if (is_coordinator(what)) {
    const std::lock_guard guard{mutex_};
    coordinators_[what.name] = role::coordinator::actor{actor};
  }
  if (what.type->name == "gateway.rpc") {
    const std::lock_guard guard{mutex_};
    recipe_hosts_[what.name] = role::recipe::local_host{actor};
  }
  if (is_tree(what)) {
    const std::lock_guard guard{mutex_};
    if (!tree_) tree_ = caf::actor_cast<caf::actor>(actor);  // Any later one is a proxy.
  }
  const auto first = std::ranges::find_if(plan_.components, is_broadcast);
  if (first != plan_.components.end() && first->name == what.name) {
    {
      const std::lock_guard guard{mutex_};
      broadcast_ = role::broadcast::actor{actor};
    }
    if (ready_told_) follow_role();
  }
  if (++made_count_ == plan_.components.size()) tell_made();
}

void engine::follow_role() {
  const std::lock_guard guard{mutex_};
  broadcast_.send(role::broadcast::attach{monitor_});
}

void engine::tell_made() {
  if (!std::exchange(made_told_, true)) made_.set_value();
}

void engine::publish(const outcome& how) {
  if (std::exchange(published_, true)) return;
  tell_made();
  if (!ready_told_) {
    ready_.set_value(failure{how.clean ? "the deployment was stopped before it was ready"
                                       : formatted("{}: {}", plan_.source, how.reason)});
  }
  ended_.set_value(how);
  call_application("on_ended", added_.on_ended, how);
}

// --------------------------------------------------------- from any thread

void engine::request_stop() {
  const std::lock_guard guard{mutex_};
  stop_wanted_ = true;
  if (host_) host_->deployment().stop();
}

outcome engine::stop(nanoseconds within) {
  request_stop();
  const auto has_ended = [this](nanoseconds limit) {
    return ended_future_.wait_for(std::min(limit, for_ever)) == std::future_status::ready;
  };
  if (on_own_thread() && !has_ended(nanoseconds{0})) {
    throw std::logic_error{"troupe: stop() waits for the deployment's thread, and was called on it "
                           "(in on_ready?); call request_stop() there"};
  }
  if (has_ended(within)) return ended_future_.get();
  const auto ms = std::chrono::duration_cast<milliseconds>(within).count();
  return {false, true,
          formatted("the deployment did not stop within {} ms; look for a callback or handler that "
                    "blocks one of its threads",
                    ms)};
}

void engine::abandon() {
  const observe::log_route_scope route{log_};
  release_thread();
  close_callbacks();
}

void engine::close_callbacks() {
  const auto timeout = std::min(added_.stop_within, for_ever);
  const bool are_callbacks_done = state_->close(timeout);
  if (log_) observe::unregister_log_target(*log_);
  const bool is_sink_done = !log_ || log_->close(timeout);
  if (are_callbacks_done && is_sink_done) return;
  log::error("deployment_left_behind",
             {{"deployment", plan_.source},
              {"reason", is_sink_done ? "on_role or on_health has not returned"
                                      : "the log sink has not returned"},
              {"do", "its thread still runs; exit the process soon"}});
}

void engine::release_thread() {
  if (on_own_thread()) {
    request_stop();
    thread_.detach();  // it holds on to this object until it is through
    return;
  }
  const auto how = stop(added_.stop_within);
  const auto limit = how.stuck ? nanoseconds{added_.stop_within} : for_ever;
  if (gone_future_.wait_for(std::min(limit, for_ever)) == std::future_status::ready) {
    thread_.join();
    return;
  }
  log::error("deployment_left_behind", {{"deployment", plan_.source}, {"reason", how.reason},
                                        {"do", "its thread still runs; exit the process soon"}});
  thread_.detach();
}

void engine::system_ends() {
  if (gone_future_.wait_for(nanoseconds{0}) == std::future_status::ready) return;
  log::error("actor_system_ends_first",
             {{"deployment", plan_.source},
              {"reason", "its actor system is being destroyed, so the deployment is stopping"},
              {"do", "destroy the troupe::embed::deployment before its caf::actor_system"}});
  request_stop();
  // A thread that is stuck must not find the memory of the system given to others.
  gone_future_.wait();
}

// ------------------------------------------------------------------ its use

std::optional<failure> engine::wait_serving(nanoseconds within) {
  if (state_->current_role() != server_role::none) return std::nullopt;
  if (is_current_thread()) return failure{would_wait};
  if (std::ranges::none_of(plan_.components, is_broadcast))
    return failure{plan_.source + ": no component has the role broadcast; add one"};
  if (state_->wait_serving(std::min(within, for_ever))) return std::nullopt;
  std::string reason = "it has not finished its start";
  if (made_future_.wait_for(nanoseconds{0}) == std::future_status::ready) {
    auto asked = query_health();
    if (asked.wait_for(reason_timeout) == std::future_status::ready)
      if (auto text = asked.get().reason; !text.empty()) reason = std::move(text);
  }
  return failure{
      formatted("{} does not serve: {}", plan_.source, state_->end_reason().value_or(reason))};
}

std::future<health_report> engine::query_health() {
  if (!on_own_thread()) made_future_.wait();
  const auto answer = std::make_shared<deferred_answer<health_report>>();
  answer->value.reason = state_->end_reason().value_or(answer->value.reason);
  const std::lock_guard guard{mutex_};
  monitor_.send(
      health_query{[answer](health_report report) { answer->value = std::move(report); }});
  return answer->promise.get_future();
}

std::future<metrics_report> engine::query_metrics() {
  if (!on_own_thread()) made_future_.wait();
  const auto answer = std::make_shared<deferred_answer<metrics_report>>();
  const std::lock_guard guard{mutex_};
  if (host_) {
    host_->deployment().collect_metrics(
        [answer](metrics_report report) { answer->value = std::move(report); });
  }
  return answer->promise.get_future();
}

role::broadcast::actor engine::main_broadcast() const {
  const std::lock_guard guard{mutex_};
  return broadcast_;
}

engine::backup_route engine::route_for_backup() const {
  made_future_.wait();
  const std::lock_guard guard{mutex_};
  return {tree_, coordinator_names_.empty() ? "" : coordinator_names_.front()};
}

std::string engine::coordinator_named(const std::string& name) const {
  const std::lock_guard guard{mutex_};
  const auto& names = coordinator_names_;
  if (names.empty()) {
    throw std::invalid_argument{plan_.source +
                                ": no component has the role coordinator; add one of type "
                                "gateway.local"};
  }
  if (name.empty() && names.size() == 1) return names.front();
  if (std::find(names.begin(), names.end(), name) != names.end()) return name;
  throw std::invalid_argument{
      plan_.source +
      (name.empty() ? ": several components have the role coordinator; name one of "
                    : formatted(": no coordinator is called '{}'; use one of: ", name)) +
      joined(names, ", ")};
}

role::coordinator::actor engine::coordinator(const std::string& name) {
  const auto known = coordinator_named(name);
  if (on_own_thread() && made_future_.wait_for(nanoseconds{0}) != std::future_status::ready) {
    throw std::logic_error{"troupe: coordinator() waits until all components are constructed, so "
                           "it cannot be called from a component's constructor"};
  }
  made_future_.wait();
  const std::lock_guard guard{mutex_};
  const auto found = coordinators_.find(known);
  return found == coordinators_.end() ? role::coordinator::actor{} : found->second;
}

result<role::recipe::local_host> engine::host_of(const std::string& component) {
  const std::lock_guard guard{mutex_};
  for (const auto& recipe : recipes_) {
    if (recipe.name == component) return running_host(recipe);
  }
  const auto known = joined(recipes_, ", ", [](const auto& recipe) { return recipe.name; });
  return failure{
      formatted("{} has no recipe of that name{}", plan_.source,
                known.empty() ? "; add the recipe to it" : "; its recipes are: " + known)};
}

result<role::recipe::local_host> engine::host_at(const std::string& mount) {
  const std::lock_guard guard{mutex_};
  for (const auto& recipe : recipes_) {
    if (recipe.mount == mount) return running_host(recipe);
  }
  const auto known = joined(recipes_, ", ", [](const auto& recipe) { return recipe.mount; });
  return failure{
      formatted("{} mounts no recipe at {}; add the recipe, or set the request's `mount`{}",
                plan_.source, mount, known.empty() ? "" : " to one of " + known)};
}

std::vector<troupe::client::mount> engine::mounts() {
  std::vector<troupe::client::mount> all;
  const std::lock_guard guard{mutex_};
  for (const auto& recipe : recipes_)
    if (!recipe.mount.empty()) all.push_back({recipe.mount, recipe.name, recipe.type});
  return all;
}

result<role::recipe::local_host> engine::running_host(const hosted_recipe& recipe) const {
  const auto found = recipe_hosts_.find(recipe.host);
  if (found == recipe_hosts_.end())
    return failure{
        formatted("the host of recipe {} is not a running gateway.rpc; check that the deployment "
                  "is running and that the recipe's `wires.host` names a component of that type",
                  recipe.name)};
  return found->second;
}

std::future<std::vector<component_status>> engine::status() {
  const auto answer = std::make_shared<deferred_answer<std::vector<component_status>>>();
  const std::lock_guard guard{mutex_};
  if (host_) {
    host_->deployment().collect_status([answer](std::vector<compose::component_status> all) {
      for (auto& one : all) {
        answer->value.push_back({std::move(one.name), std::move(one.type), one.ready, one.restarts,
                                 std::move(one.facts)});
      }
    });
  }
  return answer->promise.get_future();
}

std::future<reload_report> engine::reload(const std::optional<yaml>& edited, bool dry_run) {
  const auto answer = std::make_shared<deferred_answer<reload_report>>();
  answer->value = {reload_report::status::unavailable, server_id{plan_.node_id}, plan_.source,
                   dry_run, {}, "the deployment has ended; start it again\n"};
  auto result = answer->promise.get_future();
  if (!on_own_thread()) made_future_.wait();
  const std::lock_guard guard{mutex_};
  if (host_) {
    host_->deployment().reload(
        {dry_run, "application",
         [answer](reload_report report) { answer->value = std::move(report); },
         edited ? source_of(*edited) : compose::plan_source{}});
  }
  return result;
}

bool engine::spawn(
    const std::function<caf::strong_actor_ptr(sdk::reactor_unit&, sdk::ports&)>& make) {
  made_future_.wait();
  const std::lock_guard guard{mutex_};
  if (!host_) return false;
  if (guests_.size() >= guests_limit_) {
    std::erase_if(guests_, [](const auto& one) { return one.lock() == nullptr; });
    guests_limit_ = std::max<std::size_t>(64, guests_.size() * 2);
  }
  const auto guest = make(host_->loop().unit(), host_->loop().ports());
  guests_.emplace_back(guest.get());
  return true;
}

}  // namespace troupe::embed
