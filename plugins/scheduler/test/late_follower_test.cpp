/// A follower starts also if much time passes between the runs that it follows, or if it cannot be
/// handled when they end.

#include <set>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "decisions/archive/archive.hpp"
#include "decisions/runs/bulk.hpp"
#include "desk.hpp"

namespace scheduler_tests::late_followers {
namespace {

using namespace scheduler;
using run_names = std::set<std::string>;

constexpr duration keep_runs = 3'600'000;

/// The job "after" follows other jobs, whose runs end by cancellation.
struct following_mount : desk {
  explicit following_mount(const std::vector<std::string>& upstream) {
    common.keep_runs = keep_runs;
    for (const auto& name : upstream)
      decide([&](book& with) { define_job(with, job(name, {task("a")})); });
    follower.follows = upstream;
    follower.follow_rule = dependency_rule::all_done;
    decide([&](book& with) { define_job(with, follower); });
  }

  void start(const std::string& name, const std::string& key = "x", duration delay = 0) {
    decide([&](book& with) { request_run(with, {name, {key}, false, delay}); });
  }
  /// The decision has made `searched` accesses for searches. Returns its number of notices.
  std::size_t end(const std::string& name, const std::string& key = "x", std::size_t searched = 0) {
    const auto notices = decide([&](book& with) {
      cancel_run(with, name, run_of_key(key), reason::cancel_requested);
      with.budget.spend(work_kind::search, searched);
      handle_events(with);
      return with.seen.notices.size();
    });
    ring();
    return notices;
  }
  void ring() {
    for (int round = 0; round < 20; ++round) {
      pass(100);
      tick();
    }
  }
  /// Lets time pass, and compacts all jobs. Each one retains its newest run if `retains`.
  void age(duration time, bool retains = false) {
    pass(time);
    for (const auto& name : node_names("/tasks/eu/jobs")) {
      decide([&](book& with) {
        compact(with, name, with.elapsed() - keep_runs, 10'000, {}, retains ? one_day : 0);
      });
    }
  }
  void quarantine(const run_names& jobs) {
    std::set<std::string> scopes;
    for (const auto& name : jobs)
      scopes.insert(common.paths.job(name));
    common.aside = set_aside{scopes};
  }
  std::vector<std::string> active_followers() {
    return decide([](book& with) { return trigger_of(with, "after").active; });
  }

  job_definition follower = job("after", {task("a")});
};

TEST_CASE("a follower starts although the key of a faster job has expired", "[follows]") {
  following_mount mount{{"fast", "slow"}};
  const bool retains = GENERATE(false, true), is_paused = GENERATE(false, true);
  mount.start("fast");
  mount.decide([&](book& with) { pause_job(with, "slow", is_paused); });
  mount.start("slow", "x", 1);  // The pause keeps the run in the backlog.
  mount.end("fast");
  mount.age(3 * keep_runs, retains);
  mount.decide([](book& with) { pause_job(with, "slow", false); });
  mount.ring();
  REQUIRE(mount.active_followers().empty());
  CHECK(mount.end("slow") == 0);
  CHECK(mount.active_followers() == std::vector<std::string>{"k-x"});
}

TEST_CASE("a follower does not use the runs of a key's earlier round", "[follows]") {
  following_mount mount{{"fast", "slow"}};
  // From level 9, the key of a cancelled run cannot start another round.
  mount.tree.ensemble_level = {troupe::min_level};
  const bool was_followed = GENERATE(false, true);
  mount.start("slow");
  mount.end("slow");
  if (was_followed) {
    mount.start("fast");
    mount.end("fast");
    mount.end("after");
    mount.decide([](book& with) { delete_run(with, "fast", "k-x"); });
  } else {
    mount.age(2 * keep_runs);
  }
  mount.start("fast");
  mount.age(2 * keep_runs);
  mount.end("fast");
  CHECK(mount.active_followers().empty());
  mount.start("slow");
  mount.end("slow");
  CHECK(mount.active_followers().size() == 1);
}

TEST_CASE("the log names a follower whose faster job has forgotten the run", "[follows]") {
  following_mount mount{{"fast", "slow"}};
  mount.start("fast");
  mount.start("slow");
  mount.end("fast");
  mount.age(2 * keep_runs);
  mount.age(one_day * (mount.follower.days_kept + 2));
  REQUIRE(mount.node_names("/tasks/eu/history/fast").empty());
  CHECK(mount.end("slow") == 1);
}

TEST_CASE("a follower starts in order when its quarantine ends", "[follows]") {
  following_mount mount{{"j"}};
  const auto definition = mount.node_data("/tasks/eu/jobs/after");
  mount.put_node("/tasks/eu/jobs/after", "corrupt");
  mount.quarantine({"after"});
  std::vector<std::string> ended;
  const auto end_run = [&] {
    const auto key = std::to_string(999 - ended.size());
    ended.push_back("k-" + key);
    mount.start("j", key);
    CHECK(mount.end("j", key) == 0);
  };
  while (ended.size() < 70)
    end_run();
  const std::string list = "/tasks/eu/triggers/j/undecided/after";
  REQUIRE(mount.node_names(list).size() == ended.size());
  const auto first = *mount.node_names(list).begin();
  CHECK_THAT(first, Catch::Matches("[0-9a-f]{16}[.]k-999"));
  CHECK(mount.node_data(list + "/" + first) == "1700000000000");
  CHECK_THAT(mount.node_data(list), Catch::Matches("/tasks/eu/timers/.*/f[.]after[.]j"));
  mount.age(3 * keep_runs);
  mount.put_node("/tasks/eu/jobs/after", definition);
  mount.quarantine({"j"});
  mount.ring();
  CHECK(mount.active_followers().empty());
  mount.quarantine({});
  end_run();
  CHECK(mount.active_followers() == ended);
  CHECK_FALSE(mount.has_node("/tasks/eu/triggers/j/undecided"));
  CHECK(mount.node_names("/tasks/eu/timers").empty());
}

TEST_CASE("a follower starts later if a decision cannot search the history", "[follows]") {
  following_mount mount{{"fast", "slow"}};
  mount.start("fast");
  mount.start("slow");
  mount.end("fast");
  mount.age(2 * keep_runs);
  CHECK(mount.end("slow", "x", 10'000) == 0);
  CHECK(mount.active_followers().size() == 1);
}

TEST_CASE("a deleted follower leaves no undecided runs behind", "[follows]") {
  following_mount mount{{"j"}};
  mount.quarantine({"after"});
  mount.start("j");
  mount.end("j");
  mount.quarantine({});
  mount.decide([](book& with) { delete_job(with, "after"); });
  if (GENERATE(false, true)) mount.decide([](book& with) { delete_job(with, "j"); });
  mount.age(0);
  mount.ring();
  CHECK_FALSE(mount.has_node("/tasks/eu/triggers/j/undecided"));
  CHECK(mount.node_names("/tasks/eu/timers").empty());
}

}  // namespace
}  // namespace scheduler_tests::late_followers
