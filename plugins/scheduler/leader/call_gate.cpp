#include "leader/call_gate.hpp"

#include <troupe/client/find_mount.hpp>

namespace scheduler {
namespace {

/// An overview scans all jobs, so definitions share its result. A reload can outdate that.
constexpr troupe::milliseconds route_lifetime{10'000};

/// Chooses the trigger component with the default name, or else the only one.
announcement_route route_in(const troupe::role::overview::report& report, std::string sender) {
  std::vector<troupe::client::mount> mounts;
  for (const auto& component : report.components) {
    for (const auto& [option, value] : component.options)
      if (component.type == "recipe.trigger" && option == "mount")
        mounts.push_back({value, component.name, component.type});
  }
  if (const auto chosen = troupe::client::find_mount(mounts, {"triggers", "recipe.trigger"}, {}))
    return {std::move(sender), *chosen};
  return {std::move(sender),
          {},
          mounts.empty()
              ? "no component has the type recipe.trigger; in the deployment file, add `trigger` "
                "to `plugins`, and `triggers: { type: recipe.trigger, mount: /troupe/triggers }` "
                "to `components`"
              : "several components have the type recipe.trigger; in the deployment file, name "
                "one of them `triggers`"};
}

}  // namespace

void call_gate::add(const troupe::sdk::recipe_call& call, const served_call& served) {
  if (state_ != gate_state::open) return held_.push_back({call, &served});
  try {
    const planned_call planned{call, &served, served.plan(call.params)};
    if (!term_.shared.has_zone(planned.plan.zone)) return become_loading_zone(planned);
    // Only its decision tells whether a definition needs `admin`.
    term_.actor.audit_as(call.number, planned.plan.object.path(term_.paths),
                         planned.plan.needs_admin && !planned.plan.defines_job);
    if (planned.plan.announces_failures && term_.now() >= route_expiry_) return find_route(planned);
    pass_(planned);
  } catch (const troupe::sdk::bad_call& invalid) {
    term_.actor.refuse(call.number, troupe::error_code::bad_arguments, invalid.what());
  }
}

bool call_gate::remove(std::uint64_t number) {
  const auto matches = [&](const planned_call& planned) { return planned.call.number == number; };
  return std::erase_if(held_, matches) + awaiting_route_.erase(number) > 0;
}

void call_gate::on_started() {
  if (state_ == gate_state::starting) become_open();
}

void call_gate::become_open() {
  state_ = gate_state::open;
  for (const auto& planned : std::exchange(held_, {}))
    term_.actor.go_on_with(planned.call.number, [&] { add(planned.call, *planned.served); });
}

void call_gate::become_loading_zone(const planned_call& planned) {
  state_ = gate_state::loading_zone;
  held_.push_back(planned);
  const auto number = planned.call.number;
  term_.shared.load_zones(
      {planned.plan.zone}, [this, number](const std::vector<std::string>& problems) {
        if (!problems.empty() && remove(number))
          term_.actor.refuse(number, troupe::error_code::bad_arguments, problems.front());
        become_open();
      });
}

void call_gate::find_route(const planned_call& planned) {
  namespace role = troupe::role::overview;
  const auto number = planned.call.number;
  awaiting_route_.emplace(number, planned);
  if (const auto& source = term_.actor.context().overview) {
    source.send(role::request{term_.actor.self<role::asker>(), number, false});
    return;
  }
  role::report empty;
  empty.token = number;
  on_overview(empty);
}

void call_gate::on_overview(const troupe::role::overview::report& report) {
  const auto waiting = awaiting_route_.extract(report.token);
  if (waiting.empty()) return;
  const auto route = route_in(report, term_.actor.context().name);
  route_expiry_ = route.mount.empty() ? term_.now() : term_.now() + route_lifetime;
  term_.shared.update([&](settings& next) { next.announcements = route; });
  term_.actor.go_on_with(report.token, [&] { pass_(waiting.mapped()); });
}

}  // namespace scheduler
