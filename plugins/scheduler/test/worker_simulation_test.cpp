/// The driver of `troupe worker` against a simulated ensemble whose members fail.
#include <catch2/catch.hpp>

#include <cstdlib>
#include <set>

#include <troupe/client/recipe.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "client/worker/core/command_output.hpp"
#include "client/worker/worker.hpp"
#include "codec/job_reader.hpp"
#include "codec/record_codec.hpp"

namespace scheduler::worker {
namespace {

using namespace std::chrono_literals;

/// A machine whose commands take `task_time`, and print the command and its upstream results.
class simulated_machine final : public launcher, public worker_log {
public:
  explicit simulated_machine(kj::Timer& timer) : timer_(timer) {}

  kj::Promise<report_text> run(const assignment_text& task, const task_inputs& inputs,
                               kj::Promise<void> stop, output_sink on_output) override {
    REQUIRE(running_.insert(task.task.task).second);
    command_output output;
    output.add_stdout(inputs.command);
    for (const auto& [name, result] : inputs.upstream)
      output.add_stdout(result);
    if (ignores_stops) stop = kj::NEVER_DONE;
    return timer_.afterDelay(task_time)
        .exclusiveJoin(kj::mv(stop))
        .then([this, output, on_output, name = task.task.task] {
          on_output("ran " + name);
          running_.erase(name);
          return output.report(0, {});
        });
  }

  void registered() override { ++registrations; }
  void connection_changed(const std::string&) override {}
  void output_dropped(const std::string&) override {}
  void started(const assignment_text&, const std::string&) override { ++starts; }
  void ended(const assignment_text&, const std::string&, const report_text*) override {}

  kj::Duration task_time = 1 * kj::SECONDS;
  bool ignores_stops = false;
  int registrations = 0, starts = 0;

private:
  kj::Timer& timer_;
  std::set<std::string> running_;
};

worker_record shell_record() {
  worker_record record;
  record.features.emplace_back(shell_feature);
  return record;
}

/// Each task depends on the one before, so the last result contains all commands in reverse.
job_definition chain_of(const std::string& letters) {
  job_definition job;
  job.name = "chain";
  for (const char letter : letters) {
    task_definition task;
    task.name = task.command = std::string(1, letter);
    if (!job.tasks.empty()) task.upstream = {job.tasks.back().name};
    job.tasks.push_back(task);
  }
  return job;
}

kj::Promise<void> define_and_start(wire::Scheduler::Client at, const job_definition& job) {
  auto define = at.defineJobRequest();
  put(job, define.initJob());
  return define.send().then([at, name = job.name](auto&&) mutable {
    auto start = at.startRunRequest();
    start.setJob(name.c_str());
    start.setKey("1");
    return start.send().ignoreResult();
  });
}

std::string read_last_log(troupe::testing::sim_ensemble& ensemble,
                          troupe::client::environment around,
                          const troupe::client::settings& connection) {
  around.seed += 1'000;
  troupe::client::session reader{around, connection};
  auto scheduler = troupe::client::recipe<wire::Scheduler>(reader, "/tasks");
  auto request = scheduler.readLogRequest();
  request.setJob("chain");
  request.setRun("k-1");
  request.setTask("h");
  std::optional<std::string> text;
  const auto reading = request.send()
                           .then([&](auto&& answer) { text = answer.getPage().getText().cStr(); })
                           .eagerlyEvaluate(nullptr);
  REQUIRE(ensemble.run_until([&] { return text.has_value(); }));
  return *text;
}

troupe::testing::sim_ensemble ensemble_with_scheduler(std::uint64_t seed) {
  return troupe::testing::sim_ensemble{
      seed,
      {.components = "  native: { type: gateway.rpc, listen: \"0.0.0.0:2190\" }\n"
                     "  tasks: { type: recipe.scheduler, mount: /tasks }\n",
       .plugins = "{ path: " SCHEDULER_PLUGIN " }"}};
}

bool has_chain_succeeded(troupe::testing::sim_ensemble& ensemble) {
  run_record run;
  REQUIRE(decode(ensemble.client(1).get("/tasks/runs/chain/k-1").value_or(""), run));
  return run.state == run_state::succeeded;
}

/// Returns how often the worker registered.
int run_chain_under_faults(std::uint64_t seed) {
  auto ensemble = ensemble_with_scheduler(seed);
  REQUIRE(ensemble.start());
  auto& world = ensemble.world();
  const troupe::client::environment around{world.network().host("worker"), world.kj_timer(), seed};
  const troupe::client::settings connection{{"member1:2190", "member2:2190", "member3:2190"}, 4s};

  troupe::client::session user{around, connection};
  bool started = false;
  const auto starting = define_and_start(troupe::client::recipe<wire::Scheduler>(user, "/tasks"),
                                         chain_of("abcdefgh"))
                            .then([&] { started = true; })
                            .eagerlyEvaluate(nullptr);
  REQUIRE(ensemble.run_until([&] { return started; }));

  simulated_machine machine{world.kj_timer()};
  const std::string takeover_key = seed % 4 < 2 ? "key" : "";
  worker driver{
      {connection, "/tasks", "w1", shell_record(), {}, takeover_key}, around, machine, machine};
  std::optional<std::size_t> unreported;
  const auto working =
      driver.run().then([&](std::size_t count) { unreported = count; }).eagerlyEvaluate(nullptr);

  ensemble.disturb(5s);
  ensemble.run_for(3s);
  // An outage of every member, longer than the session, and for odd seeds than the grace period.
  for (std::uint32_t member = 1; member <= ensemble.size(); ++member)
    ensemble.crash(member);
  ensemble.run_for(seed % 2 == 0 ? 6s : 20s);
  REQUIRE(ensemble.heal());

  task_record last;
  for (int i = 0; i < 120 && last.state != task_state::succeeded; ++i) {
    ensemble.run_for(1s);
    REQUIRE(decode(ensemble.client(1).get("/tasks/runs/chain/k-1/h").value_or(""), last));
  }
  CHECK(last.result == "hgfedcba");
  CHECK(read_last_log(ensemble, around, connection) == "ran h");
  driver.drain();
  REQUIRE(ensemble.run_until([&] { return unreported.has_value(); }));
  CHECK(unreported == 0);
  ensemble.run_for(1s);
  CHECK(ensemble.client(1).children("/tasks/workers").empty());
  return machine.registrations;
}

}  // namespace

TEST_CASE("worker: a chain of tasks completes across lost leaders and sessions", "[simulation]") {
  troupe::sdk::log::set_level(troupe::sdk::log::level::none);
  const auto* const wanted = std::getenv("TROUPE_SEEDS");
  const auto seeds =
      std::max(4ULL, wanted == nullptr ? 0 : std::strtoull(wanted, nullptr, 10) / 20);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    CHECK(run_chain_under_faults(seed) >= 2);
  }
}

TEST_CASE("worker: a long task runs once across an outage that outlasts the session",
          "[simulation]") {
  troupe::sdk::log::set_level(troupe::sdk::log::level::none);
  auto ensemble = ensemble_with_scheduler(1);
  REQUIRE(ensemble.start());
  auto& world = ensemble.world();
  const troupe::client::environment around{world.network().host("worker"), world.kj_timer(), 1};
  const troupe::client::settings connection{{"member1:2190", "member2:2190", "member3:2190"}, 10s};
  troupe::client::session user{around, connection};
  const auto starting =
      define_and_start(troupe::client::recipe<wire::Scheduler>(user, "/tasks"), chain_of("a"))
          .eagerlyEvaluate(nullptr);

  simulated_machine machine{world.kj_timer()};
  // The shorter task ends during an outage that also outlasts the grace period.
  const bool ends_in_outage = GENERATE(false, true);
  machine.task_time = (ends_in_outage ? 15 : 30) * kj::SECONDS;
  worker driver{{connection, "/tasks", "w1", shell_record(), {}, "key"}, around, machine, machine};
  const auto working = driver.run().ignoreResult().eagerlyEvaluate(nullptr);
  REQUIRE(ensemble.run_until([&] { return machine.starts == 1; }));
  for (std::uint32_t member = 1; member <= ensemble.size(); ++member)
    ensemble.crash(member);
  ensemble.run_for(ends_in_outage ? 120s : 12s);
  REQUIRE(ensemble.heal());

  for (int i = 0; i < 60; ++i) {
    ensemble.run_for(1s);
    if (has_chain_succeeded(ensemble)) break;
  }
  CHECK(has_chain_succeeded(ensemble));
  CHECK(machine.registrations >= 2);
  CHECK(machine.starts == 1);
}

TEST_CASE("worker: a command that cannot be killed traps no other task", "[simulation]") {
  troupe::sdk::log::set_level(troupe::sdk::log::level::none);
  auto ensemble = ensemble_with_scheduler(1);
  REQUIRE(ensemble.start());
  auto& world = ensemble.world();
  const troupe::client::environment around{world.network().host("worker"), world.kj_timer(), 1};
  const troupe::client::settings connection{{"member1:2190", "member2:2190", "member3:2190"}, 10s};
  troupe::client::session user{around, connection};
  auto job = chain_of("a");
  job.cancel_grace = 1'000;
  job.tasks[0].limits.start_to_close = 1'000;
  const auto starting =
      define_and_start(troupe::client::recipe<wire::Scheduler>(user, "/tasks"), job)
          .eagerlyEvaluate(nullptr);
  const auto offer = [&] {
    return *read_worker(ensemble.client(1).get("/tasks/workers/w1").value_or(""));
  };

  simulated_machine machine{world.kj_timer()};
  machine.task_time = 120 * kj::SECONDS;
  machine.ignores_stops = true;
  worker driver{{connection, "/tasks", "w1", shell_record(), {}, "key"}, around, machine, machine};
  const auto working = driver.run().ignoreResult().eagerlyEvaluate(nullptr);
  REQUIRE(ensemble.run_until([&] { return machine.starts == 1; }));
  ensemble.run_for(30s);
  CHECK(offer().slots == 0);
  CHECK(offer().hung == std::vector<std::string>{"chain.k-1.a"});
  CHECK(ensemble.client(1).children("/tasks/inbox/w1").empty());
  CHECK_FALSE(ensemble.client(1).children("/tasks/ready").empty());

  machine.task_time = 100 * kj::MILLISECONDS;
  ensemble.run_for(100s);
  CHECK(offer().slots == 1);
  CHECK(offer().hung.empty());
  CHECK(has_chain_succeeded(ensemble));
  CHECK(machine.starts == 2);
}

}  // namespace scheduler::worker
