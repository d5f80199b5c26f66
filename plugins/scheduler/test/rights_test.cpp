/// Who may call the scheduler.

#include <catch2/catch.hpp>

#include "world.hpp"

using namespace scheduler;
using scheduler_tests::simulated::task;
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
  job.tasks = {task("a")};
  w.define(job);
  const auto start = [&](const auto& at) { return w.calls.start(at, "j", "1"); };
  const auto enlist = [&](const auto& at) {
    return w.calls.enlist(at, client.session(), "n", "slots: 2");
  };
  allow("/tasks/jobs", troupe::permission_read);
  allow("/tasks/workers", troupe::permission_read);
  CHECK(w.ask([&](const auto& at) { return w.calls.define(at, job); }).error ==
        error_code::no_auth);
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

}  // namespace
