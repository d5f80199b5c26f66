/// Results by time, lists by time, keys, and the repair of all failed runs.
#include <algorithm>
#include <set>

#include <catch2/catch.hpp>
#include <troupe/base/prng.hpp>

#include "results_desk.hpp"

namespace scheduler_results_tests {
namespace {

names reversed(names runs, std::size_t count = SIZE_MAX) {
  std::ranges::reverse(runs);
  runs.resize(std::min(count, runs.size()));
  return runs;
}

names sorted(names runs) {
  std::ranges::sort(runs);
  return runs;
}

TEST_CASE("results: the index is read backwards from any cursor", "[results]") {
  const auto seed = GENERATE(range(0U, 8U));
  CAPTURE(seed);
  troupe::prng random{seed};
  results_desk desk;
  names entries;
  for (std::uint64_t i = 0, count = random.below(400); i < count; ++i) {
    // Gaps of many sizes, and decisions that begin more runs than a page has.
    for (auto gap = random.below(20) == 0 ? random.below(3'000) : 0; gap > 0; --gap)
      desk.tree.open();
    desk.decide([&](book& with) {
      for (auto runs = random.below(50) == 0 ? random.below(100) : 1; runs > 0; --runs) {
        entries.push_back(order_entry(with.tree().next_zxid(), std::to_string(runs)));
        with.order_of("j").insert(run_list::started, entries.back());
      }
    });
  }
  std::ranges::sort(entries);
  for (int i = 0; i < 20; ++i) {
    const auto end = random.below(entries.size() + 1), limit = 1 + random.below(150);
    const auto cursor = end == entries.size() ? "" : entries[end];
    std::size_t accesses = 0;
    CHECK(desk.decide([&](book& with) {
      return with.order_of("j").before(run_list::started, cursor, limit, accesses);
    }) == reversed({entries.begin(), entries.begin() + static_cast<std::ptrdiff_t>(end)}, limit));
  }
}

TEST_CASE("results: they last for keep_runs, at a cost that does not grow", "[results][long]") {
  results_desk desk;
  const auto costs = [&] {
    return std::array{desk.accesses_of([&] { desk.newest(10); }),
                      desk.accesses_of([&] { desk.finish(1); }), desk.accesses_of([&] {
                        auto query = by_time(100);
                        query.job = "j";
                        desk.decide([&](book& with) { list_runs(with, query); });
                      })};
  };
  const auto old = desk.finish(1'000);
  const auto small = costs();
  desk.pass(30 * minute);
  const auto young = desk.finish(24'000);
  const auto large = costs();
  for (std::size_t i = 0; i < small.size(); ++i)
    CHECK(large.at(i) <= small.at(i) * 3 / 2);
  desk.tree.stats.max_accesses = 0;
  CHECK(desk.compact_after(29 * minute) > 25);  // A new leader visits all runs once.
  CHECK(desk.with_results(old) == old.size());
  CHECK(desk.compact_after(2 * minute) < 12);
  CHECK(desk.with_results(old) == 0);
  CHECK(desk.with_results(young) == young.size());
  CHECK_FALSE(desk.start(young.front().substr(2)).begun);
  CHECK(desk.start(old.front().substr(2)).reused_key);
  CHECK(desk.listed(by_name(1'000)).size() == 25'003);
  CHECK(desk.active() == names{old.front()});
  desk.decide([](book& with) { delete_job(with, "j"); });
  desk.compact_after(0);
  CHECK_FALSE(desk.has_node(trigger_path));
  CHECK(desk.tree.stats.max_accesses < 12'000);
}

TEST_CASE("results: without room, the surplus goes first", "[results]") {
  results_desk desk;
  const auto archived = desk.finish(3);
  const auto failed = desk.finish(20, true);
  desk.compact_after(2 * hour);
  const auto slow = desk.start("slow").run;
  const auto oldest = desk.finish(150), newest = desk.finish(most_runs_kept - 1);
  desk.end(slow);
  desk.compact_after(0, 0);  // Clients may be about to read the results.
  CHECK(desk.with_results(oldest) == oldest.size());
  desk.compact_after(minute);
  CHECK(desk.with_results(oldest) == oldest.size());
  desk.compact_after(minute, most_runs_kept + 20);
  CHECK(desk.with_results(oldest) == 0);
  CHECK(desk.with_results(newest) == newest.size());
  CHECK(desk.with_results(failed) == failed.size());
  CHECK(desk.has_results(slow));
  CHECK_FALSE(desk.start(oldest.front().substr(2)).begun);
  CHECK(desk.summary(oldest.front()).is_evicted());
  CHECK_THROWS_WITH(desk.read_result(oldest.front()), Catch::Contains("room was short"));
  CHECK_FALSE(desk.summary(archived.front()).is_evicted());
  CHECK_THROWS_WITH(desk.read_result(archived.front()), Catch::Contains("option keep_runs"));
}

TEST_CASE("results: lists by time have the newest runs, also from the history", "[results]") {
  results_desk desk;
  auto all = desk.finish(1'100);
  const auto failed = desk.finish(3, true);
  all.insert(all.end(), failed.begin(), failed.end());
  desk.compact_after(2 * hour);
  for (const auto& run : desk.finish(2'100))
    all.push_back(run);
  all.push_back(desk.start("0-active").run);
  all.push_back(desk.start("0-failed").run);
  desk.end(all.back(), true);
  CHECK(desk.newest(42) == reversed(all, 42));
  CHECK(desk.listed(by_time(170)) == reversed(all));
  CHECK(desk.listed(by_time(1, run_state::active)) == names{"k-0-active"});
  CHECK(desk.listed(by_time(2, run_state::failed)) ==
        names{"k-0-failed", failed[2], failed[1], failed[0]});
  auto recent = by_name(300);
  recent.skip_history = true;
  CHECK(desk.listed(recent) == sorted(reversed(all, 2'105)));
  CHECK(desk.listed(by_name(1, run_state::failed)) ==
        sorted({"k-0-failed", failed[0], failed[1], failed[2]}));
  CHECK_THROWS_WITH(desk.decide([](book& with) { list_runs(with, by_time(1)); }),
                    Catch::Contains("name the job"));
}

TEST_CASE("results: what was written below level 7 is indexed after the upgrade", "[results]") {
  results_desk desk;
  desk.define("j", [](auto& job) { job.unique_keys = true; });
  const auto archived = desk.finish(1'010), failed = desk.finish(2, true);
  desk.compact_after(2 * hour);
  const bool is_large = GENERATE(false, true);
  const auto recent = desk.finish(is_large ? 1'010 : 10);
  const auto active = desk.start("active").run;
  // Apart from these indexes, level 6 has the same znodes.
  for (const auto* const index : {"/order", "/keys"}) {
    const auto path = trigger_path + index;
    for (const auto& entry : desk.node_names(path))
      desk.tree.erase(std::string{path}.append("/").append(entry));
    desk.tree.erase(path);
  }
  REQUIRE(desk.node_names(trigger_path).empty());
  desk.common.retention = std::make_shared<retention_hints>();

  desk.end(active, true);
  CHECK(desk.newest(2) == names{active, recent.back()});
  CHECK_FALSE(desk.start(archived.front().substr(2)).begun);
  if (is_large) {
    CHECK_THROWS_WITH(desk.rerun_all(), Catch::Contains("try again"));
    CHECK(desk.common.retention->crowded_jobs.contains("j"));
    desk.compact_after(0);
  }
  CHECK(desk.listed(by_time(1'000, run_state::failed)) == names{active, failed[1], failed[0]});
  desk.compact_after(0);
  const auto indexed_keys = [&] {
    return desk.decide(
        [](book& with) { return with.lists_of("j").after(job_list::keys, {}, 2'000).size(); });
  };
  CHECK(indexed_keys() == archived.size());
  CHECK(desk.node_data(trigger_path + "/keys").empty());
  for (const auto& run : {archived.front(), archived.back()})
    CHECK_FALSE(desk.start(run.substr(2)).begun);
  CHECK(desk.rerun_all() == 3);
  desk.compact_after(32 * one_day);
  desk.compact_after(32 * one_day);
  CHECK(indexed_keys() == 0);
}

TEST_CASE("results: a compaction corrects the index after a change by hand", "[results]") {
  results_desk desk;
  const auto runs = desk.finish(2, true);
  desk.put_node(runs_path + "/k-restored", desk.node_data(runs_path + "/" + runs[0]));
  desk.tree.erase(runs_path + "/" + runs[0]);
  desk.compact_after(0);
  desk.compact_after(0);
  CHECK(desk.listed(by_time(10, run_state::failed)) == names{"k-restored", runs[1]});
  CHECK(desk.decide([](book& with) { return with.order_of("j").size(run_list::started); }) == 2);
}

TEST_CASE("results: the cost of a start does not grow with the history", "[results]") {
  results_desk desk;
  const bool unique_keys = GENERATE(false, true);
  desk.define("j", [&](auto& job) { job.unique_keys = unique_keys; });
  const auto cost_after_days = [&](int days) {
    for (int day = 0; day < days; ++day) {
      desk.finish(2);
      desk.compact_after(one_day);
    }
    return desk.accesses_of([&] { desk.finish(1); });
  };
  const auto small = cost_after_days(2);
  CHECK(cost_after_days(25) <= small + 4);  // The timers' buckets differ.
}

TEST_CASE("results: a day has any number of folders", "[results]") {
  results_desk desk;
  const auto folder = "/tasks/eu/history/j/" + day_of(desk.tree.now().ms) + "-9999";
  for (const auto& full : {folder, folder + "-000001"})
    for (int i = 0; i < 1'000; ++i)
      desk.put_node(full + "/k-" + std::to_string(i), "run k SUCCEEDED\n");
  const auto runs = desk.finish(2);
  desk.compact_after(2 * hour);
  CHECK(desk.has_node(folder + "-000002/" + runs[0]));
}

TEST_CASE("keys: any text names a run, and stays text", "[results]") {
  CHECK(run_of_key("a:b") == "h-6783a31eabf68ccc0660f935c0826282");
  CHECK(resolve_run("k-a:b") == run_of_key("a:b"));
  CHECK(resolve_run("k-42") == "k-42");
  results_desk desk;
  desk.define("after", [](auto& job) { job.follows = {"j"}; });
  const std::string key =
      GENERATE(as<std::string>{}, "42", "order:17", "../a@b.c/", std::string(65, 'x'),
               std::string(max_key_bytes, ' '), std::string("ü\0\\", 4),
               "\" key_until=9000000000000 overdue=1\ntask b DEAD\nand more tasks\n");
  const auto run = desk.start(key).run;
  CHECK(run == run_of_key(key));
  CHECK_FALSE(desk.start(key).begun);
  CHECK(desk.decide([&](book& with) { return details_of(with, {"j", run, "a"}, {}).key; }) == key);
  desk.end(run);
  if (GENERATE(false, true)) {
    desk.finish(1);
    desk.compact_after(2 * hour);
    REQUIRE_FALSE(desk.has_results(run));
    const auto outcome = desk.decide([&](book& with) { return load_outcome(with, "j", run); });
    CHECK(outcome.tasks.size() == 1);
    CHECK_FALSE((outcome.summary->overdue || outcome.summary->is_evicted()));
  }
  CHECK(desk.summary(run).key == key);
  desk.pass(1'000);
  desk.tick();
  CHECK(desk.summary(run, "after").key == key);
  desk.finish(1);
  desk.compact_after(2 * hour);
  CHECK(desk.start(key).reused_key);
}

TEST_CASE("keys: an empty, long or invalid text is refused", "[results]") {
  results_desk desk;
  for (const auto& key : names{"", std::string(max_key_bytes + 1, 'x'), "\xff"}) {
    CHECK_THROWS_WITH(desk.start(key), Catch::Contains("not a valid key"));
    CHECK_FALSE(is_run(resolve_run("k-" + key)));
  }
}

TEST_CASE("rerun_failed: each run is repaired once, within max_active", "[results]") {
  results_desk desk;
  const auto max_active = GENERATE(1U, 7U, 200U);
  auto failed = desk.finish(70, true);
  desk.finish(5);
  desk.define("j", [&](auto& job) { job.overlap.most_active = max_active + 1; });
  const auto later = desk.start("later").run;
  CHECK(desk.rerun_all() == failed.size());
  CHECK(desk.run("j", failed.front()).repaired_by == "ops");
  desk.decide([&](book& with) { delete_run(with, "j", failed.back()); });
  failed.back() = later;
  std::multiset<std::string> ended;
  for (auto active = desk.active(); !active.empty(); active = desk.active()) {
    REQUIRE(active.size() <= max_active + 1);
    REQUIRE(ended.size() < failed.size());
    for (const auto& run : active)
      desk.end(*ended.insert(run), true);
    desk.common.retention = std::make_shared<retention_hints>();  // As after an election.
    desk.pass(1'000);
    desk.tick();
  }
  CHECK(names{ended.begin(), ended.end()} == sorted(failed));
  CHECK_FALSE(desk.has_node(trigger_path + "/rerun"));
}

TEST_CASE("rerun_failed: a run that cannot be repaired is skipped with a notice", "[results]") {
  results_desk desk;
  CHECK(desk.rerun_all() == 0);
  desk.define("j", [](auto& job) { job.tasks.push_back(scheduler_tests::task("b", {"a"})); });
  const auto other_graph = desk.finish(1, true);
  desk.define("j");
  const auto same_graph = desk.finish(1, true);
  desk.define("j", [](auto& job) { job.tasks[0].payload = "fixed"; });
  const auto notices = desk.decide([](book& with) {
    rerun_failed(with, "j", true, "");
    return with.seen.notices;
  });
  REQUIRE(notices.size() == 1);
  CHECK(notices[0].run == other_graph[0]);
  CHECK(desk.active() == same_graph);
  CHECK(desk.run("j", same_graph[0]).revision == 4);
  CHECK_THROWS_WITH(desk.decide([](book& with) { rerun_failed(with, "absent", false, ""); }),
                    Catch::Contains("there is no job"));
}

}  // namespace
}  // namespace scheduler_results_tests
