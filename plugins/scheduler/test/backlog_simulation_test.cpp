/// A backlog fills and drains while members crash, pause and are cut off, and clients await its
/// runs.

#include <catch2/catch.hpp>

#include <deque>
#include <map>
#include <set>
#include <sstream>

#include "decisions/sources/jobs.hpp"
#include "world.hpp"

namespace scheduler_tests::simulated {
namespace {

/// One call at a time, to a member that believes that it leads.
class leader_line {
public:
  explicit leader_line(world& servers) : servers_(servers) {}

  /// A call is abandoned when another member leads, as a gateway does it.
  [[nodiscard]] bool is_busy() const {
    return call_ != 0 && !servers_.host.ended(call_) && servers_.ensemble.leader() == member_;
  }
  /// Returns the last call, once, if it has succeeded, and otherwise 0.
  std::uint64_t take_success() {
    const auto call = std::exchange(call_, 0);
    const auto* const answer = servers_.host.find(call);
    return answer != nullptr && answer->error == error_code::ok ? call : 0;
  }
  template <class Method, class Params>
  void send(Method method, const Params& params) {
    member_ = servers_.ensemble.leader().value_or(member_);
    call_ = (servers_.calls.*method)(member_, params);
  }

private:
  world& servers_;
  std::uint32_t member_ = 1;
  std::uint64_t call_ = 0;
};

/// Repeats each start, or each list of starts, until it has an answer, and then awaits all of its
/// runs.
class simulated_tenant {
public:
  simulated_tenant(world& servers, const std::string& name, int runs, std::size_t list_size = 0)
      : calls_(servers.calls), host_(servers.host), starts_(servers), waits_(servers), name_(name),
        list_size_(list_size) {
    auto& random = servers.ensemble.world().random();
    for (int i = 0; i < runs; ++i) {
      auto& request = unsent_.emplace_back(run_request{"j", {name + std::to_string(i)}});
      request.inputs.tenant = name;
      request.inputs.priority = static_cast<std::int32_t>(random.below(3));
      if (random.chance(1, 4)) request.delay = static_cast<duration>(random.below(6'000));
      delays["k-" + request.inputs.key] = request.delay;
    }
  }

  void take_turn() {
    if (!starts_.is_busy()) list_size_ == 0 ? submit() : submit_list();
    if (!waits_.is_busy()) await();
  }
  [[nodiscard]] bool is_done() const { return results.size() == delays.size(); }

  std::map<std::string, duration> delays;
  std::map<std::string, std::string> results;

private:
  void note_started() {
    awaited_.insert(unadded_.emplace_back("k-" + unsent_.front().inputs.key));
    unsent_.pop_front();
  }

  void submit() {
    if (starts_.take_success() != 0) note_started();
    if (!unsent_.empty()) starts_.send(&scheduler_caller::submit, unsent_.front());
  }

  /// Also the attempt after a lost answer must report each run as new.
  void submit_list() {
    if (const auto call = starts_.take_success()) {
      for (const bool is_new : scheduler_caller::started_of(host_.find(call)->results)) {
        CHECK(is_new);
        note_started();
      }
      ++request_id_;
    }
    if (unsent_.empty()) return;
    const auto count = static_cast<std::ptrdiff_t>(std::min(list_size_, unsent_.size()));
    starts_.send(&scheduler_caller::start_list,
                 list_params{{unsent_.begin(), unsent_.begin() + count}, {.http_id = request_id_}});
  }

  void await() {
    const auto call = waits_.take_success();
    const auto reply = call == 0 ? "" : calls_.awaited(call);
    await_params change{std::exchange(unadded_, {}), {}, 60'000, ++serial_, false, name_};
    if (call == 0 || reply == "unknown waiter\n") {
      change.reset = true;
      change.add.assign(awaited_.begin(), awaited_.end());
    } else {
      std::istringstream words{reply};
      for (std::string run, state, result; words >> run;) {
        words >> state >> result;
        CAPTURE(reply);
        REQUIRE(state == "succeeded");
        CHECK(results.try_emplace(run, result).second);
        awaited_.erase(change.remove.emplace_back(run));
      }
    }
    if (!awaited_.empty()) waits_.send(&scheduler_caller::await_runs, change);
  }

  scheduler_caller& calls_;
  troupe::testing::sim_host& host_;
  leader_line starts_, waits_;
  std::string name_;
  std::size_t list_size_;  ///< With 0, each run has its own call.
  std::uint64_t serial_ = 0, request_id_ = 1;
  std::deque<run_request> unsent_;
  std::set<std::string> awaited_;
  std::vector<std::string> unadded_;
};

void check_delivered_once(world& servers, const std::string& run, const std::string& result,
                          instant earliest) {
  CAPTURE(run);
  run_znode stored;
  REQUIRE(decode(servers.ensemble.client(1).get("/tasks/runs/j/" + run).value(), stored));
  task_record task;
  REQUIRE(decode(stored.task.view(), task));
  CHECK(task.result == result);
  CHECK(std::ranges::count(task.attempts, reason::completed, &attempt_record::why) == 1);
  CHECK(task.first_ready >= earliest);
}

void drain_through_faults(std::uint64_t seed) {
  CAPTURE(seed);
  world servers{seed, 3};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("t")};
  job.grace = 1'000;
  job.overlap.most_active = 3;
  job.overlap.backlog = 30;  // A list meets this limit halfway.
  servers.define(job);
  servers.start("j", "first");  // Its record gives the time before all other submissions.
  const auto begun = servers.run(servers.leader(), "j", "k-first").value().begun;
  std::array tenants{simulated_tenant{servers, "listed", 60, 7},
                     simulated_tenant{servers, "single", 15}};

  std::size_t waiting = 0;
  const auto take_turns = [&](int turn) {
    servers.ensemble.run_for(100ms);
    for (auto& tenant : tenants)
      tenant.take_turn();
    for (std::uint32_t member = 1; member <= 3 && turn % 4 == 0; ++member)
      servers.work(member);
  };
  auto& random = servers.ensemble.world().random();
  for (int fault = 0; fault < 4; ++fault) {
    for (int turn = 1; turn <= 10; ++turn)
      take_turns(turn);
    const auto leader = servers.leader();
    trigger_record trigger;
    REQUIRE(decode(servers.ensemble.client(leader).get("/tasks/triggers/j").value(), trigger));
    waiting += trigger.backlog.in_line;
    for (auto& tenant : tenants)
      tenant.take_turn();
    servers.ensemble.run_for(std::chrono::microseconds{random.below(4'000)});
    using ensemble = troupe::testing::sim_ensemble;
    const std::array faults{&ensemble::crash, &ensemble::pause, &ensemble::isolate};
    (servers.ensemble.*faults.at(random.below(faults.size())))(leader);
    for (auto turn = static_cast<int>(5 + random.below(30)); turn > 0; --turn)
      take_turns(turn);
    REQUIRE(servers.ensemble.heal());
  }
  CHECK(waiting > 0);
  // A waiting call lasts a minute, so one that misses an end fails this test.
  for (int turn = 0; !std::ranges::all_of(tenants, &simulated_tenant::is_done); ++turn) {
    REQUIRE(turn < 400);
    take_turns(turn);
  }
  servers.ensemble.run_for(100ms);
  for (const auto& tenant : tenants)
    for (const auto& [run, result] : tenant.results)
      check_delivered_once(servers, run, result, begun + tenant.delays.at(run));
}

TEST_CASE("a backlog drains through crashes and partitions, and each client gets its results",
          "[simulation][backlog]") {
  for (const auto seed : seeds_wanted(900, 3))
    drain_through_faults(seed);
}

}  // namespace
}  // namespace scheduler_tests::simulated
