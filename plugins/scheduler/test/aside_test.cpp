/// Nodes that cannot be read stop nobody but themselves, and can be repaired.

#include <catch2/catch.hpp>

#include "codec/job_codec.hpp"
#include "decisions/calls/guard.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/calls/queries.hpp"
#include "decisions/work.hpp"
#include "fed_desk.hpp"

using namespace scheduler;
using scheduler_tests::desk;
using scheduler_tests::job;
using scheduler_tests::task;
using kind = troupe::mount_guard::write::kind;

namespace {

struct two_jobs : desk {
  two_jobs() {
    for (const char* name : {"bad", "good"}) {
      auto one = task("a");
      one.limits.schedule_to_close = 60'000;
      decide([&](book& with) { define_job(with, job(name, {one})); });
      decide([&](book& with) { request_run(with, {name, {"1"}}); });
    }
  }

  /// What the leader does: sets aside what was in the way, and tries again.
  work_done work_on(work what) {
    for (int i = 0; i < 10; ++i) {
      try {
        return decide([&](book& with) { return do_work(with, what); });
      } catch (const troupe::decision_refused& why) {
        const auto scope = scope_of(common.paths, why.about().path);
        REQUIRE(scope);
        auto scopes = common.aside.scopes();
        REQUIRE(scopes.insert(*scope).second);
        common.aside = set_aside{std::move(scopes)};
      }
    }
    FAIL("too much is in the way");
    return {};
  }
};

TEST_CASE("a record that cannot be read is named, and its run waits alone", "[aside]") {
  two_jobs f;
  const auto damaged = f.decide([](book& with) { return with.task_znode({"bad", "k-1", "a"}); });
  const auto was = f.node_data(damaged);
  f.worker("w", 7);
  SECTION("while tasks are given out") {
    f.put_node(damaged, "scribbled over");
    work give;
    give.assign = true;
    CHECK(f.work_on(give).assigned->given_out == 1);
    CHECK(f.record({"good", "k-1", "a"}).state == task_state::assigned);
  }
  SECTION("while time passes") {
    f.put_node(damaged, "scribbled over");
    f.pass(61'000);
    work look;
    look.time = true;
    const auto done = f.work_on(look);
    CHECK(f.record({"good", "k-1", "a"}).state == task_state::dead);
    CHECK_FALSE(done.time_again);
    CHECK_FALSE(done.wait);  // else it would come up at once, for ever
  }
  SECTION("while its worker is gone") {
    CHECK(f.assign().given_out == 2);
    f.put_node(damaged, "scribbled over");
    f.tree.close({7});
    work sweep;
    sweep.gone.emplace_back("w", "");
    CHECK(f.work_on(sweep).gone_again.empty());
    CHECK(f.record({"good", "k-1", "a"}).state == task_state::lost);
  }
  CHECK(f.common.aside.scopes() == std::set<std::string>{"/tasks/eu/runs/bad/k-1"});
  // Put back, it goes on where it was.
  f.put_node(damaged, was);
  f.common.aside = {};
  CHECK(f.record({"bad", "k-1", "a"}).first_ready != 0);
}

/// A job that is due, in a zone that this server does not have: somebody else led when it was
/// defined.
job_definition elsewhere(const std::string& name) {
  auto one = job(name, {task("a")});
  one.schedule = "* * * * *";
  one.zone = "Mars/Base";
  return one;
}

TEST_CASE("a timer that cannot be handled waits alone", "[aside]") {
  two_jobs f;
  auto due = job("bad", {task("a")});
  due.schedule = "* * * * *";
  f.decide([&](book& with) { define_job(with, due); });
  f.put_node("/tasks/eu/jobs/bad/2", std::string{encode(elsewhere("bad")).view()});
  f.worker("w", 7);
  f.pass(61'000);
  work all;
  all.time = all.assign = true;
  const auto done = f.work_on(all);
  CHECK(f.common.aside.scopes() == std::set<std::string>{"/tasks/eu/jobs/bad"});
  CHECK(f.record({"good", "k-1", "a"}).state == task_state::dead);
  CHECK_FALSE(done.time_again);
  CHECK_FALSE(done.wait);
}

TEST_CASE("a job that cannot be handled does not stop those that it follows", "[aside]") {
  two_jobs f;
  auto after = job("after", {task("a")});
  after.schedule = "* * * * *";
  after.follows = {"good"};
  f.decide([&](book& with) { define_job(with, after); });
  SECTION("because its definition cannot be read") {
    f.put_node("/tasks/eu/jobs/after/1", "scribbled over");
  }
  SECTION("because its zone is not here") {
    auto there = elsewhere("after");
    there.follows = {"good"};
    f.put_node("/tasks/eu/jobs/after/1", std::string{encode(there).view()});
  }
  f.pass(61'000);
  work look;
  look.time = true;
  f.work_on(look);
  CHECK(f.common.aside.scopes() == std::set<std::string>{"/tasks/eu/jobs/after"});
  CHECK(f.run("good", "k-1").state == run_state::failed);
}

TEST_CASE("all can be paused although an inbox cannot be read", "[aside]") {
  two_jobs f;
  f.worker("w", 7);
  f.worker("v", 8);
  f.put_node("/tasks/eu/inbox/w", "scribbled over");
  f.common.aside = set_aside{std::set<std::string>{"/tasks/eu/inbox/w"}};
  f.decide([](book& with) { pause_all(with, true); });
  CHECK(f.assign().given_out == 0);
}

TEST_CASE("a worker whose node says nothing is named, and given nothing", "[aside]") {
  two_jobs f;
  f.tree.open({7});
  f.put_node("/tasks/eu/workers/w", "slots: many", 7);
  work hello;
  hello.came = {"w"};
  hello.assign = true;
  const auto done = f.work_on(hello);
  REQUIRE(done.problems.size() == 1);
  CHECK(done.problems[0].starts_with("the worker /tasks/eu/workers/w gets no tasks: "));
  CHECK(done.assigned->given_out == 0);
}

TEST_CASE("which node takes what with it", "[aside]") {
  const layout paths{"/tasks/eu"};
  const auto scope = [&](const char* path) { return scope_of(paths, path).value_or("-"); };
  CHECK(scope("/tasks/eu/runs/j/k-1/a") == "/tasks/eu/runs/j/k-1");
  CHECK(scope("/tasks/eu/runs/j/k-1") == "/tasks/eu/runs/j/k-1");
  CHECK(scope("/tasks/eu/jobs/j/3") == "/tasks/eu/jobs/j");
  CHECK(scope("/tasks/eu/triggers/j") == "/tasks/eu/jobs/j");
  CHECK(scope("/tasks/eu/inbox/w") == "/tasks/eu/inbox/w");
  CHECK(scope("/tasks/eu/ready/j.12") == "/tasks/eu/ready/j.12");
  CHECK(scope("/tasks/eu/pools/p") == "/tasks/eu/pools/p");
  CHECK(scope("/tasks/eu/timers/1/2/t.j.k-1.a") == "/tasks/eu/runs/j/k-1");
  CHECK(scope("/tasks/eu/timers/1/2/j.j") == "/tasks/eu/jobs/j");
  CHECK(scope("/tasks/eu/timers/1/2/x") == "-");
  CHECK(scope("/tasks/eu/workers/w") == "-");
  CHECK(scope("/tasks") == "-");
}

TEST_CASE("plain clients write their workers and reports, and nothing else", "[guard]") {
  two_jobs f;
  f.worker("w", 7);
  f.assign();
  const nodes_guard guard{layout{"/tasks/eu"}};
  const auto may = [&](kind what, const std::string& path, std::uint64_t session,
                       troupe::node_kind node = troupe::node_kind::persistent) {
    const std::string_view data = path.contains("/workers/") ? "jobs: *" : "";
    return f.transact([&](troupe::decision_tree& tree) {
      return !guard.objection(tree, {what, path, false, node, {session}, nullptr, {}, data})
                  .has_value();
    });
  };
  constexpr auto ephemeral = troupe::node_kind::ephemeral;
  CHECK(may(kind::create, "/tasks/eu", 8));
  CHECK(may(kind::create, "/tasks/eu/workers/v", 8, ephemeral));
  CHECK_FALSE(may(kind::create, "/tasks/eu/workers/v", 8));
  CHECK_FALSE(may(kind::create, "/tasks/eu/workers/no name", 8, ephemeral));
  CHECK(may(kind::set_data, "/tasks/eu/workers/w", 7));
  CHECK_FALSE(may(kind::set_data, "/tasks/eu/workers/w", 8));
  CHECK_FALSE(may(kind::remove, "/tasks/eu/workers/w", 8));
  const std::string entry = "/tasks/eu/inbox/w/good.k-1.a";
  for (const auto what : {kind::create, kind::set_data, kind::remove}) {
    CHECK(may(what, entry + "/report", 7));
    CHECK_FALSE(may(what, entry + "/report", 8));
    CHECK_FALSE(may(what, entry + "/other", 7));
    for (const char* path :
         {"", "/jobs", "/jobs/good", "/jobs/good/1", "/triggers/good", "/runs/good/k-1",
          "/runs/good/k-1/a", "/inbox/w", "/inbox/w/good.k-1.a", "/pools/p", "/history/good",
          "/asked/1", "/timers/1", "/ready/1"})
      if (what != kind::create || *path != '\0') {
        CHECK_FALSE(may(what, std::string{"/tasks/eu"} + path, 7));
      }
  }
  CHECK(may(kind::create, "/tasks/eu/events/good/n-1", 8));
  CHECK_FALSE(may(kind::create, "/tasks/eu/events/good/n-1", 8, ephemeral));
  CHECK_FALSE(may(kind::create, "/tasks/eu/events/good/no key", 8));
  CHECK_FALSE(may(kind::create, "/tasks/eu/events/good/n-1/below", 8));
  CHECK(may(kind::remove, "/tasks/eu/once/report", 8));
  CHECK_FALSE(may(kind::set_data, "/tasks/eu/once/report", 8));
  CHECK_FALSE(may(kind::remove, "/tasks/eu/once", 8));
  for (std::size_t i = 0; i < most_events; ++i)
    f.put_node("/tasks/eu/events/good/x" + std::to_string(i), "");
  CHECK_FALSE(may(kind::create, "/tasks/eu/events/good/n-1", 8));
  CHECK(may(kind::set_acl, "/tasks/eu/jobs", 8));
  // What cannot be read may be repaired.
  for (const char* path :
       {"/jobs/good", "/triggers/good", "/triggers/good/order/z", "/runs/good/k-1",
        "/runs/good/k-1/a", "/inbox/w"}) {
    f.put_node(std::string{"/tasks/eu"} + path, "scribbled over");
    CHECK(may(kind::set_data, std::string{"/tasks/eu"} + path, 8));
    CHECK(may(kind::remove, std::string{"/tasks/eu"} + path, 8));
  }
  // A definition can hold a command.
  f.put_node("/tasks/eu/jobs/good/1", "scribbled over");
  CHECK_THROWS_WITH(may(kind::set_data, "/tasks/eu/jobs/good/1", 8),
                    Catch::Contains("log in as a super user"));
  CHECK(may(kind::remove, "/tasks/eu/jobs/good/1", 8));
}

TEST_CASE("more tasks than a decision may look at are held when the lead begins", "[aside]") {
  desk f;
  f.worker("w1", 7);
  std::vector<std::string> inboxes;
  for (int i = 0; i < 3; ++i) {
    const auto worker = "w" + std::to_string(i);
    inboxes.push_back(worker);
    if (i != 1) f.put_node("/tasks/eu/inbox/" + worker, "");
    for (int j = 0; j < 9'000; ++j) {
      const auto entry = "/tasks/eu/inbox/" + worker + "/j.k-1.t" + std::to_string(j);
      f.put_node(entry, "");
      if (j % 1'000 == 7) f.put_node(entry + "/report", "");
    }
  }
  inboxes.emplace_back("w3");
  f.tree.stats.max_accesses = 0;
  inbox_place place;
  std::vector<std::string> gone;
  std::set<std::pair<std::string, std::string>> reports;
  int portions = 0;
  while (place.next < inboxes.size()) {
    const auto found =
        f.decide([&](book& with) { return look_into_inboxes(with, inboxes, place, 2'000); });
    place = found.place;
    gone.insert(gone.end(), found.gone.begin(), found.gone.end());
    for (const auto& one : found.reports)
      CHECK(reports.insert(one).second);
    REQUIRE(++portions < 100);
  }
  CHECK(portions >= 27'000 / 2'000);
  CHECK(gone == std::vector<std::string>{"w0", "w2", "w3"});
  CHECK(reports.size() == 27);
  CHECK(f.tree.stats.max_accesses < 12'000);
}

TEST_CASE("a user that holds little may exceed the limits on jobs, workers and names", "[aside]") {
  scheduler_tests::fed_desk f;
  f.tree.open({7});
  f.policy.set_mode(troupe::access_mode::on);
  f.policy.set_user("all", std::make_shared<troupe::access_user>(
                               troupe::access_user{{{"world", "anyone"}}, {"role"}}));
  const auto caller = std::make_shared<const std::vector<troupe::identity>>();
  const auto check = [&](const char* folder, std::size_t limit,
                         const std::function<void(book&)>& add) {
    const auto parent = f.common.paths.folder(folder);
    const auto grant = [&](const char* names) {
      troupe::access_role role;
      role.grants.push_back({parent + names, troupe::grant_write});
      f.policy.set_role("role", std::make_shared<troupe::access_role>(role));
    };
    for (std::size_t i = 0; i < limit; ++i)
      f.put_node(parent + "/large-" + std::to_string(i), "");
    grant("/*");
    CHECK_THROWS_WITH(f.change(add), Catch::Matchers::Contains(std::to_string(limit)));
    grant("/small-*");
    f.change(add);
    CHECK(f.node_names(parent).size() == limit + 1);
  };
  check("jobs", most_jobs,
        [&](book& with) { define_job(with, job("small-1", {task("a")}), caller); });
  check("workers", most_workers,
        [&](book& with) { register_worker(with, "small-1", "", {7}, caller); });
  check("once", most_once, [&](book& with) { run_once(with, "small-1", 1, {7}, caller); });
}

TEST_CASE("a leader begins, however many jobs, workers and inboxes there are", "[aside]") {
  desk f;
  const auto fill = [&](const std::string& folder, std::size_t count) {
    for (std::size_t i = f.node_names(folder).size(); i < count; ++i)
      f.put_node(folder + "/n" + std::to_string(i), "");
  };
  fill("/tasks/eu/workers", most_workers);
  fill("/tasks/eu/inbox", most_workers);
  fill("/tasks/eu/jobs", most_jobs);
  CHECK(f.decide([](book& with) { return begin_to_lead(with); }).size() == most_workers);
  CHECK_THROWS_AS(f.decide([](book& with) { define_job(with, job("j", {task("a")})); }),
                  troupe::decision_refused);
  f.tree.open({7});
  CHECK_THROWS_AS(f.decide([](book& with) { register_worker(with, "w", "", {7}); }),
                  troupe::decision_refused);
  const nodes_guard guard{layout{"/tasks/eu"}};
  CHECK(f.transact([&](troupe::decision_tree& tree) {
    return guard
        .objection(tree,
                   {kind::create, "/tasks/eu/workers/w", false, troupe::node_kind::ephemeral, {7}})
        .has_value();
  }));
}

}  // namespace
