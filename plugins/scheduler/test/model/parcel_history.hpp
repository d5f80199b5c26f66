/// A random history of deliveries: two jobs, three tenants, three priorities and four regions,
/// while centres join, drain and die, and the leader changes.
#pragma once

#include "dispatch_scenarios.hpp"

namespace scheduler_model {

class parcel_history {
public:
  parcel_history(dispatch_history& history, std::uint64_t seed)
      : history_(history), model_(history.model), random_(seed) {}

  void run() {
    define("plain");
    define("priced");
    for (int i = 0; i < 6; ++i)
      submit();
    for (int i = 0; i < 80; ++i) {
      if (random_.chance(1, 4)) submit();
      if (random_.chance(1, 6)) join_or_die();
      if (random_.chance(1, 4)) operate();
      history_.step(&random_);
    }
    history_.add_worker("spare", {.labels = {"cold"}, .slots = 4});
    history_.finish();
  }

private:
  [[nodiscard]] bool has_level_9() {
    return history_.server.tree.has_level(troupe::feature_level::v0_9);
  }
  std::uint32_t below(std::size_t limit) {
    return static_cast<std::uint32_t>(random_.below(limit));
  }
  const std::string& any_region() { return scenarios::regions.at(below(4)); }
  std::string any_job() { return random_.chance(1, 2) ? "plain" : "priced"; }
  std::int32_t any_priority() { return static_cast<std::int32_t>(4 * below(3)); }

  void define(const std::string& job) {
    dispatch_limits limits{random_.chance(1, 2) ? 100 : 1 + below(5)};
    if (has_level_9()) limits.per_tenant = below(3);
    history_.define(job, job == "priced" ? scenarios::costs_near("north") : resources{}, limits);
  }

  void submit() {
    auto request = scenarios::ordinary(any_job());
    request.inputs.priority = any_priority();
    request.inputs.tenant = std::string(below(3), 't');
    if (random_.chance(1, 8)) request.delay = 1'000 * duration{1 + below(10)};
    if (has_level_9() && random_.chance(2, 3)) {
      auto& placement = request.inputs.placement;
      if (random_.chance(1, 6)) placement.labels = {"cold"};
      if (random_.chance(3, 4)) placement.costs = scenarios::costs_near(any_region());
      const bool has_costs = !placement.costs.empty() || request.job == "priced";
      if (has_costs && random_.chance(1, 3)) placement.patience = 15'000;
    }
    history_.submit(request, 1 + below(7));
  }

  void join_or_die() {
    const auto& region = any_region();
    const auto name = "at-" + region;
    if (model_.workers.contains(name) && model_.workers.at(name).is_online) {
      if (random_.chance(1, 2)) history_.stop_worker(name);
      return;
    }
    dispatch_worker worker{.labels = {region}, .slots = 1 + below(3)};
    if (random_.chance(1, 3)) worker.labels.emplace_back("cold");
    if (random_.chance(1, 3)) worker.load = 5;
    history_.add_worker(name, worker);
  }

  void operate() {
    const auto choice = below(8);
    if (choice == 0) return history_.elect();
    if (choice == 1) return define(any_job());
    if (choice < 4) return drain_or_undo();
    if (model_.runs.empty()) return;
    const auto run = model_.runs.at(below(model_.runs.size()));
    if (choice == 4 && run.is_waiting) return history_.cancel(run);
    history_.set_priority(run, any_priority());
  }

  void drain_or_undo() {
    const auto found = model_.workers.find("at-" + any_region());
    if (found == model_.workers.end() || !has_level_9()) return;
    const auto& [name, worker] = *found;
    if (worker.is_online || worker.is_drained) history_.drain(name, !worker.is_drained);
  }

  dispatch_history& history_;
  dispatch_model& model_;
  troupe::prng random_;
};

}  // namespace scheduler_model
