/// Deleting a backlog, or a tenant's part of it, while the clean-up is still under way.

#include "decisions/runs/backlog_deletion.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

#include "backlog_desk.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/calls/control.hpp"
#include "decisions/sources/backlog_source.hpp"

namespace scheduler_tests {
namespace {

/// The job is paused, so all its runs wait in the backlog.
struct deletion_desk : backlog_desk {
  deletion_desk() : backlog_desk{1} {
    start("first");
    set_paused(true);
  }
  void set_paused(bool is_paused) {
    decide([&](book& with) { pause_job(with, "j", is_paused); });
  }
  void submit(const std::string& tenant, int count, duration delay = 0) {
    start_many(tenant, count, {"j", {.tenant = tenant}, false, delay});
  }
  std::uint32_t delete_runs(const std::optional<std::string>& tenant = {}) {
    return decide([&](book& with) { return delete_backlog_runs(with, "j", tenant); });
  }
  bool is_visible(const std::string& key) {
    return decide([&](book& with) { return backlog_summary(with, "j", "k-" + key).has_value(); });
  }
  std::size_t listed_runs() {
    std::size_t runs = 0;
    std::string after;
    do {
      const auto page =
          decide([&](book& with) { return list_backlog_summaries(with, "j", after, 500); });
      runs += page.runs.size();
      after = page.next;
    } while (!after.empty());
    return runs;
  }
  std::size_t stored_runs() { return node_names("/tasks/eu/.sdk/data/backlog/j/runs").size(); }
  run_keys execute_sorted() {
    set_paused(false);
    ring();
    auto keys = execute(1'000);
    std::ranges::sort(keys);
    return keys;
  }
};

TEST_CASE("a deleted backlog is gone at once, and later runs stay", "[backlog][deletion]") {
  deletion_desk f;
  f.submit("a", 900);
  f.submit("b", 300, 5'000);
  CHECK(f.delete_runs() == 1'200);
  REQUIRE(f.stored_runs() > 900);
  CHECK(f.status().size() == 0);
  CHECK(f.status().tenants.empty());
  CHECK(f.listed_runs() == 0);
  CHECK_FALSE(f.is_visible("a899"));
  CHECK(f.delete_runs() == 0);
  CHECK(f.start("a899", "a").begun);
  CHECK(f.start("new", "b").begun);
  CHECK(f.listed_runs() == 2);
  f.pass(10'000);
  CHECK(f.execute_sorted() == backlog_desk::run_keys{"a899", "first", "new"});
  CHECK(f.stored_runs() == 0);
  CHECK(f.trigger().deletion == backlog_deletion{});
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
}

TEST_CASE("no deleted run starts before the clean-up reaches it", "[backlog][deletion]") {
  deletion_desk f;
  f.submit("a", 700);
  f.submit("b", 3);
  f.submit("c", 400, 1'000);
  f.pass(2'000);
  CHECK(f.delete_runs("a") == 700);
  CHECK(f.delete_runs("c") == 400);
  f.set_paused(false);
  // No timer rings, so only takes meet the deleted runs.
  CHECK(f.execute(100) == backlog_desk::run_keys{"first", "b0", "b1", "b2"});
  f.ring();
  CHECK(f.execute(100).empty());
  CHECK(f.stored_runs() == 0);
}

TEST_CASE("deleting a small tenant reads no run of a large one", "[backlog][deletion]") {
  deletion_desk f;
  f.submit("a", 2'000, GENERATE(0, 30'000));
  f.submit("z", 1, GENERATE(0, 60'000));
  f.budget.accesses = 200;
  CHECK(f.delete_runs("z") == 1);
  CHECK(f.trigger().deletion == backlog_deletion{});
  CHECK_FALSE(f.has_node("/tasks/eu/.sdk/data/backlog/j/runs/k-z0"));
}

TEST_CASE("overlapping deletions count each run once", "[backlog][deletion]") {
  deletion_desk f;
  f.submit("a", 2'000);
  f.submit("", 10, 60'000);
  f.submit("c", 20);
  CHECK(f.delete_runs("unknown") == 0);
  CHECK(f.delete_runs("a") == 2'000);
  f.start("later", "a");
  CHECK(f.status().size() == 31);
  CHECK(f.delete_runs("a") == 1);
  CHECK(f.delete_runs("") == 10);
  CHECK(f.status().tenants == decltype(backlog_status::tenants){{"c", 20}});
  CHECK(f.delete_runs() == 20);
  f.start("kept", "a");
  CHECK_THROWS_WITH(f.delete_runs("a"), Catch::Contains("still removing"));
  CHECK(f.decide([](book& with) { return delete_job(with, "j"); }) == 1);
}

TEST_CASE("a deleted run that was held is neither released nor cancelled", "[backlog][deletion]") {
  deletion_desk f;
  f.submit("a", 400, 60'000);
  for (int key = 0; key < 400; ++key) {
    f.decide([&](book& with) {
      const auto run = find_in_backlog(with, "j", "k-a" + std::to_string(key)).value();
      move_in_backlog(with, "j", run, backlog_state::held, with.now());
    });
  }
  CHECK(f.delete_runs() == 400);
  f.decide([](book& with) { dismiss_held_runs(with, "j", ""); });
  CHECK(f.execute_sorted() == backlog_desk::run_keys{"first"});
  CHECK(f.node_names("/tasks/eu/runs/j") == std::set<std::string>{"k-first"});
  CHECK(f.stored_runs() == 0);
}

TEST_CASE("deleted postponed runs neither continue, nor fail, nor hold their keys",
          "[backlog][deletion]") {
  deletion_desk f;
  f.set_paused(false);
  f.execute(1);
  f.definition.tasks[0].limits.schedule_to_close = 120'000;
  f.define();
  const auto postpone = [&](const std::string& key, const std::string& tenant) {
    f.start(key, tenant);
    const auto name = f.take();
    f.decide([&, by = f.claim_of(name)](book& with) { retry_later(with, name, by, 60'000, ""); });
  };
  for (int key = 0; key < 700; ++key)
    postpone("a" + std::to_string(key), "a");
  postpone("b", "b");
  f.submit("a+", 5, 1'000'000);
  CHECK(f.delete_runs("a") == 700);
  REQUIRE(f.has_node("/tasks/eu/runs/j/k-a699"));
  CHECK(f.status().total() == 6);
  CHECK_THROWS_WITH(f.summary("a699"), Catch::Contains("there is no run"));
  CHECK(f.start("a699", "a").begun);
  CHECK(f.execute(1) == backlog_desk::run_keys{"a699"});
  std::set<std::string> kept{"k-a699", "k-b", "k-first"};
  SECTION("their turn comes") {
    f.pass(61'000);
    f.start("c", "c");
    f.execute(5);
    kept.insert("k-c");
  }
  SECTION("their timeout comes") { f.pass(121'000); }
  f.ring();
  CHECK(f.node_names("/tasks/eu/runs/j") == kept);
  CHECK(f.trigger().deletion == backlog_deletion{});
}

TEST_CASE("the clean-up's decisions stay small, also for a paused job", "[backlog][deletion]") {
  deletion_desk f;
  f.submit("a", 3'000);
  f.submit("b", 3'000, 60'000);
  f.budget.accesses = 2'500;
  CHECK(f.delete_runs("b") == 3'000);
  f.ring();
  CHECK(f.stored_runs() == 3'000);
  CHECK(f.status().in_line == 3'000);
  CHECK(f.trigger().timer.empty());
}

}  // namespace
}  // namespace scheduler_tests
