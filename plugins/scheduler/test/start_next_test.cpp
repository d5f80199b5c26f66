/// A final report that also starts the worker's next tasks.

#include <catch2/catch.hpp>

#include <map>
#include <string>

#include "world.hpp"

namespace scheduler_tests::starting_next {
namespace {

using namespace simulated;
using started_tasks = std::map<std::string, bool>;

/// The worker has `a`, whose end makes `b` and `c` ready.
struct reporting_worker : world {
  reporting_worker() : world{5} {
    REQUIRE(ensemble.client(1).open());
    session = ensemble.client(1).session();
    ask([&](auto at) {
      return calls.enlist(at, session, "n", "jobs: *\nslots: 2\nfeatures: next-task");
    });
    job_definition job;
    job.name = "j";
    job.tasks = {sim_task("a"), sim_task("b", {"a"}), sim_task("c", {"a"})};
    define(job);
    ensemble.run_for(200ms);  // The loop is idle, so the start assigns `a`.
    start("j", "1");
    assignments = poll();
    REQUIRE(assignments.size() == 1);
  }
  std::uint64_t answered(std::uint64_t call) {
    REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
    return call;
  }
  std::map<std::string, std::string> poll() {
    ensemble.run_for(200ms);
    return calls.polled(answered(calls.poll(leader(), session, "n", 0)));
  }
  std::uint64_t report(const std::string& task, report_text::what state, std::uint32_t start_next) {
    const auto name = "j.k-1." + task;
    const auto assignment = read_assignment(assignments.at(name)).value();
    const auto text = write_report({state, assignment.attempt, assignment.fence, "", "", {}});
    return answered(calls.report(leader(), session, "n", name, text, start_next));
  }
  task_record stored(const std::string& task) {
    task_record record;
    REQUIRE(decode(ensemble.client(1).get("/tasks/runs/j/k-1/" + task).value(), record));
    return record;
  }
  /// Counts the writes after the znode's creation.
  std::int64_t version_of(const std::string& path) {
    return ensemble.client(1).read(troupe::get_data_op{"/tasks/runs/" + path}).value().stat.version;
  }

  troupe::session_id session;
  std::map<std::string, std::string> assignments;
};

TEST_CASE("a report starts as many next tasks as its worker asks for", "[start_next]") {
  reporting_worker w;
  const auto count = GENERATE(0U, 1U, 2U, 9U);
  const auto call = w.report("a", report_text::what::succeeded, count);
  CHECK(w.calls.next_tasks(call) == started_tasks{{"j.k-1.b", count > 0}, {"j.k-1.c", count > 1}});
  CHECK(w.stored("b").state == (count > 0 ? task_state::running : task_state::assigned));
  CHECK(w.stored("c").state == (count > 1 ? task_state::running : task_state::assigned));
}

TEST_CASE("a start and a report write the task that they assign once", "[start_next]") {
  reporting_worker w;
  CHECK(w.version_of("j/k-1/a") == 0);
  const auto before = w.version_of("j/k-1/b");
  w.report("a", report_text::what::succeeded, 1);
  REQUIRE(w.stored("b").state == task_state::running);
  CHECK(w.version_of("j/k-1/b") == before + 1);
}

TEST_CASE("a repeated report neither loses nor doubles a task that it has started",
          "[start_next]") {
  reporting_worker w;
  w.report("a", report_text::what::succeeded, 2);  // The worker never gets this reply.
  const auto repeated = w.report("a", report_text::what::succeeded, 2);
  CHECK(w.calls.heard(repeated) == hearing::known);
  CHECK(w.calls.next_tasks(repeated).empty());
  w.assignments = w.poll();
  REQUIRE(w.assignments.size() == 2);
  for (const auto* task : {"b", "c"}) {
    CHECK(w.calls.heard(w.report(task, report_text::what::running, 0)) != hearing::stale);
    CHECK(w.calls.heard(w.report(task, report_text::what::succeeded, 1)) == hearing::accepted);
    CHECK(w.stored(task).attempts.size() == 1);
  }
  CHECK(w.run(1, "j", "k-1")->state == run_state::succeeded);
}

}  // namespace
}  // namespace scheduler_tests::starting_next
