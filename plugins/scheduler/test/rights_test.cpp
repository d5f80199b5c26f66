/// Who may call the scheduler.

#include <catch2/catch.hpp>

#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;
using troupe::error_code;

namespace {

TEST_CASE("calls need what the lists of jobs and workers allow", "[simulation]") {
  world w{5};
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open());
  const auto allow = [&](const char* path, std::int32_t permissions) {
    const troupe::acl list{{permissions | troupe::permission_admin, {"world", "anyone"}}};
    REQUIRE(client.write(troupe::set_acl_op{path, list})->at(0).error == error_code::ok);
  };
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  const auto start = [&](const auto& at) { return w.calls.start(at, "j", "1"); };
  const auto enlist = [&](const auto& at) {
    return w.calls.enlist(at, client.session(), "n", "jobs: *\nslots: 2");
  };
  allow("/tasks/jobs", troupe::permission_read);
  allow("/tasks/workers", troupe::permission_read);
  const auto define = [&](const auto& at) { return w.calls.define(at, job); };
  CHECK(w.ask(define).error == error_code::ok);  // It is identical.
  job.tasks.push_back(sim_task("b"));
  CHECK(w.ask(define).error == error_code::no_auth);
  CHECK_THAT(w.ask(start).why,
             Catch::EndsWith(
                 "lacks the permission write on /tasks/jobs/j: "
                 "access control grants it, but an ACL denies it, and both must allow it; "
                 "see the ACL of /tasks/jobs"));
  CHECK(w.ask(enlist).error == error_code::no_auth);
  CHECK_FALSE(w.run(1, "j", "k-1"));
  allow("/tasks/jobs", troupe::permission_write);
  allow("/tasks/workers", troupe::permission_create);
  CHECK(w.ask(start).error == error_code::ok);
  CHECK(w.ask(enlist).error == error_code::ok);
}

TEST_CASE("the history of a closed job is closed too", "[simulation]") {
  world w{1, 1, ", keep_runs: 0s"};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open());
  const troupe::identity ann{"digest", "ann:x"};
  const std::string path = GENERATE(as<std::string>{}, "/tasks/runs/j", "/tasks/jobs/j");
  CAPTURE(path);
  const troupe::acl list{{troupe::permission_all, ann},
                         {troupe::permission_write, {"world", "anyone"}}};
  const auto closed = client.write(troupe::set_acl_op{path, list});
  REQUIRE((closed && closed->front().error == error_code::ok));
  w.start("j", "1");
  w.ensemble.run_for(1s);
  w.start("j", "2");  // The newest finished run stays out of the history.
  client.act_as({ann});
  for (int i = 0; i < 90 && client.children("/tasks/history/j").empty(); ++i) {
    w.work(1);
    w.ensemble.run_for(1s);
  }
  const auto days = client.children("/tasks/history/j");
  REQUIRE(days.size() == 1);
  const auto entry = "/tasks/history/j/" + days.front() + "/k-1";
  CHECK(client.get(entry));
  client.act_as({{"digest", "bob:x"}});
  CHECK_FALSE(client.get(entry));
}

}  // namespace
