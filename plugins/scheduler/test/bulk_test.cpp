/// Cancels, replaces, reruns and deletes runs that are too large for one decision. The tree has the
/// server's budgets, and each decision starts from the znodes alone, as a new leader does.

#include <catch2/catch.hpp>

#include <map>
#include <string>
#include <vector>

#include "begun.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"
#include "decisions/work.hpp"

using namespace scheduler;
using scheduler_tests::begun;

namespace {

const std::string bulk_run_path = "/tasks/eu/runs/j/k-1";

/// The run k-1 with `groups` fanned-out tasks, and a task `cleanup` that starts after them whatever
/// their outcome. The worker w has 100 of the items.
struct fanned_out : begun {
  static job_definition definition(std::size_t groups, std::size_t payload_bytes) {
    auto job = scheduler_tests::job("j", {scheduler_tests::task("cleanup")});
    job.tasks[0].rule = dependency_rule::all_done;
    job.overlap.policy = overlap_policy::replace;
    for (std::size_t i = 0; i < groups; ++i) {
      const auto list = "list" + std::to_string(i);
      auto each = scheduler_tests::task("each" + std::to_string(i), {list});
      each.each_of = list;
      each.most_items = 1'000;
      each.payload.assign(payload_bytes, 'x');
      job.tasks[0].upstream.push_back(each.name);
      job.tasks.push_back(scheduler_tests::task(list));
      job.tasks.push_back(each);
    }
    return job;
  }

  fanned_out(std::size_t groups, std::size_t items, std::size_t item_bytes = 1,
             std::size_t payload_bytes = 1)
      : begun(definition(groups, payload_bytes)) {
    worker("w", 1, "slots: 100");
    assign();
    for (std::size_t i = 0; i < groups; ++i)
      complete("list" + std::to_string(i), {"w", 1, 1}, {items, std::string(item_bytes, 'x')});
    run_timers();
    while (assign().given_out > 0)
      continue;
  }

  void run_timers() {
    for (int decisions = 0; pass(100), tick(64) > 0; ++decisions)
      REQUIRE(decisions < 100);
  }
  bool next_batch() {
    work what;
    what.bulk = run_name{"j", "k-1"};
    return !decide([&](book& with) { return do_work(with, what); }).bulk_runs.empty();
  }
  void finish_batches() {
    for (int batches = 0; next_batch(); ++batches)
      REQUIRE(batches < 100);
    REQUIRE_FALSE(has_node(bulk_run_path + "/~bulk"));
  }
  void cancel_whole_run() {
    decide([](book& with) { cancel_all(with, "j", "k-1"); });
  }
  /// Lets `cancel_grace` expire.
  void force_workers() {
    pass(60'000);
    run_timers();
  }
  std::map<task_state, std::size_t> count_states() {
    std::map<task_state, std::size_t> counts;
    for (const auto& task : node_names(bulk_run_path)) {
      task_record stored;
      if (task != "~bulk" && decode(node_data(bulk_run_path + "/" + task), stored))
        ++counts[stored.state];
    }
    return counts;
  }
  void check_indexes_are_empty() {
    // After a deletion, the job's own timer waits for the end of `cancel_grace`.
    decide([](book& with) {
      auto* trigger = with.trigger("j");
      if (trigger != nullptr && stopping_until(with, "j") > with.elapsed())
        arm(with, timer_of("j"), 0, trigger->timer);
    });
    for (const auto* folder : {"ready", "timers", "inbox/w"})
      CHECK(node_names(std::string{"/tasks/eu/"} + folder).empty());
  }
};

using state_counts = std::map<task_state, std::size_t>;

TEST_CASE("a run of 10,000 tasks is cancelled, rerun and deleted in batches", "[bulk]") {
  fanned_out f{11, 907};
  REQUIRE(f.run("j", "k-1").tasks == 10'000);

  f.cancel_whole_run();
  f.worker("idle", 2);
  CHECK(f.assign().given_out == 0);
  CHECK_THROWS_WITH(f.decide([](book& with) { return rerun(with, "j", "k-1"); }),
                    Catch::Contains("is being cancelled"));
  f.finish_batches();
  f.force_workers();
  CHECK(f.end() == run_state::cancelled);
  CHECK(f.count_states() ==
        state_counts{{task_state::succeeded, 11}, {task_state::cancelled, 9'989}});
  f.check_indexes_are_empty();

  CHECK(f.decide([](book& with) { return rerun(with, "j", "k-1"); }) == 9'989);
  f.finish_batches();
  CHECK(f.run("j", "k-1").over == 11);
  CHECK(f.count_states() == state_counts{{task_state::succeeded, 11},
                                         {task_state::blocked, 12},
                                         {task_state::ready, 9'977}});

  REQUIRE(f.assign().given_out > 0);
  f.decide([](book& with) { delete_run(with, "j", "k-1"); });
  f.finish_batches();
  CHECK_FALSE(f.has_node(bulk_run_path));
  CHECK(f.decide([](book& with) { return with.trigger("j")->active; }).empty());
  f.check_indexes_are_empty();
}

TEST_CASE("large items and payloads make the batches smaller", "[bulk]") {
  fanned_out f{2, 700, most_item, most_payload};
  REQUIRE(f.node_names("/tasks/eu/inbox/w").size() == 100);
  SECTION("of a run that is cancelled and rerun") {
    f.cancel_whole_run();
    f.finish_batches();
    f.force_workers();
    CHECK(f.end() == run_state::cancelled);
    CHECK(f.decide([](book& with) { return rerun(with, "j", "k-1"); }) == 1'403);
    f.finish_batches();
    f.run_timers();
    CHECK(f.count_states()[task_state::ready] == 1'400);
  }
  SECTION("of a group that is cancelled") {
    f.decide([&](book& with) { cancel_task(with, f.name("each0")); });
    f.run_timers();
    f.force_workers();
    CHECK(f.count_states()[task_state::cancelled] == 701);
  }
  SECTION("of a job that is deleted") {
    f.decide([](book& with) { delete_job(with, "j"); });
    while (f.decide([](book& with) { return delete_some(with, "j", 500); }))
      continue;
    f.check_indexes_are_empty();
  }
}

TEST_CASE("a large run is cancelled before the run that replaces it begins", "[bulk]") {
  fanned_out f{5, 1'000};
  f.put_node("/tasks/eu/events/j/next", "");
  f.decide([](book& with) { fire(with, "j"); });
  CHECK_FALSE(f.has_node("/tasks/eu/runs/j/k-next"));
  f.run_timers();
  CHECK(f.has_node("/tasks/eu/runs/j/k-next"));
  CHECK(f.count_states()[task_state::ready] == 0);
  CHECK(f.why("cleanup") == reason::run_replaced);
}

TEST_CASE("reports and further commands may arrive between the batches", "[bulk]") {
  fanned_out f{3, 1'000};
  const auto held = *task_of(*f.node_names("/tasks/eu/inbox/w").rbegin());
  SECTION("a report during a deletion") {
    f.decide([](book& with) { delete_run(with, "j", "k-1"); });
    REQUIRE_FALSE(f.has_node(bulk_run_path + "/each0"));
    CHECK(f.complete(held.task, {"w", 1, 1}) == hearing::accepted);
  }
  SECTION("a deletion during a cancellation") {
    f.cancel_whole_run();
    f.decide([](book& with) { delete_run(with, "j", "k-1"); });
  }
  SECTION("a cancellation during a rerun") {
    f.cancel_whole_run();
    CHECK(f.complete(held.task, {"w", 1, 1}) == hearing::accepted);
    f.finish_batches();
    f.force_workers();
    f.decide([](book& with) { return rerun(with, "j", "k-1"); });
    for (int batches = GENERATE(0, 3); batches > 0; --batches)
      REQUIRE(f.next_batch());
    f.cancel_whole_run();
    f.finish_batches();
    CHECK(f.end() == run_state::cancelled);
    CHECK(f.run("j", "k-1").cancelled == 3'003);
  }
  f.finish_batches();
  f.check_indexes_are_empty();
}

TEST_CASE("a new leader finds an unfinished deletion, and does not archive the run", "[bulk]") {
  fanned_out f{2, 1'000};
  f.cancel_whole_run();
  f.finish_batches();
  f.force_workers();
  f.decide([](book& with) { delete_run(with, "j", "k-1"); });
  const auto reply = f.decide([](book& with) { return compact(with, "j", with.now() + 1, 4'000); });
  CHECK(reply.bulk_runs == std::vector<std::string>{"k-1"});
  CHECK(reply.compacted == 0);
}

TEST_CASE("the largest run is archived or deleted beside 8,000 other runs", "[bulk]") {
  fanned_out f{11, 907};
  const auto active = f.node_data(bulk_run_path);
  for (std::size_t i = 1; i < full_walk_runs; ++i)
    f.put_node("/tasks/eu/runs/j/k-other" + std::to_string(i), active);
  const bool archived = GENERATE(true, false);
  if (archived) {
    f.cancel_whole_run();
    f.finish_batches();
    f.force_workers();
  } else {
    f.decide([](book& with) { delete_job(with, "j"); });
  }
  compact_place place;
  for (int decisions = 0; f.has_node(bulk_run_path); ++decisions) {
    REQUIRE(decisions < 100);
    place = f.decide([&](book& with) { return compact(with, "j", with.now(), 4'000, place); }).next;
  }
  if (archived) {
    const auto outcome = f.decide([](book& with) { return find_outcome(with, "j", "k-1"); });
    CHECK(outcome.ends_with("and more tasks\n"));
  }
}

}  // namespace
