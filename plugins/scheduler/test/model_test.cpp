/// Compares the scheduler with the reference model in model/, over random histories, and over all
/// short histories of small graphs. A failure prints the history; `TROUPE_SEED` repeats it.

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "model/lockstep.hpp"
#include "model/random_history.hpp"
#include "world.hpp"

namespace scheduler_model {
namespace {

/// Tries every order and outcome of a run's attempts, with every command of an operator between
/// them. A READY task gets a worker at once.
class all_histories {
public:
  explicit all_histories(lockstep& both) : both_(both) {}

  void run(int commands) {
    both_.server.worker("w", 1);
    both_.request({"etl", {"1"}});
    explore(commands);
  }

private:
  void explore(int commands) {
    both_.check();
    const auto ready =
        both_.tasks_where([](const auto& task) { return task.state == task_state::ready; });
    if (!visited_.insert(state_key(commands)).second) return;
    both_.move_tasks("assign", [&](book& with) {
      for (const auto& name : ready)
        hand_out(with, name, *with.task(name), "w", "");
    });
    const auto tree = both_.server.tree.contents();
    const auto state = both_.state;
    const auto branch = [&](int commands_left) {
      explore(commands_left);
      both_.server.tree.restore(tree);
      both_.state = state;
    };
    const auto& run = state.stored.at("etl").at("k-1");
    const auto held = both_.held_tasks();
    MODEL_EXPECT(held.empty() == (run.state != run_state::active), "the run is stuck");
    for (const auto& name : held) {
      for (const auto kind : {worker_report::complete, worker_report::die}) {
        both_.report(kind, name, 1);
        branch(commands);
      }
    }
    if (commands == 0) return;
    both_.repair({"etl", "k-1"});
    branch(commands - 1);
    for (const auto& [part, task] : run.parts) {
      for (const auto verb :
           {task_command::succeed, task_command::skip, task_command::rerun, task_command::cancel})
        if (both_.command(verb, {"etl", "k-1", part})) branch(commands - 1);
    }
  }

  /// Histories with the same key have the same future.
  std::vector<int> state_key(int commands) {
    std::vector key{commands};
    auto& model = both_.state.models.at("etl").runs.at("k-1").graph;
    const auto& run = both_.state.stored.at("etl").at("k-1");
    for (const auto& [part, task] : run.parts) {
      const auto& expected = model.at(id_of(part));
      const auto state = task.state == task_state::ready ? task_state::assigned : task.state;
      const auto& definition = both_.jobs.front().definition.tasks[task.definition];
      const bool has_begun = is_held(task.state) || task.why == reason::completed;
      key.insert(key.end(),
                 {part.front(), static_cast<int>(state), task.expanded, expected.by_operator,
                  expected.outdated, has_begun && !had_inputs(run, definition, task.began_at)});
    }
    return key;
  }

  lockstep& both_;
  std::set<std::vector<int>> visited_;
};

/// All graphs with so many tasks: every set of edges, rule and source of a `for_each`.
std::vector<task_graph> all_graphs(std::size_t tasks) {
  if (tasks == 0) return {task_graph{}};
  std::vector<task_graph> graphs;
  for (const auto& smaller : all_graphs(tasks - 1)) {
    const auto add = [&](const graph_node& node) { graphs.emplace_back(smaller).push_back(node); };
    add({});
    for (unsigned edges = 1; edges < 1U << smaller.size(); ++edges) {
      std::vector<std::size_t> upstream;
      for (std::size_t up = 0; up < smaller.size(); ++up)
        if ((edges >> up & 1U) != 0) upstream.push_back(up);
      for (const auto rule : {dependency_rule::all_success, dependency_rule::all_done,
                              dependency_rule::one_success, dependency_rule::none_failed}) {
        add({upstream, rule});
        for (const auto up : upstream)
          if (!smaller[up].is_group()) add({upstream, rule, up});
      }
    }
  }
  return graphs;
}

void check_history(const lockstep& both, const std::function<void()>& history) {
  try {
    history();
    SUCCEED();
  } catch (const std::exception& error) {
    FAIL_CHECK(both.state.trace << "=> " << error.what());
  }
}

void check_random_history(std::uint64_t seed) {
  CAPTURE(seed);
  troupe::prng random{seed};
  lockstep both{random_jobs(random), level_plan::of_seed(seed, 200)};
  check_history(both, [&] { random_history{both, random}.run(); });
}

void check_random_histories(std::uint64_t count) {
  for (const auto seed : scheduler_tests::simulated::seeds_wanted(1, count))
    check_random_history(seed);
}

void check_histories_with_backlogs(std::uint64_t count) {
  std::size_t left = 0, continued = 0, refused_lists = 0;
  const auto seeds = scheduler_tests::simulated::seeds_wanted(1, count);
  for (const auto seed : seeds) {
    CAPTURE(seed);
    troupe::prng random{seed};
    lockstep both{random_jobs_with_backlogs(random), level_plan::of_seed(seed, 150)};
    both.has_backlogs = true;
    check_history(both, [&] { random_history{both, random}.run(); });
    left += both.runs_from_backlog;
    continued += both.continued_runs;
    refused_lists += both.refused_lists;
  }
  if (seeds.size() < count) return;
  CHECK(left > 5 * count);
  CHECK(continued > count);
  CHECK(refused_lists > count);
}

void check_all_histories(const std::vector<task_graph>& graphs, int commands) {
  for (const auto& graph : graphs) {
    lockstep both{{modelled_job{"etl", graph}}};
    check_history(both, [&] { all_histories{both}.run(commands); });
  }
}

TEST_CASE("the scheduler agrees with its model in random histories", "[model]") {
  check_random_histories(80);
  check_random_history(1183);  // A run outlasts its period while the job's quota is full.
}

TEST_CASE("the scheduler agrees with its model for 2000 seeds", "[model][long]") {
  check_random_histories(2'000);
}

TEST_CASE("the backlog agrees with its model in random histories", "[model][backlog]") {
  check_histories_with_backlogs(50);
}

TEST_CASE("the backlog agrees with its model for 2000 seeds", "[model][backlog][long]") {
  check_histories_with_backlogs(2'000);
}

TEST_CASE("the scheduler agrees with its model in all graphs of up to three tasks", "[model]") {
  check_all_histories(all_graphs(1), 3);
  check_all_histories(all_graphs(2), 3);
  check_all_histories(all_graphs(3), 1);
}

TEST_CASE("the scheduler agrees with its model in larger graphs that chance rarely finds",
          "[model]") {
  using enum dependency_rule;
  const task_graph result_is_taken_back{{}, {{0}, all_done}, {}, {{1, 2}, one_success}};
  const task_graph failure_follows_skip{
      {}, {{0}, all_done}, {}, {{1, 2}, all_success}, {{0, 3}, none_failed}};
  check_all_histories({result_is_taken_back, failure_follows_skip}, 1);
}

TEST_CASE("the scheduler agrees with its model after any three commands", "[model][long]") {
  check_all_histories(all_graphs(3), 3);
}

}  // namespace
}  // namespace scheduler_model
