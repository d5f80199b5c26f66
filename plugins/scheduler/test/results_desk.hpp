/// A job `j` whose runs end by the thousand, and its compaction.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "decisions/archive/eviction.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/calls/task_details.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "decisions/tasks/life.hpp"
#include "desk.hpp"
#include "forwarding_tree.hpp"

namespace scheduler_results_tests {

using namespace scheduler;
using names = std::vector<std::string>;

inline constexpr duration minute = 60'000, hour = 3'600'000;
inline const std::string runs_path = "/tasks/eu/runs/j", trigger_path = "/tasks/eu/triggers/j";

/// A tree in memory that has no room while the job `j` has more than `max_runs` runs.
class tree_for_few_runs final : public scheduler_tests::forwarding_tree {
public:
  tree_for_few_runs(troupe::testing::memory_tree& tree, int max_runs)
      : forwarding_tree(tree), tree_(tree), max_runs_(max_runs) {}

  bool has_room(std::string_view, std::size_t) override {
    return tree_.contents().nodes.at(runs_path).stat.num_children <= max_runs_;
  }

private:
  troupe::testing::memory_tree& tree_;
  const int max_runs_;
};

inline run_query by_name(std::size_t limit, std::optional<run_state> state = {}) {
  run_query query;
  query.limit = limit;
  query.state = state;
  return query;
}

inline run_query by_time(std::size_t limit, std::optional<run_state> state = {}) {
  auto query = by_name(limit, state);
  query.newest_first = true;
  return query;
}

struct results_desk : scheduler_tests::desk {
  results_desk() {
    tree.set_time({20'000 * one_day + 1});
    common.keep_runs = hour;
    define("j");
  }
  void define(const std::string& name, const std::function<void(job_definition&)>& change = {}) {
    auto definition = scheduler_tests::job(name, {scheduler_tests::task("a")});
    if (change) change(definition);
    decide([&](book& with) { define_job(with, definition); });
  }
  run_reply start(const std::string& key) {
    pass(1);
    return decide([&](book& with) { return request_run(with, {"j", {key}}); });
  }
  static void end(book& with, const std::string& run, bool fails) {
    const task_name name{"j", run, "a"};
    if (!fails) return mark_success(with, name, {});
    move(with, name, *with.task(name), task_state::dead, reason::schedule_to_start_timeout);
    handle_events(with);
  }
  void end(const std::string& run, bool fails = false) {
    pass(1);
    decide([&](book& with) { end(with, run, fails); });
  }
  /// Returns the runs in the order of their starts, which is not the order of their names.
  names finish(std::size_t count, bool fails = false) {
    names runs;
    while (runs.size() < count) {
      pass(1);
      const auto prefix = std::to_string(++batches * 7'919 % 10'007) + "-";
      decide([&](book& with) {
        for (int i = 0; i < 10 && runs.size() < count; ++i) {
          runs.push_back(request_run(with, {"j", {prefix + std::to_string(i)}}).run);
          end(with, runs.back(), fails);
        }
      });
    }
    return runs;
  }
  /// Returns the number of decisions.
  int compact_after(duration wait, int max_runs = 1'000'000) {
    pass(wait);
    tree_for_few_runs limited{tree, max_runs};
    compact_reply reply;
    int decisions = 0;
    for (; decisions == 0 || reply.more; ++decisions) {
      REQUIRE(decisions < 500);
      transact([&](auto&) {
        book with{limited, common, 1};
        reply =
            compact(with, "j", with.elapsed() - common.keep_runs, 4'000, reply.next, repair_window);
        with.commit();
      });
    }
    return decisions;
  }
  bool has_results(const std::string& run) const { return has_node(runs_path + "/" + run); }
  std::size_t with_results(const names& runs) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(runs, [&](const auto& run) { return has_results(run); }));
  }
  names listed(run_query query) {
    query.job = "j";
    names runs;
    for (int pages = 0; pages == 0 || !query.after.empty(); ++pages) {
      REQUIRE(pages < 500);
      const auto page = decide([&](book& with) { return list_runs(with, query); });
      REQUIRE(page.runs.size() <= query.limit);
      for (const auto& run : page.runs)
        runs.push_back(run.run);
      query.after = page.next;
    }
    return runs;
  }
  names newest(std::size_t count) {
    std::size_t accesses = 0;
    names runs;
    for (auto& run : decide([&](book& with) { return newest_runs(with, "j", count, accesses); }))
      runs.push_back(run.run);
    return runs;
  }
  run_facts summary(const std::string& run, const std::string& job = "j") {
    return decide([&](book& with) { return load_outcome(with, job, run).summary.value(); });
  }
  void read_result(const std::string& run) {
    decide([&](book& with) { details_of(with, {"j", run, "a"}, {}); });
  }
  std::size_t accesses_of(const std::function<void()>& action) {
    tree.stats.max_accesses = 0;
    action();
    return tree.stats.max_accesses;
  }
  std::size_t rerun_all(bool latest = false) {
    pass(1);
    return decide([&](book& with) { return rerun_failed(with, "j", latest, "ops"); });
  }
  names active() { return listed(by_name(100, run_state::active)); }

  std::size_t batches = 0;
};

}  // namespace scheduler_results_tests
