#include "core/assignment/placement.hpp"

#include <algorithm>
#include <ranges>

#include <troupe/base/text.hpp>

#include "core/runs/job_inputs.hpp"

namespace scheduler {

namespace {

std::int64_t amount(const resources& of, const std::string& name) noexcept {
  const auto found = of.find(name);
  return found == of.end() ? 0 : found->second;
}

}  // namespace

importance importance_of(std::int32_t priority, duration waited, const ageing& rules) noexcept {
  importance result = 100 * (importance{priority} - least_priority + 1);
  if (rules.period > 0 && waited > 0) {
    const auto most_waited = most_importance / std::max<importance>(rules.gain, 1) * rules.period;
    result += std::min(waited, most_waited) * rules.gain / rules.period;
  }
  return std::clamp<importance>(result, 1, most_importance);
}

std::string_view to_string(obstacle what) noexcept {
  switch (what) {
  case obstacle::none:
    return "fits";
  case obstacle::no_worker:
    return "there is no worker";
  case obstacle::job:
    return "no worker may take this job";
  case obstacle::label:
    return "a label is missing";
  case obstacle::needs_shell:
    return "a task with a command needs `troupe worker --shell`";
  case obstacle::needs_handler:
    return "a task without a command needs a library's worker or `troupe worker -- PROGRAM`";
  case obstacle::feature:
    return "the worker has no --secrets-dir, or is too old for the task's keys";
  case obstacle::slots:
    return "no slot is free";
  case obstacle::resource:
    return "too little of a resource is free";
  case obstacle::apart:
    return "the worker has a task with the same anti_affinity";
  case obstacle::pool:
    return "the pool is full";
  }
  return "?";
}

bool is_unmet_demand(std::string_view stored_obstacle) {
  const auto is = [&](obstacle reason) { return stored_obstacle == to_string(reason); };
  return is(obstacle::label) || is(obstacle::needs_shell) || is(obstacle::needs_handler) ||
         is(obstacle::feature);
}

std::string missing_worker(std::string_view ready_class, const std::string& stored_obstacle) {
  if (is_unmet_demand(stored_obstacle)) return stored_obstacle;
  const auto is = [&](obstacle reason) { return stored_obstacle == to_string(reason); };
  if (!is(obstacle::no_worker) && !is(obstacle::job)) return {};
  const auto needed = kind_of_class(ready_class).value_or(worker_kind::any);
  if (needed == worker_kind::any) return stored_obstacle;
  return troupe::formatted("{}: {}", stored_obstacle, to_string(kind_obstacle(needed)));
}

demand placed_demand(demand needs, const run_placement& placement, bool is_patient) {
  // The labels of features stay last, so that `obstacle_to` names a missing label first.
  for (const auto& label : std::views::reverse(placement.labels))
    if (!std::ranges::contains(needs.labels, label))
      needs.labels.insert(needs.labels.begin(), label);
  if (!placement.costs.empty()) needs.costs = placement.costs;
  needs.is_patient = is_patient && !needs.costs.empty();
  return needs;
}

std::int64_t cost_on(const demand& needs, const open_worker& worker) noexcept {
  if (needs.costs.empty()) return 0;
  auto cost = most_cost;
  const auto consider = [&](const std::string& label) {
    if (const auto found = needs.costs.find(label); found != needs.costs.end())
      cost = std::min(cost, found->second);
  };
  consider(worker.id);
  std::ranges::for_each(worker.labels, consider);
  return cost;
}

obstacle obstacle_to(const open_task& task, const open_worker& worker) noexcept {
  if (worker.jobs && !worker.jobs->admits(task.job)) return obstacle::job;
  const auto& needs = *task.needs;
  const auto missing = std::ranges::find_if(
      needs.labels, [&](const std::string& label) { return !worker.labels.contains(label); });
  const bool has_all = missing == needs.labels.end();
  if (!has_all && !missing->starts_with(feature_label_prefix)) return obstacle::label;
  if (needs.is_patient && !needs.costs.empty() &&
      cost_on(needs, worker) > std::ranges::min(std::views::values(needs.costs)))
    return obstacle::label;
  if (!can_execute(worker.kind, needs.kind)) return kind_obstacle(needs.kind);
  if (!has_all) return obstacle::feature;
  if (!needs.apart.empty() && worker.apart.contains(needs.apart)) return obstacle::apart;
  if (worker.slots == 0) return obstacle::slots;
  for (const auto& [name, wanted] : needs.needs)
    if (wanted > amount(worker.capacity, name) - amount(worker.used, name)) {
      return obstacle::resource;
    }
  return obstacle::none;
}

void put(const open_task& task, open_worker& worker) {
  if (worker.slots > 0) {
    --worker.slots;
  } else {
    ++worker.surplus;
  }
  worker.load += task.weight;
  for (const auto& [name, wanted] : task.needs->needs)
    worker.used[name] += wanted;
  if (!task.needs->apart.empty()) worker.apart.insert(task.needs->apart);
}

void take(const open_task& task, open_worker& worker) {
  if (worker.surplus > 0) {
    --worker.surplus;
  } else {
    ++worker.slots;
  }
  worker.load -= task.weight;
  for (const auto& [name, wanted] : task.needs->needs)
    worker.used[name] -= wanted;
  if (!task.needs->apart.empty()) worker.apart.erase(task.needs->apart);
}

open_worker as_if_idle(open_worker worker) {
  worker.slots = 1;
  worker.used.clear();
  worker.apart.clear();
  return worker;
}

std::int64_t dominant_share(const open_worker& worker) noexcept {
  std::int64_t largest = 0;
  for (const auto& [name, used] : worker.used) {
    const auto all = amount(worker.capacity, name);
    if (all > 0) largest = std::max(largest, used / std::max<std::int64_t>(all / 1000, 1));
  }
  return largest;
}

}  // namespace scheduler
