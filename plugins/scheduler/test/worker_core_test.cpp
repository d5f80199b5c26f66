/// The pure parts of `troupe worker`.
#include <catch2/catch.hpp>

#include "client/worker/core/attempt_table.hpp"
#include "client/worker/core/command_output.hpp"

namespace scheduler::worker {
namespace {

using ids = std::vector<attempt_id>;
using report_state = report_text::what;

received_task assignment_for(const std::string& task, std::uint32_t attempt = 1) {
  received_task text;
  text.task = {"job", "k-1", task};
  text.attempt = attempt;
  text.fence = attempt;
  return text;
}

/// Prepares every attempt, answers every report that is due, and returns what the table does next.
attempt_actions answer_all(attempt_table& table, instant now,
                           report_response response = report_response::accepted) {
  const auto first = table.step(now);
  REQUIRE(first.start.empty());
  task_inputs inputs;
  inputs.grace = 5000;
  for (const auto id : first.prepare)
    table.prepared(id, inputs);
  for (const auto& sent : table.due_reports(now))
    table.responded(sent, response, now);
  return table.step(now);
}

report_text success() { return command_output{}.report(0, {}); }

worker_record record_of(const attempt_table& table) {
  worker_record record;
  table.update_record(record);
  return record;
}

}  // namespace

TEST_CASE("worker: a command starts only when its start is accepted", "[worker]") {
  attempt_table table{2};
  table.assigned({assignment_for("a")});
  CHECK(answer_all(table, 0, report_response::not_understood).start.empty());
  CHECK(table.due_reports(0).empty());
  CHECK(table.next_deadline(0) == 1000);
  CHECK(answer_all(table, 1000, report_response::stale).start.empty());
  table.assigned({assignment_for("a", 2)});
  CHECK(answer_all(table, 1000).start == ids{2});
}

TEST_CASE("worker: a brief assignment starts nothing, and keeps a known attempt", "[worker]") {
  const auto brief = [](const char* task, std::uint32_t attempt = 1) {
    auto assignment = assignment_for(task, attempt);
    assignment.is_brief = true;
    return assignment;
  };
  attempt_table table{2};
  table.assigned({assignment_for("a"), brief("b")});
  CHECK(answer_all(table, 0).start == ids{1});
  CHECK(table.begin_poll().size() == 1);
  table.assigned({brief("a"), brief("b")});
  CHECK(table.step(0).stop.empty());
  table.assigned({brief("a", 2)});
  CHECK(table.step(0).stop == ids{1});
  CHECK(table.begin_poll().empty());  // So the next poll delivers the retry.
  table.ended(1, success());
  table.drain();
  answer_all(table, 0);
  CHECK_FALSE(table.is_drained(false));  // The worker has yet to return the retry.
  table.assigned({});
  CHECK(table.is_drained(false));
}

TEST_CASE("worker: changes of the progress share a heartbeat, and the last one is sent",
          "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a")});
  REQUIRE(answer_all(table, 0).start == ids{1});
  table.progressed(1, "1 of 3", 0);
  table.progressed(1, "2 of 3", 500);
  CHECK(table.due_reports(999).empty());
  const auto sent = table.due_reports(1000).at(0);
  CHECK(sent.report.body == "2 of 3");
  table.progressed(1, "3 of 3", 1000);
  table.responded(sent, report_response::accepted, 1000);
  CHECK(table.due_reports(2000).at(0).report.body == "3 of 3");
  table.ended(1, success());
  table.progressed(1, "late", 2000);
  CHECK(table.due_reports(2000).at(0).report.body.empty());
}

TEST_CASE("worker: an outdated inbox does not run a finished task again", "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a")});
  REQUIRE(answer_all(table, 0).start == ids{1});
  table.ended(1, success());
  CHECK(table.unreported() == 1);
  answer_all(table, 0);
  table.assigned({assignment_for("a")});
  CHECK(answer_all(table, 0).start.empty());
  CHECK(table.unreported() == 0);
}

TEST_CASE("worker: a returned task starts once, and only a later poll withdraws it", "[worker]") {
  attempt_table table{1};
  const auto first = assignment_for("a"), next = assignment_for("b");
  table.assigned({first});
  answer_all(table, 0);
  table.ended(1, success());
  const auto sent = table.due_reports(0);
  const bool poll_comes_first = GENERATE(false, true);
  if (poll_comes_first) table.assigned({next});
  table.responded(sent.at(0), report_response::accepted, 0);
  table.continued(sent, {next});
  CHECK(answer_all(table, 0).start == ids{2});
  CHECK(table.unreported() == 0);
  if (!poll_comes_first) table.assigned({first});  // The poll is older than the report.
  CHECK(table.step(0).stop.empty());
  CHECK(table.begin_poll().front() == "job.k-1.b");
  table.assigned({});
  CHECK(table.step(0).stop == ids{2});
}

TEST_CASE("worker: an attempt that has disappeared is reported when it has stopped", "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("running"), assignment_for("waiting")});
  answer_all(table, 0);
  table.assigned({});
  REQUIRE(table.due_reports(0).size() == 1);
  CHECK(table.due_reports(0).at(0).name == "job.k-1.waiting");
  answer_all(table, 0, report_response::stale);
  CHECK(table.begin_poll().empty());
  table.ended(1, success());
  table.assigned({});
  CHECK(table.due_reports(0).at(0).report.state == report_state::cancelled);
  answer_all(table, 0, report_response::stale);
  CHECK(table.unreported() == 0);
}

TEST_CASE("worker: a task waits until its previous command has ended", "[worker]") {
  attempt_table table{2};
  table.assigned({assignment_for("a")});
  answer_all(table, 0);
  table.assigned({assignment_for("a", 2)});
  CHECK(table.step(0).stop == ids{1});
  CHECK(answer_all(table, 0).start.empty());
  table.ended(1, success());
  CHECK(answer_all(table, 0).start == ids{2});
}

TEST_CASE("worker: a stopped command's exit code 0 is no success", "[worker]") {
  auto task = assignment_for("a");
  task.limits.start_to_close = 500;
  attempt_table table{1};
  table.assigned({task});
  answer_all(table, 0);
  CHECK(table.step(499).stop.empty());
  task.cancelled = GENERATE(false, true);
  table.assigned({task});
  CHECK(table.step(500).stop == ids{1});
  table.ended(1, success());
  const auto reports = table.due_reports(500);
  REQUIRE(reports.size() == 1);
  CHECK(reports[0].report.state ==
        (task.cancelled ? report_state::cancelled : report_state::failed));
}

TEST_CASE("worker: heartbeats are due three times per limit", "[worker]") {
  auto task = assignment_for("a");
  task.limits.heartbeat = 900;
  attempt_table table{1};
  table.assigned({task});
  answer_all(table, 100);
  CHECK(table.due_reports(399).empty());
  CHECK(table.due_reports(400).size() == 1);
  CHECK(answer_all(table, 400, report_response::cancel).stop == ids{1});
}

TEST_CASE("worker: without a session a command runs for the grace period", "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a")});
  answer_all(table, 0);
  table.session_lost(1000);
  table.session_lost(3000);
  CHECK(table.next_deadline(3000) == 6000);
  CHECK(table.step(5999).stop.empty());
  SECTION("it is stopped afterwards, and its exit code is not reported") {
    CHECK(table.step(6000).stop == ids{1});
    table.ended(1, success());
    table.registered();
    CHECK(table.due_reports(7000).empty());
  }
  SECTION("a stopped command that still runs does not reclaim its task") {
    CHECK(table.step(6000).stop == ids{1});
    table.registered();
    CHECK(table.due_reports(7000).empty());
  }
  SECTION("a new registration reclaims it") {
    table.registered();
    CHECK(table.due_reports(6000).size() == 1);
    CHECK(table.step(6000).stop.empty());
  }
}

TEST_CASE("worker: a handler that cannot notice the end of the grace period keeps its outcome",
          "[worker]") {
  attempt_table table{1, {.needs_probe = true}};
  table.assigned({assignment_for("a")});
  answer_all(table, 0);
  table.session_lost(0);
  CHECK(table.step(5000).probe == ids{1});
  const auto later = table.step(6000);
  CHECK((later.probe.empty() && later.stop.empty()));
  SECTION("it answers first, and no slot is offered until the scheduler has the outcome") {
    table.ended(1, success());
    table.interruptible(1);
    CHECK(record_of(table).slots == 0);
    table.registered();
    CHECK(record_of(table).slots == 0);
    CHECK(table.due_reports(900'000).at(0).report.state == report_state::succeeded);
    answer_all(table, 900'000, GENERATE(report_response::accepted, report_response::stale));
    CHECK(record_of(table).slots == 1);
  }
  SECTION("it can be interrupted first, so the attempt stays lost") {
    table.interruptible(1);
    CHECK(table.step(7000).stop == ids{1});
    table.ended(1, success());
    table.registered();
    CHECK(table.due_reports(8000).empty());
  }
  SECTION("the scheduler has reassigned the task, and the retry waits for the late report") {
    table.registered();
    table.assigned({assignment_for("a", 2)});
    CHECK(table.step(7000).stop.empty());
    table.ended(1, success());
    CHECK(table.step(8000).prepare.empty());
    const auto late = table.due_reports(8000).at(0);
    CHECK(late.report.state == report_state::succeeded);
    table.responded(late, report_response::stale, 8000);
    CHECK(table.step(8000).prepare == ids{2});
  }
  SECTION("the scheduler has withdrawn the task, and the handler can be interrupted") {
    table.registered();
    table.assigned({});
    table.interruptible(1);
    CHECK(table.step(7000).stop == ids{1});
    table.ended(1, success());
    CHECK(table.due_reports(7000).at(0).report.state == report_state::cancelled);
  }
  SECTION("the worker returns first, and the next outage needs a new probe") {
    table.registered();
    table.interruptible(1);
    CHECK(table.step(7000).stop.empty());
    table.session_lost(8000);
    CHECK(table.step(13'000).probe == ids{1});
  }
}

TEST_CASE("worker: a hung command takes its slot from the offer", "[worker]") {
  attempt_table table{2};
  table.assigned({assignment_for("a"), assignment_for("b")});
  answer_all(table, 0);
  auto cancelled = assignment_for("a");
  cancelled.cancelled = true;
  table.assigned({cancelled, assignment_for("b")});
  REQUIRE(table.step(0).stop == ids{1});
  CHECK(table.step(30'000).hung.empty());  // The scheduler still counts its slot.
  auto record = record_of(table);
  CHECK(record.slots == 2);

  table.assigned({assignment_for("b"), assignment_for("c")});
  CHECK(table.step(30'000).hung == ids{1});
  CHECK(table.step(30'001).hung.empty());
  CHECK(table.update_record(record));
  CHECK((record.slots == 1 && record.hung_slots == 1));
  CHECK(record.hung == std::vector<std::string>{"job.k-1.a"});
  const auto reports = table.due_reports(30'001);
  REQUIRE(reports.size() == 1);
  CHECK(reports[0].name == "job.k-1.c");
  CHECK(reports[0].report.state == report_state::cancelled);
  CHECK_THAT(reports[0].report.note, Catch::Contains("hung"));

  table.ended(1, success());
  CHECK(table.update_record(record));
  CHECK((record.slots == 2 && record.hung_slots == 0 && record.hung.empty()));
}

TEST_CASE("worker: a command that stops promptly changes no offer and returns no task",
          "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a")});
  answer_all(table, 0);
  auto record = record_of(table);
  table.assigned({assignment_for("b")});
  REQUIRE(table.step(0).stop == ids{1});
  CHECK(table.next_deadline(0) == 3000);
  CHECK(table.step(2999).hung.empty());
  CHECK_FALSE(table.update_record(record));
  table.ended(1, success());
  CHECK(answer_all(table, 2999).start == ids{2});
  CHECK_FALSE(table.update_record(record));
}

TEST_CASE("worker: a retry waits for a hung attempt until that has survived its kill", "[worker]") {
  const duration kill_after = GENERATE(10'000, 600'000);
  const std::size_t slots = GENERATE(1U, 2U);
  attempt_table table{slots, {.kill_after = kill_after}};
  table.assigned({assignment_for("a")});
  answer_all(table, 0);
  table.assigned({assignment_for("a", 2)});
  REQUIRE(table.step(0).stop == ids{1});
  REQUIRE(table.step(3000).hung == ids{1});
  const bool is_returned = !table.due_reports(3000).empty();
  CHECK(is_returned == (slots == 1));
  if (is_returned) return;
  const instant end = kill_after == 10'000 ? 30'000 : 603'000;
  CHECK(table.next_deadline(3000) == end);
  CHECK(table.step(end - 1).prepare.empty());
  const auto next = table.step(end);
  CHECK((next.prepare == ids{2} && next.overlapping == ids{2}));
}

TEST_CASE("worker: the record names the oldest hung tasks", "[worker]") {
  attempt_table table{10};
  std::vector<received_task> inbox;
  for (attempt_id id = 1; id <= 10; ++id) {
    inbox.push_back(assignment_for("t" + std::to_string(id)));
    table.assigned(inbox);
    REQUIRE(answer_all(table, 0).start == ids{id});
  }
  table.assigned({});
  REQUIRE(table.step(0).stop.size() == 10);
  REQUIRE(table.step(3000).hung.size() == 10);
  const auto record = record_of(table);
  CHECK((record.slots == 0 && record.hung_slots == 10 && record.hung.size() == 8));
  CHECK(record.hung.front() == "job.k-1.t1");
}

TEST_CASE("worker: an attempt that another process started does not run again", "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a")});
  REQUIRE(table.step(0).prepare == ids{1});
  task_inputs inputs;
  inputs.was_started = true;
  inputs.is_lost = GENERATE(true, false);
  table.prepared(1, inputs);
  const auto reports = table.due_reports(0);
  REQUIRE(reports.size() == (inputs.is_lost ? 0 : 1));
  CHECK((reports.empty() || reports[0].report.state == report_state::failed));
  CHECK(answer_all(table, 0).start.empty());
}

TEST_CASE("worker: draining returns the tasks that have not started", "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a"), assignment_for("b")});
  REQUIRE(answer_all(table, 0).start == ids{1});
  table.drain();
  CHECK(table.step(0).stop.empty());
  const auto reports = table.due_reports(0);
  REQUIRE(reports.size() == 1);
  CHECK(reports[0].name == "job.k-1.b");
  CHECK(reports[0].report.state == report_state::cancelled);
  table.abort();
  CHECK(table.step(0).stop == ids{1});
}

TEST_CASE("worker: a drain without a session waits only to report an outcome", "[worker]") {
  attempt_table table{1};
  table.assigned({assignment_for("a"), assignment_for("b")});
  REQUIRE(answer_all(table, 0).start == ids{1});
  table.drain();
  table.session_lost(0);
  CHECK(table.step(0).stop.empty());
  CHECK_FALSE(table.is_drained(true));
  table.ended(1, success());
  CHECK_FALSE(table.is_drained(true));
  if (GENERATE(false, true))
    table.abort();
  else
    table.responded(table.due_reports(0).at(0), report_response::accepted, 0);
  CHECK(table.is_drained(true));
  CHECK_FALSE(table.is_drained(false));  // The scheduler has not taken back the second task.
}

TEST_CASE("worker: output becomes a result, items or an error", "[worker]") {
  command_output output;
  output.add_stdout("42\n");
  output.add_stderr(std::string(5000, 'x') + " the end\n");
  CHECK(output.report(0, "a\r\n\nb").body == "42\n");
  CHECK(output.report(0, "a\r\n\nb").items == std::vector<std::string>{"a", "b"});

  const auto failed = output.report(3, {});
  CHECK(failed.error_class == "exit-3");
  CHECK_THAT(failed.body, Catch::StartsWith("exit code 3: x") && Catch::EndsWith(" the end"));
  CHECK(failed.body.size() <= most_words);

  output.add_stdout(std::string(most_result - 3, 'y'));
  CHECK(output.report(0, {}).body.size() == most_result);
  output.add_stdout("z");
  CHECK(output.report(0, {}).error_class == "result-too-large");
  CHECK_FALSE(read_report(write_report(output.report(0, {})))->retry);
  CHECK(output.report(0, {}, "from the file").body == "from the file");
  CHECK(output.report(0, {}, std::string(most_result + 1, 'f')).error_class == "result-too-large");
}

TEST_CASE("worker: a result that no task needs is cut or discarded", "[worker]") {
  const auto report_for = [](result_use use) {
    command_output output{use};
    output.add_stdout(std::string(most_result + 1, 'y'));
    return output.report(0, {});
  };
  const auto cut = report_for(result_use::may_be_cut);
  CHECK(cut.state == report_state::succeeded);
  CHECK(cut.body.size() == most_result);
  CHECK_THAT(cut.body, Catch::Contains("y\n[troupe: this result is cut: the command wrote 65537"));
  CHECK(report_for(result_use::discarded).state == report_state::succeeded);
  CHECK(report_for(result_use::discarded).body.empty());
}

}  // namespace scheduler::worker
