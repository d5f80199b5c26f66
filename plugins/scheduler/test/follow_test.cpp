/// Runs that follow others or events, what is deleted, and what is asked about runs.

#include <catch2/catch.hpp>

#include "decisions/calls/explaining.hpp"
#include "decisions/runs/admitting.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::desk;
using scheduler_tests::job;
using scheduler_tests::minute;
using scheduler_tests::task;
using scheduler_tests::triggered;

namespace {

/// `after` follows `j` and `k`.
struct followed : triggered {
  explicit followed(dependency_rule rule = dependency_rule::all_success) {
    auto other = job("k", {task("a")});
    other.tasks[0].retry.most_attempts = 1;
    define(other);
    auto after = job("after", {task("b")});
    after.follows = {"j", "k"};
    after.follow_rule = rule;
    define(after);
    worker("w", 1, "slots: 100");
  }
  void start(const std::string& name, const std::string& key) {
    decide([&](book& with) { request_run(with, {name, {key}}); });
  }
  void fail_one(const task_name& name) {
    assign();
    const auto now = record(name);
    decide([&](book& with) {
      return fail(with, name, {"w", now.attempt, now.fence}, "", "no", true);
    });
    pass(100);
    tick();
  }
};

TEST_CASE("a run follows runs of the same name of other jobs, once", "[trigger]") {
  followed f;
  f.start("j", "x");
  f.work();
  CHECK(f.node_names("/tasks/eu/runs/after").empty());
  f.start("k", "x");
  f.work();
  CHECK(f.node_names("/tasks/eu/runs/after") == std::set<std::string>{"k-x"});
  CHECK(f.run("after", "k-x").cause == run_cause::upstream);
  CHECK(f.run("after", "k-x").due == f.run("j", "k-x").due);
  f.work();
  CHECK(f.run("after", "k-x").state == run_state::succeeded);
  // One of them again: what followed stays as it is.
  f.decide([](book& with) { delete_run(with, "k", "k-x"); });
  f.start("k", "x");
  f.work();
  CHECK(f.node_names("/tasks/eu/runs/after").size() == 1);
}

TEST_CASE("a run follows one of an instant also when that is history by then", "[trigger]") {
  followed f;
  auto other = job("k", {task("a")});
  other.schedule = "* * * * *";
  f.define(other);
  f.pass(minute);
  f.tick();
  const auto run = run_of(1'000'001 * minute);
  const auto compact_runs_of = [&](const char* name) {
    f.decide([&](book& with) { return compact(with, name, with.now() + 1, 1'000); });
    REQUIRE(f.node_names(std::string{"/tasks/eu/runs/"} + name).empty());
  };
  f.assign();
  f.decide([&](book& with) { return complete(with, {"j", run, "a"}, {"w", 1, 1}, "", {}); });
  compact_runs_of("j");
  f.work();
  REQUIRE(f.node_names("/tasks/eu/runs/after") == std::set<std::string>{run});
  CHECK(f.run("after", run).due == 1'000'001 * minute);
  // The other one again: what followed stays as it is, also in the history.
  f.work();
  compact_runs_of("after");
  f.decide([&](book& with) { delete_run(with, "k", run); });
  f.decide([](book& with) { backfill(with, "k", 1'000'001 * minute, 1'000'001 * minute, 1); });
  f.pass(100);
  f.tick();
  f.work();
  CHECK(f.run("k", run).state == run_state::succeeded);
  CHECK(f.node_names("/tasks/eu/runs/after").empty());
}

TEST_CASE("a run is followed however far back histories go", "[trigger]") {
  triggered f;
  std::set<std::string> followers;
  for (int i = 0; i < 10; ++i) {
    const auto& name = *followers.insert("after-" + std::to_string(i)).first;
    auto after = job(name, {task("a")});
    after.follows = {"j"};
    f.define(after);
    for (int folder = 19'800'000; folder < 19'802'500; ++folder)
      f.put_node("/tasks/eu/history/" + name + "/" + std::to_string(folder), "");
  }
  f.pass(minute);
  f.tick();
  f.work();
  for (const auto& name : followers)
    CHECK(f.node_names("/tasks/eu/runs/" + name).size() == 1);
  // Also there what followed once does not do so again.
  f.work();
  for (const auto& name : followers)
    f.decide([&](book& with) { return compact(with, name, with.now() + 1, 1'000); });
  f.decide([](book& with) { delete_run(with, "j", run_of(1'000'001 * minute)); });
  f.decide([](book& with) { backfill(with, "j", 1'000'001 * minute, 1'000'001 * minute, 1); });
  f.pass(100);
  f.tick();
  f.work();
  for (const auto& name : followers)
    CHECK(f.node_names("/tasks/eu/runs/" + name).empty());
}

TEST_CASE("what a run that failed lets others do is their rule", "[trigger]") {
  for (const bool goes : {true, false}) {
    followed f{goes ? dependency_rule::all_done : dependency_rule::all_success};
    f.start("j", "x");
    f.work();
    f.start("k", "x");
    f.fail_one({"k", "k-x", "a"});
    CHECK(f.run("k", "k-x").state == run_state::failed);
    CHECK(f.node_names("/tasks/eu/runs/after").empty() == !goes);
  }
}

TEST_CASE("jobs do not follow each other for ever, or nobody", "[trigger]") {
  followed f;
  auto circle = job("j", {task("a")});
  circle.follows = {"after"};
  CHECK_THROWS_AS(f.define(circle), troupe::decision_refused);
  circle.follows = {"j"};
  CHECK_THROWS_AS(f.define(circle), troupe::decision_refused);
  circle.follows = {"nobody"};
  CHECK_THROWS_AS(f.define(circle), troupe::decision_refused);
  // A new definition follows somebody else.
  auto after = job("after", {task("b")});
  after.follows = {"k"};
  f.define(after);
  f.start("k", "y");
  f.work();
  CHECK(f.node_names("/tasks/eu/runs/after") == std::set<std::string>{"k-y"});
}

TEST_CASE("a node below events begins a run, and is taken away by it", "[trigger]") {
  triggered f{{overlap_policy::queue, 100, 10}};
  f.put_node("/tasks/eu/events/j/n-0000000001", "what came in");
  f.put_node("/tasks/eu/events/j/n-0000000002", "");
  const auto look = [&] { f.decide([](book& with) { fire(with, "j"); }); };
  look();
  look();
  CHECK(f.runs() == std::set<std::string>{"k-n-0000000001"});
  CHECK(f.parameters_of("j", "k-n-0000000001") == "what came in");
  CHECK(f.node_names("/tasks/eu/events/j") == std::set<std::string>{"n-0000000002"});
  f.work();
  CHECK(f.runs().size() == 2);
  CHECK(f.node_names("/tasks/eu/events/j").empty());
}

TEST_CASE("an event that can be no run is told of", "[trigger]") {
  triggered f;
  f.put_node("/tasks/eu/events/j/large", std::string(most_parameters + 1, 'x'));
  const auto seen = f.decide([](book& with) {
    fire(with, "j");
    return with.seen;
  });
  CHECK(f.runs().empty());
  CHECK(f.node_names("/tasks/eu/events/j").empty());
  REQUIRE(seen.notices.size() == 1);
  CHECK(seen.notices[0].run == "k-large");
  CHECK(seen.notices[0].reason.find("at most 65536") != std::string::npos);
}

TEST_CASE("a job is deleted with everything, in pieces, whatever goes on", "[delete]") {
  triggered f;
  const auto empty = f.node_count();
  auto large = job("big", {});
  for (int i = 0; i < 900; ++i)
    large.tasks.push_back(task("t" + std::to_string(i)));
  f.define(large);
  for (const char* key : {"1", "2", "3"})
    f.decide([&](book& with) { request_run(with, {"big", {key, "parameters"}}); });
  f.worker("w", 1, "slots: 100");
  CHECK(f.assign().given_out > 0);
  f.put_node("/tasks/eu/runs/big/k-2/t7", "scribbled over");
  f.put_node("/tasks/eu/history/big/20260101/k-0", "run k-0 FAILED due=1");
  f.put_node("/tasks/eu/history/big/20260101", "");
  f.put_node("/tasks/eu/history/big", "");
  f.decide([](book& with) { delete_job(with, "big"); });
  CHECK_THROWS_AS(f.define(large), troupe::decision_refused);
  f.tree.stats.max_accesses = 0;
  int pieces = 0;
  while (f.decide([](book& with) { return compact(with, "big", 0, 800); }).more)
    REQUIRE(++pieces < 20);
  CHECK(pieces >= 3);
  CHECK(f.tree.stats.max_accesses < 20'000);
  for (const char* folder : {"jobs", "runs", "triggers", "history", "events"})
    CHECK_FALSE(f.has_node(std::string{"/tasks/eu/"} + folder + "/big"));
  CHECK(f.node_names("/tasks/eu/inbox/w").empty());
  f.assign();  // finds out what index entries are for nothing
  CHECK(f.node_names("/tasks/eu/ready").empty());
  CHECK(f.node_count() == empty + 2);  // the worker and its inbox
  f.define(large);
  CHECK(f.decide([](book& with) { return with.job("big")->revision; }) == 1);
}

TEST_CASE("a run that cannot be read is deleted, and its job goes on", "[delete]") {
  triggered f;
  f.pass(minute);
  f.tick();
  const auto run = run_of(1'000'001 * minute);
  f.put_node("/tasks/eu/runs/j/" + run, "scribbled over");
  f.decide([&](book& with) { delete_run(with, "j", run); });
  CHECK(f.runs().empty());
  CHECK(f.trigger().active.empty());
  f.pass(minute);
  f.tick();
  CHECK(f.runs().size() == 1);
  f.work();
  CHECK(f.node_names("/tasks/eu/ready").empty());
}

TEST_CASE("a job that others follow is not deleted", "[delete]") {
  followed f;
  CHECK_THROWS_AS(f.decide([](book& with) { delete_job(with, "j"); }), troupe::decision_refused);
  f.decide([](book& with) { delete_job(with, "after"); });
  f.decide([](book& with) { delete_job(with, "j"); });
}

TEST_CASE("runs are listed by state and time, page by page, also from the history", "[query]") {
  triggered f;
  for (int i = 0; i < 6; ++i) {
    f.pass(minute);
    f.tick();
    if (i < 4) f.work();
    if (i == 2) f.decide([](book& with) { return compact(with, "j", with.now() + 1, 1000); });
  }
  const auto list = [&](run_query query) {
    query.job = "j";
    return f.decide([&](book& with) { return list_runs(with, query); });
  };
  const auto all = list({});
  REQUIRE(all.runs.size() == 6);
  CHECK(all.next.empty());
  CHECK(all.runs[0].due == 1'000'004 * minute);
  CHECK(all.runs[5].due == 1'000'003 * minute);
  CHECK(all.runs[5].state == run_state::succeeded);
  CHECK(all.runs[5].tasks == 1);
  run_query some;
  some.state = run_state::active;
  CHECK(list(some).runs.size() == 2);
  some.state.reset();
  some.from = 1'000'002 * minute;
  some.until = 1'000'004 * minute;
  CHECK(list(some).runs.size() == 3);
  run_query pages;
  pages.limit = 2;
  std::vector<std::string> seen;
  do {
    const auto page = list(pages);
    for (const auto& one : page.runs)
      seen.push_back(one.run);
    pages.after = page.next;
    REQUIRE(seen.size() <= 6);
  } while (!pages.after.empty());
  CHECK(std::set<std::string>(seen.begin(), seen.end()).size() == 6);
  const auto text =
      f.decide([&](book& with) { return find_outcome(with, "j", run_of(1'000'001 * minute)); });
  CHECK(text.starts_with("run " + run_of(1'000'001 * minute) + " SUCCEEDED "));
  f.decide([&](book& with) { delete_run(with, "j", run_of(1'000'001 * minute)); });
  CHECK(list({}).runs.size() == 5);
}

TEST_CASE("runs of all jobs are listed by time, page by page, however many jobs there are",
          "[query]") {
  desk f;
  for (int i = 0; i < 12'000; ++i)
    f.decide([&](book& with) { define_job(with, job("j" + std::to_string(i), {task("a")})); });
  const auto start = [&](const char* name, const char* key) {
    f.decide([&](book& with) { request_run(with, {name, {key}}); });
  };
  start("j0", "old");
  f.worker("w", 1);
  f.assign();
  f.decide([](book& with) { return complete(with, {"j0", "k-old", "a"}, {"w", 1, 1}, "", {}); });
  f.decide([](book& with) { return compact(with, "j0", with.now() + 1, 1000); });
  f.pass(3 * 86'400'000);
  const auto since = f.tree.now().ms;
  for (const char* name : {"j0", "j7", "j2999"})
    start(name, "new");
  f.tree.stats.max_accesses = 0;
  const auto list = [&](instant from) {
    run_query query;
    query.from = from;
    query.limit = 2;
    std::vector<std::string> seen;
    int pages = 0;
    do {
      const auto page = f.decide([&](book& with) { return list_runs(with, query); });
      for (const auto& one : page.runs)
        seen.push_back(one.job + "." + one.run);
      query.after = page.next;
      REQUIRE(++pages < 100);
    } while (!query.after.empty());
    return seen;
  };
  CHECK(list(since) == std::vector<std::string>{"j0.k-new", "j2999.k-new", "j7.k-new"});
  CHECK(list(0) == std::vector<std::string>{"j0.k-new", "j0.k-old", "j2999.k-new", "j7.k-new"});
  CHECK(f.tree.stats.max_accesses < 14'000);
}

TEST_CASE("something is done once per slot, by who asks first", "[once]") {
  desk f;
  const auto ask = [&](const char* name, std::int64_t slot, std::uint64_t who) {
    return f.decide([&](book& with) { return run_once(with, name, slot, {who}); });
  };
  CHECK(ask("report", 5, 1).mine);
  CHECK_FALSE(ask("report", 5, 2).mine);
  CHECK(ask("report", 5, 1).mine);  // asked again
  CHECK_FALSE(ask("report", 4, 2).mine);
  CHECK(ask("report", 4, 2).newest == 5);
  CHECK(ask("report", 6, 2).mine);
  CHECK(ask("other", 1, 2).mine);
  CHECK_THROWS_AS(ask("no name", 1, 2), troupe::decision_refused);
}

}  // namespace
