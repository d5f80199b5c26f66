/// The budget of the past, the watermarks, and keys. eviction_simulation_test.cpp has real limits.
#include <catch2/catch.hpp>

#include "decisions/archive/eviction.hpp"
#include "decisions/archive/outcome.hpp"
#include "decisions/calls/backfill_report.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/calls/logs.hpp"
#include "decisions/nodes/log_store.hpp"
#include "decisions/runs/repair.hpp"
#include "decisions/work.hpp"
#include "fed_desk.hpp"
#include "forwarding_tree.hpp"

namespace scheduler {
namespace {

constexpr duration retention_minute = 60'000, retention_hour = 3'600'000;

/// A tree in memory that has no room while the znode `obstacle` exists.
class crowded_tree final : public scheduler_tests::forwarding_tree {
public:
  crowded_tree(troupe::testing::memory_tree& tree, std::string obstacle)
      : forwarding_tree(tree), tree_(tree), obstacle_(std::move(obstacle)) {}

  bool has_room(std::string_view, std::size_t) override {
    return !tree_.contents().nodes.contains(obstacle_);
  }

private:
  troupe::testing::memory_tree& tree_;
  const std::string obstacle_;
};

struct retention_desk : scheduler_tests::desk {
  retention_desk() {
    tree.set_time({20'000 * one_day + 1});
    common.max_log_bytes = 1 << 20;
    common.keep_runs = retention_hour;
    worker("w", 1, "slots: 100");
    define("j");
  }
  void define(const std::string& name, const std::function<void(job_definition&)>& change = {}) {
    auto definition = scheduler_tests::job(name, {scheduler_tests::task("a")});
    if (change) change(definition);
    decide([&](book& with) { define_job(with, definition); });
  }
  run_reply start(const std::string& key, const std::string& job = "j") {
    return decide([&](book& with) { return request_run(with, {job, {key}}); });
  }
  /// Executes the tasks that are due. Returns their number.
  std::size_t execute(bool fails = false, const std::string& output = "output") {
    pass(100);
    tick();
    assign();
    const auto entries = node_names("/tasks/eu/inbox/w");
    for (const auto& entry : entries) {
      const auto name = *task_of(entry);
      const auto held = record(name);
      decide([&](book& with) {
        const claim sender{"w", held.attempt, held.fence};
        append_logs(with, "w", {{name, held.attempt, held.fence, 0, output}});
        fails ? fail(with, name, sender, "", "no", true) : complete(with, name, sender, "", {});
        note_events(with);
      });
    }
    return entries.size();
  }
  void finish(const std::string& key, bool fails = false, const std::string& job = "j") {
    REQUIRE(start(key, job).begun);
    REQUIRE(execute(fails) == 1);
  }
  /// Gives `j` a schedule, and executes three fire times and their followers. Returns the first.
  instant run_schedule() {
    define("j", [](auto& job) { job.schedule = "0 * * * *"; });
    const auto first = (tree.now().ms / retention_hour + 1) * retention_hour;
    for (int i = 0; i < 3; ++i) {
      tree.set_time({first + i * retention_hour});
      REQUIRE(execute() == 1);
      execute();
    }
    return first;
  }
  /// Compacts the job in a tree that is full while `obstacle` exists.
  void compact_after(duration wait, const std::string& obstacle = "",
                     const std::string& job = "j") {
    pass(wait);
    crowded_tree crowded{tree, obstacle};
    compact_reply reply;
    for (int decisions = 0; decisions == 0 || reply.more; ++decisions) {
      REQUIRE(decisions < 100);
      transact([&](auto&) {
        book with{crowded, common, 1};
        reply =
            compact(with, job, with.elapsed() - common.keep_runs, 4'000, reply.next, repair_window);
        with.commit();
        note_events(with);
      });
    }
  }
  void note_events(const book& with) {
    for (const auto& notice : with.seen.notices)
      events.insert(notice.event);
  }
  std::string archived(const std::string& run, const std::string& job = "j") {
    const auto found = decide([&](book& with) { return find_archived(with, job, run); });
    return found ? found->path : "";
  }
  std::string explain(const std::string& run) {
    return decide([&](book& with) { return find_outcome(with, "j", run); });
  }
  std::string log_of(const std::string& run, const std::string& job = "j") {
    return decide([&](book& with) { return read_log(with, {job, run, "a"}, 0, 0, {}).text; });
  }
  std::size_t segments() { return node_names("/tasks/eu/.sdk/logs").size(); }
  std::size_t backfill_one(instant due, bool force) {
    decide([&](book& with) { backfill(with, "j", due, due, 1, {.force = force}); });
    return execute() + execute();
  }

  std::multiset<std::string_view> events;
};

}  // namespace

TEST_CASE("retention: the oldest records go first, and failed runs last", "[retention]") {
  retention_desk desk;
  desk.finish("failed", true);
  for (const char* key : {"z", "y", "newest"})
    desk.finish(key);
  desk.compact_after(2 * retention_hour);
  const auto is_cut_short = [](book& with) { return is_retention_cut_short(with, "j"); };
  CHECK_FALSE(desk.decide(is_cut_short));
  desk.compact_after(0, desk.archived("k-z"));
  CHECK(desk.archived("k-z").empty());
  CHECK(desk.log_of("k-y") == "output");
  desk.compact_after(0, desk.archived("k-y"));
  CHECK(desk.segments() == 2);
  CHECK(desk.has_node("/tasks/eu/runs/j/k-failed"));
  desk.pass(retention_hour);
  CHECK_FALSE(desk.decide(is_cut_short));
  desk.start("active");
  desk.compact_after(0, "/");
  CHECK(desk.node_names("/tasks/eu/runs/j") == std::set<std::string>{"k-active", "k-newest"});
  CHECK(desk.node_names("/tasks/eu/history/j").empty());
  CHECK(desk.events.count("scheduler_retention_cut_short") == 2);
  CHECK(desk.decide(is_cut_short));
  desk.pass(one_day);  // A failed run was among the evicted ones.
  CHECK_FALSE(desk.decide(is_cut_short));
}

TEST_CASE("retention: an evicted fire time runs again only with force", "[retention]") {
  retention_desk desk;
  const auto first = desk.run_schedule();
  desk.compact_after(retention_minute, "/");
  CHECK(desk.decide([&](book& with) {
    return report_backfill(with, "j", first, with.now()).left_out_until;
  }) == first + retention_hour);
  CHECK_THAT(desk.explain(run_of(first)), Catch::Contains("--force"));
  SECTION("in a backfill") {
    CHECK(desk.backfill_one(first, false) == 0);
    CHECK(desk.backfill_one(first, true) == 1);
    CHECK(desk.backfill_one(first, true) == 0);
  }
  SECTION("after a clock step, unless the clock was far ahead") {
    const auto days = GENERATE(0, 365);
    desk.tree.step_calendar(troupe::milliseconds{first - 1 - desk.tree.now().ms - days * one_day});
    desk.decide([](book& with) { fire(with, "j"); });
    CHECK(desk.execute() == (days == 0 ? 0U : 1U));
  }
  SECTION("if the watermark is corrupt") {
    desk.put_node("/tasks/eu/history/j", "scribbled");
    CHECK(desk.backfill_one(first, false) == 0);
  }
}

TEST_CASE("retention: an eviction during a backfill neither skips nor repeats a run",
          "[retention]") {
  retention_desk desk;
  const auto first = desk.run_schedule();
  const bool force = GENERATE(false, true);
  const auto until = first + GENERATE(-1, 0, 2) * retention_hour;
  desk.decide([&](book& with) {
    backfill(with, "j", first - 5 * retention_hour, until, 1, {.force = force});
  });
  std::size_t executed = 0;
  for (int i = 0; i < 10; ++i) {
    executed += desk.execute();
    desk.compact_after(retention_minute, "/");
  }
  CHECK(executed == 5);
  CHECK(desk.node_names("/tasks/eu/history/j").empty());
  CHECK(desk.backfill_one(until, false) == 0);
}

TEST_CASE("retention: followers follow a whole backfill despite evictions", "[retention]") {
  retention_desk desk;
  desk.define("after", [](auto& job) { job.follows = {"j"}; });
  const auto first = desk.run_schedule();
  desk.decide([&](book& with) { backfill(with, "j", first - 200 * retention_hour, first, 4); });
  std::size_t executed = 0;
  for (int i = 0; i < 60; ++i) {
    executed += desk.execute();
    desk.compact_after(result_grace, "/", "after");
  }
  CHECK(executed == 400);
  CHECK(desk.node_data("/tasks/eu/history/after").size() < 1'200);
  CHECK(desk.backfill_one(first - GENERATE(10, 200) * retention_hour, true) == 1);
}

TEST_CASE("retention: a backfill repeats none of very many runs in its range", "[retention]") {
  retention_desk desk;
  desk.define("j", [](auto& job) { job.schedule = "* * * * *"; });
  const auto first = desk.tree.now().ms - 1 - one_day;
  for (int i = 1; i < 1'100; ++i) {
    desk.put_node("/tasks/eu/history/j/" + day_of(first) + "/" +
                      run_of(first + i * retention_minute),
                  "run r SUCCEEDED\nand more tasks\n");
  }
  desk.decide([&](book& with) { backfill(with, "j", first, first + 1'100 * retention_minute, 1); });
  desk.compact_after(0, "/");
  std::size_t executed = 0;
  for (int i = 0; i < 10; ++i)
    executed += desk.execute();
  CHECK(executed == 2);
}

TEST_CASE("retention: a surplus run that was archived below level 7 keeps its key", "[retention]") {
  retention_desk desk;
  desk.finish("0");
  desk.finish("newest");
  desk.decide([](book& with) {
    const auto until = with.elapsed() + retention_hour;
    archive_run(with, "j", "k-0", until);
    store_evictions(with, "j", {.keys_until = until});
  });
  CHECK_FALSE(desk.start("0").begun);
  desk.put_node("/tasks/eu/events/j/0", "");
  desk.decide([](book& with) { fire(with, "j"); });
  CHECK_FALSE(desk.has_node("/tasks/eu/runs/j/k-0"));
  CHECK_FALSE(desk.decide([](book& with) { return is_retention_cut_short(with, "j"); }));
  desk.pass(retention_hour);
  CHECK(desk.start("0").reused_key);
}

TEST_CASE("retention: a follower does not repeat an evicted run", "[retention]") {
  retention_desk desk;
  desk.define("after", [](auto& job) { job.follows = {"j"}; });
  SECTION("of a fire time") {
    const auto first = desk.run_schedule();
    desk.compact_after(retention_minute, "/", "after");
    CHECK(desk.backfill_one(first, true) == 1);
  }
  SECTION("of a key") {
    desk.finish("1");
    REQUIRE(desk.execute() == 1);
    desk.finish("newest", false, "after");
    desk.compact_after(2 * retention_hour, "/", "after");
    desk.decide([](book& with) { rerun(with, "j", "k-1", {"a", false}); });
    CHECK(desk.execute() + desk.execute() == 1);
  }
  CHECK(desk.events.count("scheduler_follower_not_started") == 1);
}

TEST_CASE("retention: an evicted run keeps its key, and counts for follows", "[retention]") {
  retention_desk desk;
  desk.define("other");
  desk.define("after", [](auto& job) { job.follows = {"j", "other"}; });
  desk.finish("1");
  desk.finish("newest");
  desk.compact_after(0, "/");
  CHECK(desk.has_node("/tasks/eu/runs/j/k-1"));  // Its client may be about to read the result.
  desk.compact_after(retention_minute, "/");
  const auto evicted = decode_history(desk.node_data(desk.archived("k-1")));
  CHECK(evicted.summary.value().key_until == 1'728'003'600'101);
  CHECK(evicted.tasks.empty());
  CHECK(evicted.has_more_tasks);
  CHECK_FALSE(desk.start("1").begun);
  desk.put_node("/tasks/eu/events/j/1", "");
  desk.decide([](book& with) { fire(with, "j"); });
  CHECK(desk.execute() == 0);
  desk.finish("1", false, "other");
  CHECK(desk.execute() == 1);
  desk.pass(retention_hour);
  CHECK(desk.start("1").reused_key);
}

TEST_CASE("retention: a reused key is reported, and names its newest run", "[retention]") {
  retention_desk desk;
  desk.tree.ensemble_level = {troupe::min_level};  // At this level, a failed run frees its key.
  CHECK_FALSE(desk.start("1").reused_key);
  desk.execute(true, "old");
  desk.compact_after(one_day);
  CHECK(desk.start("1").reused_key);
  desk.execute(false, "new");
  desk.finish("newest");
  desk.compact_after(one_day);
  CHECK_THAT(desk.explain("k-1"), Catch::StartsWith("run k-1 SUCCEEDED"));
  CHECK(desk.log_of("k-1") == "new");
  SECTION("for a deletion") {
    desk.decide([](book& with) { delete_run(with, "j", "k-1"); });
    CHECK_THAT(desk.explain("k-1"), Catch::StartsWith("run k-1 FAILED"));
  }
  SECTION("whose logs outlast those of the older run") {
    desk.compact_after(29 * one_day);
    CHECK(desk.segments() == 2);
    CHECK(desk.log_of("k-1") == "new");
    desk.compact_after(one_day);
    CHECK(desk.segments() == 1);
  }
}

TEST_CASE("retention: unique_keys keeps a key for history_days", "[retention]") {
  retention_desk desk;
  desk.define("j", [](auto& job) { job.unique_keys = true; });
  desk.finish("1", GENERATE(false, true));
  desk.finish("newest");
  for (const char* obstacle : {"", "/"}) {
    desk.compact_after(one_day, obstacle);
    CHECK_FALSE(desk.start("1").begun);
  }
  desk.compact_after(28 * one_day, "/");
  CHECK_FALSE(desk.start("1").begun);
  desk.compact_after(one_day);
  CHECK(desk.start("1").begun);
}

TEST_CASE("retention: a run that holds its key from the history knows its start", "[retention]") {
  retention_desk desk;
  const bool is_unique = GENERATE(false, true);
  desk.define("j", [&](auto& job) { job.unique_keys = is_unique; });
  const auto start = [&](const char* key, std::uint64_t id) {
    return desk.decide(
        [&](book& with) { return request_run(with, {"j", {.key = key, .start_id = id}}); });
  };
  constexpr std::uint64_t large_id = 18'000'000'000'000'000'007U;
  start("1", large_id);
  REQUIRE(desk.execute() == 1);
  desk.finish("newest");
  // Without `unique_keys`, only a run that is evicted early holds its key there.
  is_unique ? desk.compact_after(one_day) : desk.compact_after(retention_minute, "/");
  const auto stored_id = [&](const char* run) {
    return facts_in(desk.node_data(desk.archived(run))).value().start_id;
  };
  CHECK(stored_id("k-1") == large_id);
  CHECK(start("1", large_id).begun);
  CHECK_FALSE(start("1", large_id).reused_key);
  CHECK_FALSE(start("1", 7).begun);
  CHECK(desk.execute() == 0);

  start("2", 8);
  REQUIRE(desk.execute() == 1);
  desk.finish("last");
  desk.compact_after(one_day);
  REQUIRE_FALSE(desk.archived("k-2").empty());
  CHECK(stored_id("k-2") == (is_unique ? std::uint64_t{8} : no_start_id));
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto reply = start("2", 9);
    CHECK(reply.begun == !is_unique);
    CHECK(reply.reused_key == !is_unique);
  }
}

TEST_CASE("retention: logs that an older release has left behind are deleted", "[retention]") {
  retention_desk desk;
  for (const char* key : {"1", "1-2", "10", "newest"})
    desk.finish(key);
  desk.compact_after(2 * retention_hour);
  for (const char* run : {"k-1", "k-10"})
    desk.tree.erase(desk.archived(run));
  desk.compact_after(0);
  CHECK(desk.segments() == 2);
  CHECK(desk.log_of("k-1-2") == "output");
}

TEST_CASE("retention: a talkative job loses its own logs, and its failures last", "[retention]") {
  retention_desk desk;
  desk.common.max_log_bytes = 4 * max_log_tail_bytes;
  desk.define("quiet");
  desk.finish("failed", true, "quiet");
  desk.finish("succeeded", false, "quiet");
  desk.finish("failed", true);
  for (int i = 0; i < 10; ++i) {
    desk.start(std::to_string(i));
    desk.execute(false, std::string(max_log_tail_bytes, 'x'));
    REQUIRE(desk.segments() * log_segment_bytes <= desk.common.max_log_bytes);
  }
  CHECK(desk.log_of("k-failed", "quiet") == "output");
  CHECK(desk.log_of("k-succeeded", "quiet") == "output");
  CHECK(desk.log_of("k-failed") == "output");
  CHECK(desk.log_of("k-0").empty());
  CHECK(desk.log_of("k-7").size() == max_log_tail_bytes);
}

TEST_CASE("retention: a team with many jobs loses its own logs", "[retention]") {
  scheduler_tests::fed_desk desk;
  desk.common.max_log_bytes = 2 * max_log_tail_bytes;
  const auto grant = [&](const std::string& name, const char* jobs, std::int32_t permissions) {
    auto granted = std::make_shared<troupe::access_role>();
    granted->grants.push_back({std::string{"/tasks/eu/jobs/"} + jobs, permissions});
    desk.policy.set_role(name, granted);
  };
  grant("all", "*", troupe::grant_admin);
  grant("few", "few", troupe::grant_write);
  grant("many", "many-*", troupe::grant_admin);
  const auto print = [&](const std::string& job, std::size_t bytes) {
    desk.change([&](book& with) {
      log_store logs{with};
      REQUIRE(logs.append(job + ".k-1.a.1", 0, std::string(bytes, 'x')) == 0);
      logs.trim();
    });
  };
  const auto stored = [&](const std::string& job) {
    return desk.decide([&](book& with) { return log_store{with}.read(job + ".k-1.a.1", 0); })
        .text.size();
  };
  print("few", max_log_tail_bytes / 2);
  for (int i = 10; i < 60; ++i)
    print("many-" + std::to_string(i), 1);
  CHECK(stored("few") == max_log_tail_bytes / 2);
  CHECK(stored("many-10") == 0);
  CHECK(stored("many-59") == 1);
}

TEST_CASE("retention: a large past goes in bounded decisions", "[retention][long]") {
  retention_desk desk;
  desk.define("j", [](auto& job) { job.tasks[0].shards = 900; });
  desk.start("large");
  while (desk.execute() > 0) {
  }
  desk.define("j");
  desk.finish("newest");
  const auto folder = "/tasks/eu/history/j/" + day_of(desk.tree.now().ms - one_day) + "-";
  for (int i = 0; i < 12'000; ++i) {
    desk.put_node(folder + std::to_string(1'000 + i / 1'000) + "/k-" + std::to_string(i),
                  i < 11'000 ? "run k SUCCEEDED key_until=9000000000000\nand more tasks\n"
                             : "run k FAILED\n");
  }
  desk.tree.stats.max_accesses = 0;
  desk.compact_after(retention_minute, "/");
  CHECK(desk.tree.stats.max_accesses < 10'000);
  CHECK_FALSE(desk.has_node(folder + "1011"));
  CHECK(desk.node_names(folder + "1010").size() == 1'000);
  CHECK(desk.node_names("/tasks/eu/runs/j") == std::set<std::string>{"k-newest"});
}

}  // namespace scheduler
