/// Histories of dispatch. The model checks every start in them.
#pragma once

#include <array>

#include "dispatch_history.hpp"

namespace scheduler_model::scenarios {

inline const std::array<std::string, 4> regions{"north", "east", "south", "west"};

inline resources costs_near(const std::string& home) {
  resources costs;
  for (const auto& region : regions)
    costs[region] = region == home ? 0 : 5;
  return costs;
}

inline run_request ordinary(const std::string& job, std::int32_t priority = 0,
                            const std::string& tenant = "acme") {
  return {job, {.priority = priority, .tenant = tenant}};
}

inline void urgent_run_behind_two_backlogs(dispatch_history& history) {
  history.define("busy");
  history.define("quiet");
  history.submit(ordinary("busy", 5), 12);
  history.submit(ordinary("quiet", 0), 10);
  history.add_worker("w");
  history.step();
  history.submit(ordinary("quiet", 9));
  history.finish();
}

inline void regional_backlogs(dispatch_history& history) {
  constexpr std::size_t parcels = 10;
  for (const auto& region : regions) {
    history.define(region, costs_near(region));
    history.submit(ordinary(region), parcels);
  }
  for (const auto& region : regions | std::views::reverse)
    history.add_worker("at-" + region, {.labels = {region}});
  history.finish();
  MODEL_EXPECT(history.model.cheapest_starts == parcels * regions.size(),
               "a parcel goes to another region's centre");
}

inline void equal_costs_and_a_busy_worker(dispatch_history& history) {
  history.define("j", {{"centre", 3}});
  for (const std::string name : {"a", "b", "c"})
    history.add_worker(name, {.labels = {"centre"}, .slots = 12, .load = name == "c" ? 50 : 0});
  history.submit(ordinary("j"), 12);
  auto& starts = history.model.starts_by_worker;
  MODEL_EXPECT(starts["a"] == 6 && starts["b"] == 6, "the idle workers do not share the list");
}

inline void one_list_for_one_slot(dispatch_history& history) {
  history.define("j");
  history.add_worker("w");
  history.submit(ordinary("j"), 40);
  history.finish();
}

inline void expensive_run_behind_a_cheap_backlog(dispatch_history& history) {
  history.define("cheap", costs_near("north"));
  history.define("expensive", costs_near("south"));
  history.submit(ordinary("cheap"), 66);
  history.submit(ordinary("expensive"), 2);
  history.add_worker("w", {.labels = {"north"}});
  history.finish();
}

/// One batch has slots for a lane's late runs, and for the patient ones behind them.
inline void patient_runs_behind_late_ones(dispatch_history& history) {
  history.define("j", costs_near("north"));
  auto urgent = ordinary("j", 8);
  urgent.inputs.placement = {.costs = costs_near("east"), .patience = 3'000};
  history.submit(ordinary("j", 4), 4);
  history.submit(urgent, 2);
  for (int second = 0; second < 4; ++second)
    history.step();
  history.submit(urgent, 3);
  history.add_worker("at-east", {.labels = {"east"}, .slots = 4});
  history.finish();
}

}  // namespace scheduler_model::scenarios
