/// Workers that call (`register`, `poll`, `report`) while leaders are lost, in whole servers.

#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <set>

#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::seeds_wanted;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;
using troupe::error_code;

namespace {

constexpr std::uint32_t tasks_in_run = 90;
constexpr auto between_turns = 200ms;

/// What all workers were told, and have said.
struct ledger {
  struct completion {
    std::uint64_t call = 0;
    std::string result;  ///< names the worker and the fence
  };
  std::map<std::string, std::vector<completion>> completions;           ///< by task
  std::map<std::pair<std::string, std::uint64_t>, std::string> owners;  ///< by task and fence
};

/// Makes one call at a time, and makes it again until it has an answer. It has the session of its
/// member's client, and outlives that: then it comes back with what it had.
class native_worker {
public:
  native_worker(world& w, ledger& all, std::uint32_t member)
      : w_(w), all_(all), member_(member), id_("n" + std::to_string(member)) {}

  /// Returns whether it has just said that a task is done.
  bool take_turn() {
    constexpr int patience = 10;  // in turns: a leader that stands still refuses nothing
    if (!w_.host.ended(call_) && ++waited_ < patience) return false;
    if (const auto* const answer = w_.host.find(call_)) hear(answer->error);
    hang_up();
    auto& client = w_.ensemble.client(member_);
    if (!client.session() && (!serves(member_) || !client.open(2s))) return false;
    for (std::uint32_t at = 1; at <= 3; ++at)
      if (serves(at) && w_.ensemble.client(at).leads()) return call(at, client.session());
    return false;
  }
  /// It will not learn what became of its call.
  void hang_up() {
    call_ = 0;
    waited_ = 0;
  }
  [[nodiscard]] bool idle() const { return to_say_.empty(); }

private:
  bool serves(std::uint32_t member) {
    return w_.ensemble.client(member).connected() && !w_.ensemble.server(member).paused();
  }

  bool call(std::uint32_t at, troupe::session_id session) {
    if (!registered_) {
      call_ = w_.calls.enlist(at, session, id_, "jobs: *\nslots: 3");
    } else if (idle()) {
      call_ = w_.calls.poll(at, session, id_, 1'000);
    } else {
      const auto& [name, said] = to_say_.front();
      call_ = w_.calls.report(at, session, id_, name, write_report(said));
      if (said.state != report_text::what::succeeded) return false;
      all_.completions[name].push_back({call_, said.body});
      return true;
    }
    return false;
  }

  void hear(error_code error) {
    if (error == error_code::no_auth) registered_ = false;
    if (error != error_code::ok) return;
    if (!std::exchange(registered_, true)) return;
    if (!idle()) return to_say_.pop_front();
    for (const auto& [name, text] : w_.calls.polled(call_))
      take(name, read_assignment(text).value());
  }

  void take(const std::string& name, const assignment_text& told) {
    CAPTURE(name, told.fence);
    CHECK(all_.owners.try_emplace({name, told.fence}, id_).first->second == id_);
    const auto result = id_ + "/" + std::to_string(told.fence);
    for (const auto state : {report_text::what::running, report_text::what::succeeded})
      to_say_.emplace_back(name, report_text{state, told.attempt, told.fence, "", result, {}});
  }

  world& w_;
  ledger& all_;
  std::uint32_t member_;
  std::string id_;
  bool registered_ = false;
  std::deque<std::pair<std::string, report_text>> to_say_;
  std::uint64_t call_ = 0;
  int waited_ = 0;
};

/// A run of ten chains of tasks, and a worker with each member.
struct crew : world {
  explicit crew(std::uint64_t seed) : world(seed, 3) {
    job_definition job;
    job.name = "j";
    job.grace = 1'000;
    for (std::uint32_t i = 0; i < tasks_in_run; ++i) {
      job.tasks.push_back(sim_task("t" + std::to_string(i)));
      if (i >= 10) job.tasks.back().upstream = {"t" + std::to_string(i - 10)};
    }
    define(job);
    start("j", "1");
    for (std::uint32_t member = 1; member <= 3; ++member)
      workers.emplace_back(*this, all, member);
  }

  bool take_turns() {
    ensemble.run_for(between_turns);
    bool completing = false;
    for (auto& one : workers)
      completing = one.take_turn() || completing;
    return completing;
  }

  /// Until a completion is on its way; false if none is for a long time.
  bool work_until_completing() {
    for (int i = 0; i < 50; ++i)
      if (take_turns()) return true;
    return false;
  }

  /// Before, while or after it decides what it was asked; some sessions and graces outlast that.
  void lose_leader() {
    auto& chance = ensemble.world().random();
    const auto lost = ensemble.leader().value();
    ensemble.run_for(std::chrono::microseconds{chance.below(4'000)});
    using servers = troupe::testing::sim_ensemble;
    const std::array faults{&servers::crash, &servers::pause, &servers::isolate};
    (ensemble.*faults.at(chance.below(faults.size())))(lost);
    for (auto& one : workers)
      one.hang_up();
    for (auto turns = 5 + chance.below(30); turns > 0; --turns)
      take_turns();
    REQUIRE(ensemble.heal());
  }

  bool is_finished() {
    const auto now = run(1, "j", "k-1");
    return now && now->state != run_state::active &&
           std::all_of(workers.begin(), workers.end(), [](auto& one) { return one.idle(); });
  }

  /// Of all who said that it is done, one was told that it counts, and that is what is kept.
  void check_done_once(const std::string& name) {
    CAPTURE(name);
    task_record record;
    REQUIRE(decode(ensemble.client(1).get("/tasks/runs/j/k-1/" + name).value(), record));
    CHECK(record.state == task_state::succeeded);
    int accepted = 0;
    std::set<std::string> counted;
    for (const auto& one : all.completions["j.k-1." + name]) {
      const auto heard = calls.heard(one.call);
      if (heard == hearing::accepted) ++accepted;
      if (heard == hearing::accepted || heard == hearing::known) counted.insert(one.result);
    }
    CHECK(accepted <= 1);  // none, if that answer was lost with its leader
    CHECK(counted == std::set{record.result});
  }

  ledger all;
  std::vector<native_worker> workers;
};

void work_through_losses(std::uint64_t seed) {
  CAPTURE(seed);
  crew w{seed};
  int losses = 0;
  for (; losses < 6 && w.work_until_completing(); ++losses)
    w.lose_leader();
  CHECK(losses >= 2);
  for (int i = 0; i < 600 && !w.is_finished(); ++i)
    w.take_turns();
  REQUIRE(w.is_finished());
  CHECK(w.run(1, "j", "k-1")->state == run_state::succeeded);
  CHECK(w.run(1, "j", "k-1")->over == tasks_in_run);
  for (std::uint32_t i = 0; i < tasks_in_run; ++i)
    w.check_done_once("t" + std::to_string(i));
}

TEST_CASE("leaders are lost while native workers call: each task is completed once",
          "[simulation]") {
  for (const auto seed : seeds_wanted(700, 4))
    work_through_losses(seed);
}

}  // namespace
