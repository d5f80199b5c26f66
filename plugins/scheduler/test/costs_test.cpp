/// The total cost of tasks that several batches assign.
#include <algorithm>
#include <cstdint>
#include <vector>

#include <catch2/catch.hpp>
#include <troupe/base/prng.hpp>

#include "fed_desk.hpp"

namespace scheduler_cost_tests {
namespace {

using namespace scheduler;
using cost_table = std::vector<std::vector<std::int64_t>>;  // By task and worker.

/// The optimum for three workers, by dynamic programming over the used slots of the first two.
std::int64_t optimum(const cost_table& costs, std::size_t slots) {
  constexpr std::int64_t impossible = 1'000'000'000;
  const auto width = slots + 1;
  std::vector<std::int64_t> best(width * width, impossible);
  best[0] = 0;
  for (std::size_t task = 0; task < costs.size(); ++task) {
    for (auto cell = best.size(); cell-- > 0;) {
      const auto first = cell / width, second = cell % width;
      auto cost = task < first + second + slots ? best[cell] + costs[task][2] : impossible;
      if (first > 0) cost = std::min(cost, best[cell - width] + costs[task][0]);
      if (second > 0) cost = std::min(cost, best[cell - 1] + costs[task][1]);
      best[cell] = cost;
    }
  }
  return std::ranges::min(best);
}

std::int64_t assigned_cost(const cost_table& costs, std::size_t slots) {
  scheduler_tests::fed_desk mount;
  std::vector<task_definition> tasks;
  for (const auto& row : costs) {
    auto& task = tasks.emplace_back(scheduler_tests::task("t" + std::to_string(tasks.size())));
    for (std::size_t worker = 0; worker < row.size(); ++worker)
      if (row[worker] < most_cost) task.needs.costs[std::to_string(worker)] = row[worker];
  }
  for (std::size_t worker = 0; worker < costs.front().size(); ++worker)
    mount.worker(std::to_string(worker), worker + 1, "slots: " + std::to_string(slots));
  mount.change([&](book& with) { define_job(with, scheduler_tests::job("j", tasks)); });
  mount.change([](book& with) { request_run(with, {"j", {"1"}}); });
  mount.run_due_batches();
  CHECK(mount.batches * mount.limits.tasks >= tasks.size());
  std::int64_t total = 0;
  for (std::size_t i = 0; i < tasks.size(); ++i)
    total += costs[i][std::stoul(mount.record({"j", "k-1", tasks[i].name}).attempts.at(0).worker)];
  return total;
}

TEST_CASE("several batches reach the lowest total of costs on three workers") {
  const auto seed = GENERATE(range(0U, 12U));
  CAPTURE(seed);
  troupe::prng random{seed};
  const std::size_t count = seed < 3 ? 256 : 65 + random.below(191);
  const auto kinds = seed % 3 == 0 ? 2 + seed : count;
  cost_table costs(count);
  for (std::size_t task = 0; task < count; ++task) {
    for (const auto bound : {100U, 400U, 1000U})
      costs[task].push_back(static_cast<std::int64_t>(random.below(bound)));
    if (task >= kinds) costs[task] = costs[task % kinds];
  }
  const auto slots = ((count + 2) / 3) + random.below(10);
  CHECK(assigned_cost(costs, slots) == optimum(costs, slots));
}

TEST_CASE("several batches reach the lowest total of costs on many workers") {
  // Each task prefers the previous task's worker, but the first task has no other.
  constexpr std::size_t count = 256;
  cost_table costs(count, std::vector<std::int64_t>(count, most_cost));
  for (std::size_t task = 0; task < count; ++task) {
    costs[task][task] = 10;
    if (task > 0) costs[task][task - 1] = 9;
  }
  CHECK(assigned_cost(costs, 1) == 2'560);
}

}  // namespace
}  // namespace scheduler_cost_tests
