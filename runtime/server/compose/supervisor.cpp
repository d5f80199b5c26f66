#include "runtime/server/compose/supervisor.hpp"

#include <algorithm>
#include <chrono>
#include <exception>

#include <caf/send.hpp>
#include <caf/system_messages.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/handler_scope.hpp>
#include <troupe/sdk/file_option.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/reconfigure.hpp>

#include "runtime/base/internal/local_admins.hpp"

namespace troupe::compose {

namespace component = role::component;
namespace log = sdk::log;
using namespace std::chrono_literals;

namespace {

/// How long one component may take to finish what it has accepted.
constexpr auto stop_deadline = 10s;
constexpr auto first_restart_delay = 100ms;
constexpr auto longest_restart_delay = 30s;

/// A recipe cannot watch its own constructor.
sdk::component_instance construct(const sdk::component_type& type,
                                  sdk::component_context& context) {
  if (type.gives.name != role::recipe::name || !context.options.has("watchdog"))
    return type.factory(context);
  const auto owner = sdk::make_handler_owner(context, context.options.duration("watchdog"));
  const sdk::handler_scope running{*owner, sdk::handler_kind::message, "its constructor"};
  return type.factory(context);
}

std::map<std::string, std::string> mount_types_of(const plan& deployed) {
  std::map<std::string, std::string> types;
  for (const auto& planned : deployed.components)
    if (const auto mount = mount_of(planned); !mount.empty()) types[mount] = planned.type->name;
  return types;
}

}  // namespace

supervisor::supervisor(caf::actor_config& config, sdk::reactor_unit& home, const plan& what,
                       std::vector<place> places, const sdk::deployment_info& info,
                       component_archive& archive, observer owner)
    : sdk::pinned_actor(config, home, 0, {}), plan_(what), places_(std::move(places)), info_(info),
      archive_(archive), owner_(std::move(owner)), started_(places_.front().ports->clock.now()) {
  failures_.configure(plan_);
}

caf::behavior supervisor::make_behavior() {
  set_down_handler([this](const caf::down_msg& message) { component_down(message); });
  myself_ = self<component::supervisor>();
  start_all();
  return handlers<component::supervisor, supervisor_handle, role::overview::actor,
                  role::failures::actor, role::usage::actor, role::members::actor,
                  role::clients::actor, role::reload::actor, role::findings::actor>(
      [this](const role::findings::request& m) { reports_.poll([this, m] { give_findings(m); }); },
      [this](const role::members::request& m) { reports_.on(m); },
      [this](const role::members::links& m) {
        reports_.on(m);
        clients_.on(m);
        usage_poll_.on(m);
      },
      [this](const role::clients::subscribe& m) { clients_.on(m); },
      [this](const role::clients::request& m) { clients_.on(m); },
      [this](role::clients::answer& m) { clients_.on(m); },
      [this](role::clients::received& m) {
        usage_poll::handles(m.message) ? usage_poll_.on(m) : clients_.on(m);
      },
      [this](role::members::received& m) { reports_.on(m); },
      [this](reload_request& m) { reloader_.request(std::move(m)); },
      [this](const role::reload::request& m) {
        reloader_.request({m.dry_run, "command", [m](reload_report report) {
                             m.to.send(role::reload::finished{m.token, std::move(report)});
                           }});
      },
      [this](const role::reload::subscribe& m) { mount_listeners_[m.component] = m.listener; },
      [this](role::usage::sample& m) { usage_.update(std::move(m)); },
      [this](const role::usage::request& m) {
        if (m.of_all_members) return usage_poll_.request(m.to);
        collect([this, m](const auto& all) { m.to.send(usage_.report(overview(0, all))); });
      },
      [this](const role::failures::subscribe& m) { failures_.subscribe(m); },
      [this](const component::ready& m) { component_ready(m.component); },
      [](const component::
             stopped&) { /* the actor's end follows, and says which instance it was */ },
      [this](const component::failed& m) { component_failed(m.component, m.reason); },
      [this](const component::status_report& m) { add_status(m); },
      [this](const stop_deployment&) { stop({}); },
      [this](const abandon_deployment&) { abandon(); },
      [this](const collect_status& m) { collect(m.answer); },
      [this](const collect_metrics& m) { give_metrics(m); },
      [this](const role::overview::request& m) { give_overview(m); });
}

void supervisor::on_exit() {
  // Handles go in reverse wiring order, and the one to itself last: it would keep this actor alive.
  while (!members_.empty())
    members_.pop_back();
  collections_.clear();
  failures_.close();
  reports_.close();
  clients_.close();
  usage_poll_.close();
  reloader_.abandon();
  mount_listeners_.clear();
  deadline_.reset();
  myself_.reset();
}

std::optional<std::size_t> supervisor::index_of(std::uint32_t number) const {
  const auto found = std::ranges::find(members_, number, &member::number);
  if (found == members_.end()) return std::nullopt;
  return static_cast<std::size_t>(found - members_.begin());
}

supervisor::member& supervisor::named(const std::string& component) {
  const auto* const planned = plan_.find(component);
  TROUPE_CHECK(planned != nullptr, "a reload names only components of the running plan");
  return members_[static_cast<std::size_t>(planned - plan_.components.data())];
}

// ------------------------------------------------------------------- start

void supervisor::start_all() {
  measure_deployment();
  info_.mounts->set_own(mount_types_of(plan_));
  members_.resize(plan_.components.size());
  for (std::size_t i = 0; i < members_.size(); ++i) {
    members_[i].number = next_number_++;
    measure(i);
    make(i);
  }
  for (const auto& one : members_)
    one.actor.send(component::start{});
}

void supervisor::make(std::size_t index) {
  const auto& planned = plan_.components[index];
  auto& target = members_[index];
  const auto& where = places_.at(planned.reactor);
  if (target.options == nullptr) target.options = &archive_.options.emplace_back(planned.options);
  sdk::component_context context{planned.name,    target.number,
                                 *target.options, *where.ports,
                                 *where.unit,     myself_,
                                 info_,           {},
                                 target.metrics,  self<role::overview::actor>()};
  context.plugin = planned.type->plugin;
  context.plugin_version = planned.type->plugin_version;
  context.type = planned.type->name;
  for (const auto& [wire, giver] : planned.wires)
    context.wires[wire] = named(giver).actor.pointer();
  target.planned = &planned;
  target.ready = target.stopped = target.failed = false;
  try {
    target.actor = component::actor{construct(*planned.type, context).actor};
  } catch (const std::exception& problem) {
    cannot_make(index, problem.what());
    return;
  }
  monitor(caf::actor_cast<caf::actor>(target.actor.pointer()));
  if (owner_.on_made) owner_.on_made(planned, target.actor.pointer());
}

/// The failure is a message like others, because the actor that makes components is not itself
/// ready for one here.
void supervisor::cannot_make(std::size_t index, const std::string& why) {
  auto& target = members_[index];
  target.actor.reset();
  target.stopped = true;
  myself_.send(component::failed{target.number, "cannot be created: " + why});
}

void supervisor::component_ready(std::uint32_t number) {
  const auto index = index_of(number);
  if (!index) return;
  auto& target = members_[*index];
  target.ready = true;
  target.on_trial = false;
  reports_.deployment_changed();
  failures_.ready(*target.planned);
  if (ready_) return reloader_.started(target.planned->name);
  const bool all = std::all_of(members_.begin(), members_.end(), [](const member& m) {
    return m.ready || m.planned->type->on_failure == sdk::failure_policy::dispensable;
  });
  if (!all || stopping_) return;
  ready_ = true;
  log::info("ready", {{"deployment", plan_.source}, {"components", members_.size()}});
  if (owner_.on_ready) owner_.on_ready();
  reloader_.open();
}

// ----------------------------------------------------------------- failure

void supervisor::component_failed(std::uint32_t number, const std::string& reason) {
  const auto index = index_of(number);
  if (!index) return;
  auto& target = members_[*index];
  log::error("component_failed", {{"component", target.planned->name},
                                  {"type", target.planned->type->name},
                                  {"reason", reason},
                                  {"do", "if the reason names no remedy, check the component's "
                                         "options, or report a bug"}});
  target.failed = true;
  failures_.failed(*target.planned, reason, target.ready);
  reloader_.failed(target.planned->name, reason);
  expect_no_status(number);
  const auto why = formatted("component '{}' ({}): {}", target.planned->name,
                             target.planned->type->name, reason);
  if (stopping_) {
    if (target.stopped) return;
    if (target.planned->type->on_failure != sdk::failure_policy::dispensable) not_clean(why);
    component_stopped(number);
    return;
  }
  if (target.retiring) return;  // Its end follows.
  // A component that never worked would fail in the same way again: a port in use, a path. One that
  // nobody waits for may as well try.
  const auto policy = target.planned->type->on_failure;
  const bool can_restart = policy == sdk::failure_policy::dispensable || target.on_trial ||
                           (policy == sdk::failure_policy::restart && ready_);
  if (can_restart) {
    restart(*index);
  } else {
    target.stopped = true;
    stop({.clean = false, .reason = why});
  }
}

void supervisor::component_down(const caf::down_msg& message) {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    auto& one = members_[i];
    if (!one.actor || one.actor.pointer()->address() != message.source) continue;
    const auto number = one.number;
    if (stopping_) {
      component_stopped(number);
    } else if (one.retiring) {
      one.stopped = true;
      expect_no_status(number);
      reloader_.stopped(one.planned->name);
    } else if (!one.stopped && message.reason != caf::exit_reason::user_shutdown) {
      component_failed(number, "ended unexpectedly: " + caf::to_string(message.reason));
    }
    return;
  }
}

std::vector<std::size_t> supervisor::dependants(std::size_t index) const {
  std::vector<std::size_t> found{index};
  for (std::size_t i = index + 1; i < members_.size(); ++i) {
    for (const auto& [wire, giver] : plan_.components[i].wires) {
      const bool affected = std::any_of(found.begin(), found.end(), [&](std::size_t j) {
        return plan_.components[j].name == giver;
      });
      if (affected) {
        found.push_back(i);
        break;
      }
    }
  }
  return found;
}

void supervisor::restart(std::size_t index) {
  auto& target = members_[index];
  const auto delay = std::min<nanoseconds>(first_restart_delay *
                                               (1 << std::min<std::uint32_t>(target.restarts, 10)),
                                           longest_restart_delay);
  ++target.restarts;
  target.restarts_total.add();
  target.ready = false;
  target.stopped = true;  // until then there is nobody whose end could be waited for
  log::warning("component_restarts",
               {{"component", target.planned->name},
                {"in_ms", std::chrono::duration_cast<milliseconds>(delay).count()},
                {"restarts", target.restarts},
                {"do", "if this recurs, fix the failure that is logged above"}});
  target.timer = places_.front().ports->timers.after(delay, [this, number = target.number] {
    if (stopping_) return;
    // Whatever is wired to the old actor would talk to nobody: it starts anew as well.
    auto affected = dependants(*index_of(number));
    std::erase_if(affected, [this](std::size_t i) { return members_[i].retiring; });
    for (const auto i : affected) {
      members_[i].timer.reset();         // whatever waits for a restart of its own has it now
      if (!members_[i].actor) continue;  // it could not be made
      demonitor(members_[i].actor.pointer()->address());
      members_[i].actor.send(component::stop{});
    }
    for (const auto i : affected)
      make(i);
    for (const auto i : affected)
      members_[i].actor.send(component::start{});
  });
}

// ------------------------------------------------------------------ reload

bool supervisor::retire(const std::string& component) {
  auto& target = named(component);
  target.retiring = true;
  target.timer.reset();
  if (!target.stopped) target.actor.send(component::stop{});
  return !target.stopped;
}

void supervisor::dismiss(member& retired, bool unmounts) {
  const auto& planned = *retired.planned;
  if (!std::exchange(retired.stopped, true)) {
    log::error("component_stuck", {{"component", planned.name},
                                   {"type", planned.type->name},
                                   {"reason", "it did not stop in time"},
                                   {"do", "unless the disk or the machine was stalled, "
                                          "report this as a bug"}});
    caf::anon_send_exit(retired.actor.pointer(), caf::exit_reason::kill);
  }
  expect_no_status(retired.number);
  failures_.ready(planned);  // This forgets its last failure.
  mount_listeners_.erase(retired.number);
  metrics_.remove_series("component", planned.name);
  const auto mount = mount_of(planned);
  if (!unmounts || mount.empty()) return;
  removed_mounts_.push_back(mount);
  for (const auto& [number, listener] : mount_listeners_)
    listener.send(role::reload::mount_removed{mount, planned.name});
}

void supervisor::adopt(const reload_steps& steps) {
  for (const auto& component : steps.stop)
    dismiss(named(component), std::ranges::count(steps.unmount, component) > 0);
  std::vector<member> next(steps.next.components.size());
  for (std::size_t i = 0; i < next.size(); ++i) {
    const auto& component = steps.next.components[i].name;
    if (std::ranges::count(steps.start, component) == 0) next[i] = std::move(named(component));
  }
  if (steps.next.log_level != plan_.log_level) log::set_level(*steps.next.log_level);
  members_ = std::move(next);
  const auto former = std::exchange(plan_, steps.next);
  info_.mounts->set_own(mount_types_of(plan_));
  info_.admins->replace(plan_.local_admins);
  for (std::size_t i = 0; i < members_.size(); ++i) {
    auto& planned = plan_.components[i];
    auto& target = members_[i];
    target.planned = &planned;
    if (target.number != 0) continue;
    const auto* const known = former.find_type(planned.type->name);
    const bool is_known = known != nullptr && known->type->plugin == planned.type->plugin;
    planned.type = is_known ? known->type : &archive_.types.emplace_back(*planned.type);
    target.number = next_number_++;
    target.on_trial = true;
    measure(i);
    make(i);
  }
  for (const auto& component : steps.reconfigure) {
    auto& target = named(component);
    target.options = nullptr;
    const handle<sdk::reconfigure> receiver{target.actor.pointer()};
    // The reload's worker has read the files, so that the component need not wait for the disk.
    auto options = target.planned->options;
    for (const auto& [option, contents] : target.planned->file_contents)
      options.set(option + sdk::file_contents_suffix, contents);
    receiver.send(sdk::reconfigure{std::move(options)});
  }
  failures_.configure(plan_);
  for (const auto& component : steps.start)
    named(component).actor.send(component::start{});
  reports_.deployment_changed();
  if (owner_.on_reloaded) owner_.on_reloaded(plan_);
}

void supervisor::settle(std::function<void()> then) {
  collect([this, then = std::move(then)](const auto&) {
    for (const auto& mount : std::exchange(removed_mounts_, {}))
      if (std::ranges::count(plan_.components, mount, mount_of) == 0)
        metrics_.remove_series("mount", mount);
    then();
  });
}

// -------------------------------------------------------------------- stop

void supervisor::stop(outcome why) {
  if (stopping_) return;
  stopping_ = true;
  outcome_ = std::move(why);
  log::info("stopping", {{"clean", outcome_.clean}});
  reloader_.close();
  stop_next();
}

void supervisor::stop_next() {
  const auto next =
      std::find_if(members_.rbegin(), members_.rend(), [](const member& m) { return !m.stopped; });
  if (next == members_.rend()) {
    deadline_.reset();
    log::info("stopped", {{"clean", outcome_.clean}});
    if (owner_.on_stopped) owner_.on_stopped(outcome_);
    quit();
    return;
  }
  const auto index = static_cast<std::size_t>(&*next - members_.data());
  if (is_cut_off(index)) {
    caf::anon_send_exit(next->actor.pointer(), caf::exit_reason::kill);
  } else {
    next->actor.send(component::stop{});
  }
  deadline_ = places_.front().ports->timers.after(stop_deadline, [this, index] {
    const auto& stuck = *members_[index].planned;
    log::error("component_stuck", {{"component", stuck.name},
                                   {"type", stuck.type->name},
                                   {"reason", "it did not stop in time"},
                                   {"do", "unless the disk or the machine was stalled, "
                                          "report this as a bug"}});
    outcome_.stuck = true;
    // One that only waits ends by this; one whose thread is blocked never hears it.
    caf::anon_send_exit(members_[index].actor.pointer(), caf::exit_reason::kill);
    not_clean(formatted("component '{}' did not stop in time; unless the disk or the machine was "
                        "stalled, report this as a bug",
                        stuck.name));
    component_stopped(members_[index].number);
  });
}

/// Whether something that the component needs has failed. It could only wait for what never comes:
/// a gateway for answers, the broadcast for a log that does not write any more.
bool supervisor::is_cut_off(std::size_t index) const {
  for (std::size_t i = 0; i < index; ++i) {
    if (!members_[i].failed) continue;
    const auto affected = dependants(i);
    if (std::find(affected.begin(), affected.end(), index) != affected.end()) return true;
  }
  return false;
}

void supervisor::not_clean(const std::string& why) {
  outcome_.clean = false;
  outcome_.reason += (outcome_.reason.empty() ? "" : "; ") + why;
}

void supervisor::component_stopped(std::uint32_t number) {
  auto& one = members_[*index_of(number)];
  if (one.stopped) return;
  one.stopped = true;
  expect_no_status(number);
  stop_next();
}

void supervisor::abandon() {
  for (const auto& one : members_) {
    if (!one.actor) continue;
    demonitor(one.actor.pointer()->address());
    caf::anon_send_exit(one.actor.pointer(), caf::exit_reason::kill);
  }
  quit();
}

}  // namespace troupe::compose
