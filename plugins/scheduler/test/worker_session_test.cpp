/// The calls of the C++ workers' session core.
#include <catch2/catch.hpp>

#include <algorithm>
#include <utility>

#include "client/worker/core/command_output.hpp"
#include "client/worker/core/worker_session.hpp"

namespace scheduler::worker::session_tests {
namespace {

using id_list = std::vector<attempt_id>;

/// A first attempt with its details.
received_task task_named(const std::string& name, bool was_started = false) {
  received_task task;
  task.task = {"job", "k-1", name};
  task.attempt = 1;
  task.fence = 1;
  task.details.emplace().was_started = was_started;
  task.details->grace = 60'000;
  return task;
}

received_task started_task(const std::string& name) {
  auto task = task_named(name);
  task.is_started = true;
  return task;
}

/// A worker whose slots all run tasks: t1 has the id 1, and so on.
struct full_worker {
  explicit full_worker(std::uint32_t slots) : core{record_with(slots), {}} {
    core.open();
    advance();
    REQUIRE(core.registered(take<register_call>().first));
    advance();
    std::vector<received_task> inbox;
    for (std::uint32_t i = 1; i <= slots; ++i)
      inbox.push_back(task_named("t" + std::to_string(i)));
    poll(inbox);
    while (count<report_call>() > 0)
      reply(take<report_call>());
    REQUIRE(std::exchange(started, {}).size() == slots);
  }

  static worker_record record_with(std::uint32_t slots) {
    worker_record record;
    record.slots = slots;
    return record;
  }
  void advance() {
    for (const auto id : core.attempts().step(now).start) {
      started.push_back(id);
      outbox.started(id, core.attempts().at(id).assignment);
    }
    for (auto& call : core.take_calls(outbox, now))
      calls.push_back(std::move(call));
  }
  template <class Call>
  static bool is(const session_call& call) {
    return std::holds_alternative<Call>(call.request);
  }
  template <class Call>
  [[nodiscard]] std::ptrdiff_t count() const {
    return std::ranges::count_if(calls, &full_worker::is<Call>);
  }
  /// Removes the oldest call of this kind.
  template <class Call>
  std::pair<call_id, Call> take() {
    const auto found = std::ranges::find_if(calls, &full_worker::is<Call>);
    REQUIRE(found != calls.end());
    std::pair<call_id, Call> taken{found->id, std::get<Call>(found->request)};
    calls.erase(found);
    return taken;
  }
  void poll(std::vector<received_task> inbox) {
    now += 1'000;
    advance();
    core.polled(take<poll_call>().first, std::move(inbox));
    advance();
  }
  void reply(const std::pair<call_id, report_call>& call, std::vector<received_task> next = {}) {
    std::vector<report_response> responses(call.second.reports.size(), report_response::accepted);
    core.reported(call.first, {std::move(responses), std::move(next)}, now);
    advance();
  }
  void end(attempt_id id) {
    core.ended(id, command_output{}.report(0, {}), outbox);
    advance();
  }

  worker_session core;
  log_outbox outbox;
  instant now = 0;
  std::vector<session_call> calls;  ///< In flight.
  id_list started;
};

TEST_CASE("worker session: two calls are in flight, and later outcomes share the next one",
          "[worker]") {
  full_worker w{200};
  for (attempt_id id = 1; id <= 100; ++id)
    w.end(id);
  REQUIRE(w.count<report_call>() == 2);
  const auto first = w.take<report_call>();
  CHECK(first.second.start_next == 1);
  w.reply(first, {started_task("next")});
  CHECK(w.started == id_list{201});  // It needs no report `running`.
  w.take<report_call>();
  const auto [id, batch] = w.take<report_call>();
  CHECK(batch.reports.size() == 64);
  CHECK(batch.start_next == 64);
  CHECK_FALSE(w.core.failed(id, /*exceeds_limit=*/true));
  w.advance();
  CHECK(w.take<report_call>().second.reports.size() == 32);
}

TEST_CASE("worker session: a promised task runs exactly once", "[worker]") {
  full_worker w{1};
  w.end(1);
  const auto report = w.take<report_call>();
  REQUIRE(report.second.start_next == 1);
  const auto confirm_start = [&w] {
    const auto running = w.take<report_call>();
    REQUIRE(running.second.reports.at(0).report.state == report_text::what::running);
    w.reply(running);
  };
  SECTION("a poll overtakes the reply") {
    w.poll({task_named("next", true)});
    w.reply(report, {started_task("next")});
    confirm_start();
  }
  SECTION("the reply is lost") {
    w.core.reported(report.first, {{report_response::known}, {}}, w.now);
    w.core.attempts().drain();
    w.poll({task_named("next", true)});
    CHECK_FALSE(w.core.registered(w.take<register_call>().first));
    w.advance();
    confirm_start();
  }
  SECTION("the worker has begun to drain") {
    w.core.attempts().drain();
    w.reply(report, {started_task("next")});
  }
  SECTION("a poll has brought another task, which must leave it the slot") {
    w.poll({task_named("other")});
    CHECK(w.count<report_call>() == 0);
    w.reply(report, {started_task("next")});
  }
  REQUIRE(w.started.size() == 1);
  CHECK(w.core.attempts().at(w.started[0]).name == "job.k-1.next");
}

TEST_CASE("worker session: a late reply does not start a task that has ended", "[worker]") {
  full_worker w{2};
  w.end(1);
  w.end(2);
  const auto slow = w.take<report_call>();
  w.reply(w.take<report_call>());
  w.poll({task_named("next", true)});
  w.reply(w.take<report_call>());
  REQUIRE(std::exchange(w.started, {}) == id_list{3});
  w.end(3);
  w.reply(w.take<report_call>());
  w.poll({});
  w.reply(slow, {started_task("next")});
  CHECK(w.started.empty());
}

TEST_CASE("worker session: a promise does not cover a task from before the session", "[worker]") {
  full_worker w{1};
  w.core.session_lost(w.now);
  w.calls.clear();
  w.core.open();
  w.advance();
  REQUIRE(w.core.registered(w.take<register_call>().first));
  auto brief = task_named("old");
  brief.is_brief = true;
  w.poll({task_named("t1"), brief});
  w.reply(w.take<report_call>());
  w.end(1);
  const auto report = w.take<report_call>();
  REQUIRE(report.second.start_next == 1);
  w.reply(report);
  w.poll({task_named("old", true)});
  CHECK(w.take<report_call>().second.reports.at(0).report.error_class == "worker-restarted");
}

TEST_CASE("worker session: output and a changed record precede a report", "[worker]") {
  full_worker w{2};
  w.outbox.printed(1, "last words", w.now);
  w.end(1);
  CHECK(w.count<report_call>() == 0);
  w.end(2);
  CHECK(w.take<report_call>().second.reports.at(0).id == 2);
  w.core.attempts().drain();
  w.core.logs_sent(w.take<logs_call>().first, w.outbox);
  w.advance();
  CHECK(w.count<report_call>() == 0);
  w.core.registered(w.take<register_call>().first);
  w.advance();
  const auto last = w.take<report_call>().second;
  CHECK(last.reports.at(0).id == 1);
  CHECK(last.start_next == 0);
}

TEST_CASE("worker session: a full worker polls less often the more tasks it has", "[worker]") {
  const auto slots = GENERATE(4U, 400U);
  full_worker w{slots};
  std::vector<received_task> inbox;
  for (std::uint32_t i = 1; i <= slots; ++i)
    inbox.push_back(task_named("t" + std::to_string(i)));
  w.core.polled(w.take<poll_call>().first, inbox);
  w.advance();
  CHECK(w.count<poll_call>() == 0);
  CHECK(w.core.next_deadline(w.outbox, w.now) == w.now + 50 + slots / 4);
}

}  // namespace
}  // namespace scheduler::worker::session_tests
