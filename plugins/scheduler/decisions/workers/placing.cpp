#include "decisions/workers/placing.hpp"

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>

#include "core/assignment/fallback.hpp"
#include "core/assignment/min_cost_flow.hpp"
#include "core/assignment/precedence.hpp"
#include "core/assignment/spreading.hpp"

namespace scheduler {

namespace {

constexpr std::int64_t far_away = 1'000;

/// What it costs to do a task on a worker, beside the load that it finds there.
std::int64_t cost_of(const demand& needs, const std::string& near, const open_worker& worker) {
  auto cost = cost_on(needs, worker);
  if (!near.empty() && near != worker.id) cost += far_away;
  return std::min(cost, most_cost);
}

/// The tasks by what decides where they go, as numbers.
struct sorted_tasks {
  std::vector<std::size_t> costly, spread, others;
  std::vector<std::string> near;    ///< whom the costly ones want to be near
  std::vector<std::string> groups;  ///< of those that are spread
};

sorted_tasks sort_out(book& with, const std::vector<candidate>& chosen,
                      const std::vector<std::size_t>& which) {
  sorted_tasks found;
  for (const auto i : which) {
    const auto& what = chosen[i].of->what;
    auto near = near_whom(with, *chosen[i].which);
    if (!what.needs.costs.empty() || !near.empty()) {
      found.costly.push_back(i);
      found.near.push_back(std::move(near));
    } else if (!what.needs.spread.empty()) {
      found.spread.push_back(i);
      found.groups.push_back(spread_group(what.job, what.needs));
    } else {
      found.others.push_back(i);
    }
  }
  return found;
}

/// Where these are best. Where places are scarce, it does not ask who matters most.
assignment arrange(const sorted_tasks& sorted, const std::vector<open_task>& tasks,
                   const std::vector<open_worker>& workers) {
  if (sorted.others.size() == tasks.size()) return assign(tasks, workers);
  assignment given(tasks.size());
  auto room = workers;  // as those before have left it
  const auto give = [&](const std::vector<std::size_t>& which, const auto& how) {
    if (which.empty()) return;
    std::vector<open_task> some;
    for (const auto i : which)
      some.push_back(tasks[i]);
    const assignment placed = how(some);
    for (std::size_t i = 0; i < which.size(); ++i) {
      given[which[i]] = placed[i];
      if (placed[i]) put(some[i], room[*placed[i]]);
    }
  };
  give(sorted.costly, [&](const std::vector<open_task>& some) {
    return assign_by_cost(some, room, [&](std::size_t i, std::size_t worker) {
      return cost_of(*some[i].needs, sorted.near[i], room[worker]);
    });
  });
  give(sorted.spread,
       [&](const std::vector<open_task>& some) { return spread_out(some, sorted.groups, room); });
  give(sorted.others, [&](const std::vector<open_task>& some) { return assign(some, room); });
  return given;
}

std::vector<std::size_t> those_placed(const assignment& given) {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < given.size(); ++i)
    if (given[i]) found.push_back(i);
  return found;
}

assignment best_places(book& with, const std::vector<candidate>& chosen,
                       const std::vector<open_task>& tasks,
                       const std::vector<open_worker>& workers) {
  std::vector<std::size_t> all(tasks.size());
  std::iota(all.begin(), all.end(), std::size_t{0});
  auto given = arrange(sort_out(with, chosen, all), tasks, workers);
  if (!give_precedence(tasks, workers, given)) return given;
  // Who came in has whatever place was left to it. Among themselves they may find better ones.
  const auto winners = those_placed(given);
  auto better = arrange(sort_out(with, chosen, winners), tasks, workers);
  const bool fair = those_placed(better) == winners && !give_precedence(tasks, workers, better);
  return fair ? better : given;
}

/// The solvers break ties in any way. This moves each task to the first worker that is as good as
/// its own, and that would otherwise get nothing.
void take_turns(book& with, const std::vector<candidate>& chosen,
                const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                assignment& given) {
  std::vector<std::size_t> received(workers.size());
  std::vector<std::size_t> places;
  for (const auto& worker : given) {
    if (!worker) return;  // Free room may be reserved for this task.
    ++received[*worker];
    places.push_back(*worker);
  }
  for (std::size_t task = 0; task < tasks.size(); ++task) {
    const auto& needs = *tasks[task].needs;
    const auto& own = workers[places[task]];
    const auto near = near_whom(with, *chosen[task].which);
    for (std::size_t next = 0; next < places[task]; ++next) {
      const auto& other = workers[next];
      if (received[next] > 0 || other.load > own.load) continue;
      if (obstacle_to(tasks[task], other) != obstacle::none ||
          cost_of(needs, near, other) > cost_of(needs, near, own) ||
          dominant_share(other) > dominant_share(own) ||
          (!needs.spread.empty() && zone_of(other, needs.spread) != zone_of(own, needs.spread)))
        continue;
      --received[places[task]];
      ++received[next];
      given[task] = next;
      break;
    }
  }
}

/// Returns the workers of the failures that count against `max_attempts`, oldest first.
std::vector<std::string_view> workers_that_failed(const task_record* task) {
  std::vector<std::string_view> workers;
  if (task == nullptr) return workers;
  for (const auto& attempt : task->attempts)
    if (attempt.why == reason::attempt_failed || attempt.why == reason::start_to_close_timeout)
      workers.emplace_back(attempt.worker);
  // RetryLater and the attempts before a repair look the same, but are forgiven.
  const std::size_t counted = task->attempt - task->forgiven;
  if (workers.size() > counted)
    workers.erase(workers.begin(), workers.end() - static_cast<std::ptrdiff_t>(counted));
  return workers;
}

}  // namespace

std::size_t planning_window(std::size_t batch, const worker_totals& workers) {
  constexpr std::size_t max_pairs = 65'536;  // Of a task and a worker. It bounds the flow's time.
  const auto open_workers = std::max<std::size_t>(workers.workers - workers.full, 1);
  return std::max(batch, std::min({most_flow_tasks, workers.free_slots, max_pairs / open_workers}));
}

bool is_planned_ahead(const demand& needs) {
  return !needs.costs.empty() && needs.needs.empty() && needs.apart.empty();
}

void trim_lookahead(std::vector<candidate>& chosen, std::size_t batch) {
  if (chosen.size() <= batch) return;
  // The tasks of one class gain nothing by changing places.
  const bool has_one_class = std::ranges::all_of(
      chosen, [&](const candidate& task) { return task.of == chosen.front().of; });
  const auto is_needless = [&](const candidate& task) {
    return has_one_class || !is_planned_ahead(task.of->what.needs);
  };
  const auto lookahead = chosen.begin() + static_cast<std::ptrdiff_t>(batch);
  chosen.erase(std::remove_if(lookahead, chosen.end(), is_needless), chosen.end());
}

std::string near_whom(book& with, const waiting_class::one& waiting) {
  const auto& name = waiting.name;
  const auto* task = waiting.lanes ? nullptr : with.task(name);
  if (task == nullptr) return {};
  const auto& upstream = with.definition(name, *task).near;
  const auto* before = upstream.empty() ? nullptr : with.task({name.job, name.run, upstream});
  return before == nullptr || before->attempts.empty() ? std::string{}
                                                       : before->attempts.back().worker;
}

std::string explanation_of(const std::vector<alternative>& all,
                           const std::vector<open_worker>& workers) {
  std::string text;
  for (const auto& one : all) {
    if (one.why_not == obstacle::job) continue;  // It may be the worker of another team.
    text += text.empty() ? "" : "; ";
    text += workers[one.worker].id + ": ";
    text += one.why_not == obstacle::none ? std::to_string(one.score)
                                          : std::string{to_string(one.why_not)};
  }
  return text;
}

assignment place(book& with, const std::vector<candidate>& chosen,
                 const std::vector<open_task>& tasks, const std::vector<open_worker>& workers) {
  auto given = best_places(with, chosen, tasks, workers);
  take_turns(with, chosen, tasks, workers, given);
  const auto cost = [&](std::size_t task, std::size_t worker) {
    return cost_of(*tasks[task].needs, near_whom(with, *chosen[task].which), workers[worker]);
  };
  failed_workers failed;
  failed.reserve(chosen.size());
  for (const auto& task : chosen)
    failed.push_back(
        workers_that_failed(task.which->lanes ? nullptr : with.task(task.which->name)));
  leave_worse_workers(tasks, workers, cost, failed, given);
  return given;
}

}  // namespace scheduler
