/// The whole recipe in whole servers, in virtual time: plain clients and native ones work for it,
/// and leaders are lost.

#include <catch2/catch.hpp>

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>

#include "codec/job_codec.hpp"
#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::report_with;
using scheduler_tests::simulated::seeds_wanted;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;
using troupe::error_code;

namespace {

TEST_CASE("a plain client does all tasks of a run through its inbox", "[simulation]") {
  world w{1};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a"), sim_task("b", {"a"}), sim_task("c", {"a"}),
               sim_task("d", {"b", "c"})};
  w.define(job);
  w.start("j", "1");
  for (int i = 0; i < 100 && w.run(1, "j", "k-1")->state == run_state::active; ++i) {
    w.work(1);
    w.ensemble.run_for(20ms);
  }
  CHECK(w.run(1, "j", "k-1")->state == run_state::succeeded);
  CHECK(w.ensemble.client(1).children("/tasks/ready").empty());
  CHECK(w.ensemble.client(1).children("/tasks/inbox/w1").empty());
}

TEST_CASE("a job is due by the clock, and its run is done", "[simulation]") {
  world w{2};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  job.schedule = "@every 10s";
  w.define(job);
  for (int i = 0; i < 70; ++i) {
    w.work(1);
    w.ensemble.run_for(1s);
  }
  const auto runs = w.ensemble.client(1).children("/tasks/runs/j");
  CHECK((runs.size() == 7 || runs.size() == 6));
  REQUIRE_FALSE(runs.empty());
  CHECK(w.run(1, "j", runs.front())->state == run_state::succeeded);
}

TEST_CASE("a native worker registers, polls and reports", "[simulation]") {
  world w{3};
  REQUIRE(w.ensemble.client(1).open());
  const auto session = w.ensemble.client(1).session();
  CHECK(w.ask([&](const auto& at) { return w.calls.poll(at, session, "n", 0); }).error ==
        error_code::no_auth);
  CHECK(w.ask([&](const auto& at) {
           return w.calls.enlist(at, session, "n", "jobs: *\nslots: 2");
         }).error == error_code::ok);
  const auto call = w.calls.poll(w.leader(), session, "n", 30'000);
  w.ensemble.run_for(1s);
  CHECK_FALSE(w.host.ended(call));
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  w.start("j", "1");
  REQUIRE(w.ensemble.run_until([&] { return w.host.ended(call); }));
  const auto got = w.calls.polled(call);
  REQUIRE(got.contains("j.k-1.a"));
  const auto told = read_assignment(got.at("j.k-1.a"));
  REQUIRE(told);
  CHECK(told->payload == "do a");
  const auto report =
      write_report({report_text::what::succeeded, told->attempt, told->fence, "", "done", {}});
  const auto answer =
      w.ask([&](const auto& at) { return w.calls.report(at, session, "n", "j.k-1.a", report); });
  CHECK(answer.error == error_code::ok);
  CHECK(w.run(1, "j", "k-1")->state == run_state::succeeded);
}

TEST_CASE("a native worker that gets many tasks at once looks into its inbox once",
          "[simulation]") {
  world w{11, 1, ", max_decisions: 10"};
  REQUIRE(w.ensemble.client(1).open());
  const auto session = w.ensemble.client(1).session();
  CHECK(w.ask([&](const auto& at) {
           return w.calls.enlist(at, session, "n", "jobs: *\nslots: 100");
         }).error == error_code::ok);
  const auto call = w.calls.poll(w.leader(), session, "n", 30'000);
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("t")};
  job.tasks[0].shards = 60;
  w.define(job);
  w.start("j", "1");
  REQUIRE(w.ensemble.run_until([&] { return w.host.ended(call); }));
  REQUIRE(w.host.find(call));
  REQUIRE(w.host.find(call)->error == error_code::ok);
  CHECK(w.calls.polled(call).size() == 60);
}

TEST_CASE("calls that make no sense are refused, and nothing else suffers", "[simulation]") {
  world w{4};
  for (std::uint16_t method = 0; method <= 29; ++method) {
    const auto answer = w.ask([&](const auto& at) { return w.calls.garbage(at, method); });
    CHECK(answer.error == error_code::bad_arguments);
  }
  CHECK(w.ask([&](const auto& at) { return w.calls.garbage(at, 30); }).error ==
        error_code::unimplemented);
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a", {"a"})};
  const auto cycle = w.ask([&](const auto& at) { return w.calls.define(at, job); });
  CHECK(cycle.error != error_code::ok);
  CHECK(cycle.why.find("a -> a") != std::string::npos);
  job.tasks = {sim_task("a")};
  job.zone = "Atlantis/Center";
  CHECK(w.ask([&](const auto& at) { return w.calls.define(at, job); }).error ==
        error_code::bad_arguments);
}

TEST_CASE("a call that is made again, also of another leader, is done once", "[simulation]") {
  world w{5, 3};
  REQUIRE(w.ensemble.client(1).open(60s));
  const auto session = w.ensemble.client(1).session();
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  w.start("j", "1");
  constexpr std::uint16_t cancel = 2, rerun = 3;
  const auto control = [&](std::uint64_t request, std::uint16_t action) {
    std::uint64_t number = 0;
    const auto answer = w.ask([&](std::uint32_t at) {
      return number = w.calls.control(at, session, request, action, {"j", "k-1", ""});
    });
    INFO(answer.why);
    REQUIRE(answer.error == error_code::ok);
    return w.calls.controlled(number);
  };
  control(1, cancel);
  CHECK(control(2, rerun) == 1);
  control(3, cancel);
  // The answer got lost, somebody else leads, and the client asks again: nothing is run anew.
  w.ensemble.crash(*w.ensemble.leader());
  REQUIRE(w.ensemble.run_until([&] { return w.ensemble.leader().has_value(); }));
  CHECK(control(2, rerun) == 1);
  REQUIRE(w.ensemble.heal());
  const auto becomes = [&](run_state wanted) {
    return w.ensemble.run_until([&] { return w.run(1, "j", "k-1")->state == wanted; });
  };
  CHECK(becomes(run_state::cancelled));
  CHECK(control(4, rerun) == 1);
  CHECK(becomes(run_state::active));
}

TEST_CASE("a slot of runOnce is the first session's, also at another leader", "[simulation]") {
  world w{14, 3};
  const auto lost = w.ensemble.leader().value();
  auto &first = w.ensemble.client(lost % 3 + 1), &second = w.ensemble.client((lost + 1) % 3 + 1);
  REQUIRE((first.open(40s) && second.open(40s)));
  using mine_and_newest = std::pair<bool, std::int64_t>;
  const auto once = [&](const auto& who, const std::string& name, std::int64_t slot) {
    std::uint64_t call = 0;
    const auto answer = w.ask(
        [&](std::uint32_t at) { return call = w.calls.once(at, who.session(), name, slot); });
    REQUIRE(answer.error == error_code::ok);
    return w.calls.granted(call);
  };
  CHECK(once(first, "mail", 7) == mine_and_newest{true, 7});
  CHECK(once(second, "mail", 7) == mine_and_newest{false, 7});
  CHECK(once(second, "backup", 7) == mine_and_newest{true, 7});
  w.ensemble.crash(lost);
  CHECK(once(second, "mail", 7) == mine_and_newest{false, 7});
  CHECK(once(first, "mail", 7) == mine_and_newest{true, 7});
  CHECK(once(second, "mail", 8) == mine_and_newest{true, 8});
  CHECK(once(first, "mail", 7) == mine_and_newest{false, 8});
}

TEST_CASE("plain clients cannot break what the scheduler relies on", "[simulation]") {
  world w{6};
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(60s));
  CHECK(client.create("/tasks/jobs/mine", "", troupe::node_kind::persistent) ==
        error_code::no_auth);
  CHECK(client.create("/tasks/workers/w", "jobs: *\nslots: 1", troupe::node_kind::persistent) ==
        error_code::no_auth);
  CHECK(client.create("/tasks/workers/w", "jobs: *\nslots: 1", troupe::node_kind::ephemeral) ==
        error_code::ok);
}

TEST_CASE("what a worker writes elsewhere is there with its result, or not at all",
          "[simulation]") {
  world w{10};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  w.start("j", "1");
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(60s));
  REQUIRE(client.create("/out", "nothing") == error_code::ok);
  REQUIRE(client.create("/tasks/workers/w", "jobs: *", troupe::node_kind::ephemeral) ==
          error_code::ok);
  const std::string has = "/tasks/inbox/w/j.k-1.a";
  REQUIRE(w.ensemble.run_until([&] { return client.get(has).has_value(); }));
  const auto finish = [&](std::uint64_t fence, const std::string& output) {
    const report_text said{report_text::what::succeeded, 1, fence, "", "result", {}};
    const auto answer =
        client.write(report_with({troupe::set_data_op{"/out", troupe::blob{output}}}, has, said));
    REQUIRE(answer);
    return answer->back().error;
  };
  CHECK(finish(2, "by somebody else") == error_code::fenced);
  CHECK(client.get("/out") == "nothing");
  CHECK(finish(1, "by the worker") == error_code::ok);
  CHECK(w.ensemble.run_until([&] { return w.run(1, "j", "k-1")->state == run_state::succeeded; }));
  CHECK(finish(1, "twice") == error_code::fenced);
  CHECK(client.get("/out") == "by the worker");
}

TEST_CASE("a report that cannot be done is done when it can be", "[simulation]") {
  world w{12, 1, ", protect: false"};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  w.start("j", "1");
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  REQUIRE(client.create("/tasks/workers/w", "jobs: *", troupe::node_kind::ephemeral) ==
          error_code::ok);
  const std::string has = "/tasks/inbox/w/j.k-1.a";
  REQUIRE(w.ensemble.run_until([&] { return client.get(has).has_value(); }));
  // With a node below it, it cannot be removed.
  const report_text said{report_text::what::succeeded, 1, 1, "", "result", {}};
  troupe::create_op below;
  below.path = has + "/report/below";
  below.acl = {{troupe::permission_all, {"world", "anyone"}}};
  auto both = report_with({troupe::check_op{has, troupe::any_version}}, has, said);
  both.steps.push_back({std::move(below)});
  const auto answer = client.write(std::move(both));
  REQUIRE(answer);
  REQUIRE(answer->back().error == error_code::ok);
  w.ensemble.run_for(5s);
  REQUIRE(w.run(1, "j", "k-1")->state == run_state::active);
  REQUIRE(client.remove(has + "/report/below") == error_code::ok);
  CHECK(w.ensemble.run_until([&] { return w.run(1, "j", "k-1")->state == run_state::succeeded; },
                             3min));
}

/// What is logged meanwhile.
std::string logged(const std::function<void()>& what) {
  std::FILE* const into = std::tmpfile();
  REQUIRE(into != nullptr);
  const int before = dup(STDERR_FILENO);
  (void)dup2(fileno(into), STDERR_FILENO);
  troupe::sdk::log::set_level(troupe::sdk::log::level::warning);
  what();
  troupe::sdk::log::flush();
  troupe::sdk::log::set_level(troupe::sdk::log::level::none);
  (void)dup2(before, STDERR_FILENO);
  close(before);
  std::rewind(into);
  std::string text;
  for (int c = std::fgetc(into); c != EOF; c = std::fgetc(into))
    text += static_cast<char>(c);
  std::fclose(into);
  return text;
}

TEST_CASE("what fails several times a second is told of once", "[simulation]") {
  world w{13, 1, ", protect: false"};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  w.start("j", "1");
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  // Nobody's entry in front of all that wait, which cannot be removed.
  std::string line = "/tasks/ready";
  for (int level = 0; level < 3; ++level)
    line += "/" + client.children(line).at(0);
  line += "/000000000000001.j.k-9.a";
  REQUIRE(client.create(line) == error_code::ok);
  REQUIRE(client.create(line + "/below") == error_code::ok);
  const auto text = logged([&] {
    client.create("/tasks/workers/w", "jobs: *", troupe::node_kind::ephemeral);
    w.ensemble.run_for(10s);
  });
  INFO(text);
  const std::string event = "scheduler_work_failed";
  const auto first = text.find(event);
  CHECK(first != std::string::npos);
  CHECK(text.find(event, first + event.size()) == std::string::npos);
}

TEST_CASE("a timer that fails again and again keeps no task from its worker", "[simulation]") {
  world w{14, 1, ", protect: false, rebalance: 0s"};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  // Nobody's, so nothing can be set aside for it; and it cannot be removed.
  troupe::script_op all;
  std::string path = "/tasks/timers";
  for (const char* name : {"/000000000000001", "/000000000000", "/nobody", "/below"}) {
    troupe::create_op one;
    one.path = path += name;
    one.acl = {{troupe::permission_all, {"world", "anyone"}}};
    all.steps.push_back({std::move(one)});
  }
  const auto answer = client.write(std::move(all));
  REQUIRE((answer && answer->back().error == error_code::ok));
  w.ensemble.run_for(1s);
  w.start("j", "1");
  REQUIRE(client.create("/tasks/workers/w", "jobs: *", troupe::node_kind::ephemeral) ==
          error_code::ok);
  w.ensemble.run_for(3s);
  CHECK(client.get("/tasks/inbox/w/j.k-1.a"));
}

TEST_CASE("a plain client begins a run by making a node", "[simulation]") {
  world w{7, 3};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  w.define(job);
  auto& client = w.ensemble.client(2);
  REQUIRE(client.open(60s));
  REQUIRE(client.create("/tasks/events/j/now", "", troupe::node_kind::persistent) ==
          error_code::ok);
  CHECK(w.ensemble.run_until([&] { return w.run(1, "j", "k-now").has_value(); }));
  // Also one that is made while nobody leads who could hear of it.
  w.ensemble.crash(*w.ensemble.leader());
  REQUIRE(w.ensemble.heal());
  REQUIRE(w.ensemble.client(1).open(60s));
  REQUIRE(w.ensemble.client(1).create("/tasks/events/j/later", "", troupe::node_kind::persistent) ==
          error_code::ok);
  CHECK(w.ensemble.run_until([&] { return w.run(1, "j", "k-later").has_value(); }));
}

TEST_CASE("a job that a new leader cannot handle waits alone until it can", "[simulation]") {
  world w{8, 1, ", protect: false"};
  job_definition job;
  job.tasks = {sim_task("a")};
  job.schedule = "@every 2s";
  for (const char* name : {"bad", "good"}) {
    job.name = name;
    w.define(job);
  }
  job.name = "bad";
  job.zone = "Mars/Base";
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  client.act_as({{"super", ""}});
  REQUIRE(client.set("/tasks/jobs/bad/1", encode(job).view()) == error_code::ok);
  w.ensemble.run_for(20s);
  CHECK(client.children("/tasks/runs/good").size() >= 8);
  const auto before = client.children("/tasks/runs/bad").size();
  CHECK(before <= 1);
  job.zone = "";
  w.define(job);  // counts at once
  w.ensemble.run_for(6s);
  CHECK(client.children("/tasks/runs/bad").size() > before);
}

TEST_CASE("a job that waits for a damaged run goes on when that is repaired", "[simulation]") {
  world w{9, 1, ", protect: false"};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  job.schedule = "@every 2s";
  w.define(job);
  w.start("j", "1");
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  const auto was = client.get("/tasks/runs/j/k-1");
  REQUIRE(was);
  REQUIRE(client.set("/tasks/runs/j/k-1", "scribbled over") == error_code::ok);
  const auto again = w.ask([&](std::uint32_t at) { return w.calls.start(at, "j", "1"); });
  CHECK(again.error == error_code::marshalling_error);
  REQUIRE(client.set("/tasks/runs/j/k-1", *was) == error_code::ok);
  const auto before = client.children("/tasks/runs/j").size();
  w.ensemble.run_for(10s);
  CHECK(client.children("/tasks/runs/j").size() > before + 2);
}

/// A job that is due every second while leaders are lost: each instant has one run, and no other.
void fire_once_each(std::uint64_t seed) {
  CAPTURE(seed);
  world w{seed, 3};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  job.schedule = "@every 2s";
  job.misfire = {misfire_policy::fire_all, 100, 60'000, 0};
  w.define(job);
  w.ensemble.disturb(20s);
  for (int i = 0; i < 30; ++i)
    w.ensemble.run_for(1s);
  REQUIRE(w.ensemble.heal());
  w.ensemble.run_for(5s);
  const auto runs = w.ensemble.client(1).children("/tasks/runs/j");
  REQUIRE(runs.size() >= 10);
  std::vector<instant> due;
  for (const auto& name : runs)
    due.push_back(w.run(1, "j", name)->due);
  std::sort(due.begin(), due.end());
  for (std::size_t i = 0; i < due.size(); ++i)
    CHECK(due[i] == due[0] + 2'000 * static_cast<instant>(i));
}

TEST_CASE("every instant is one run, whoever leads", "[simulation]") {
  for (const auto seed : seeds_wanted(300, 3))
    fire_once_each(seed);
}

/// A run of 30 tasks while members crash, are paused and cut off; three plain clients work.
void survive(std::uint64_t seed) {
  CAPTURE(seed);
  world w{seed, 3};
  job_definition job;
  job.name = "j";
  job.grace = 2'000;
  for (int i = 0; i < 30; ++i)
    job.tasks.push_back(i < 10 ? sim_task("t" + std::to_string(i))
                               : sim_task("t" + std::to_string(i), {"t" + std::to_string(i - 10)}));
  w.define(job);
  w.start("j", "1");
  w.ensemble.disturb(8s);
  for (int i = 0; i < 40; ++i) {
    for (std::uint32_t member = 1; member <= 3; ++member)
      w.work(member);
    w.ensemble.run_for(200ms);
  }
  REQUIRE(w.ensemble.heal());
  const auto over = [&] {
    const auto now = w.run(1, "j", "k-1");
    return now && now->state != run_state::active;
  };
  for (int i = 0; i < 300 && !over(); ++i) {
    for (std::uint32_t member = 1; member <= 3; ++member)
      w.work(member);
    w.ensemble.run_for(200ms);
  }
  const auto end = w.run(1, "j", "k-1");
  REQUIRE(end);
  CHECK(end->state == run_state::succeeded);
  CHECK(end->over == 30);
  for (int i = 0; i < 30; ++i) {
    const auto bytes = w.ensemble.client(1).get("/tasks/runs/j/k-1/t" + std::to_string(i));
    REQUIRE(bytes);
    task_record record;
    REQUIRE(decode(*bytes, record));
    CHECK(record.state == task_state::succeeded);
    // The one that is counted is the one with the last fence.
    CHECK(record.result == record.attempts.back().worker);
    CHECK(record.attempts.back().fence + 1 == record.fence);
  }
}

TEST_CASE("leaders come and go: no task is lost, and none is counted twice", "[simulation]") {
  for (const auto seed : seeds_wanted(100, 6))
    survive(seed);
}

}  // namespace
