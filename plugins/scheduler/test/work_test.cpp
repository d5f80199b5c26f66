/// Much that comes at once, as the leader does it: in several decisions, none of which is too
/// large.

#include <catch2/catch.hpp>

#include "decisions/work.hpp"
#include "desk.hpp"

using namespace scheduler;
using scheduler_tests::desk;
using scheduler_tests::job;
using scheduler_tests::task;

namespace {

struct crowd : desk {
  /// Workers that have so many tasks each, all together a multiple of 1,000.
  crowd(std::uint64_t workers, std::size_t tasks_each) {
    auto what = job("j", {});
    for (int i = 0; i < 1'000; ++i)
      what.tasks.push_back(task("t" + std::to_string(i)));
    decide([&](book& with) { define_job(with, what); });
    const auto all = workers * tasks_each;
    for (std::size_t run = 0; run < all / 1'000; ++run)
      decide([&](book& with) { request_run(with, {"j", {std::to_string(run)}}); });
    for (std::uint64_t i = 1; i <= workers; ++i)
      worker("w" + std::to_string(i), i, "slots: " + std::to_string(tasks_each));
    for (std::size_t given = 0; given < all;) {
      const auto more = assign(256).given_out;
      REQUIRE(more > 0);
      given += more;
    }
    tree.stats.max_accesses = 0;
  }

  /// All sessions end at once. Returns how many tasks are lost then.
  std::size_t lose(std::uint64_t workers) {
    work left;
    for (std::uint64_t i = 1; i <= workers; ++i) {
      tree.close({i});
      left.gone.emplace_back("w" + std::to_string(i), "");
    }
    std::size_t lost = 0;
    for (int decisions = 0; !left.gone.empty(); ++decisions) {
      REQUIRE(decisions < 200);
      const auto done = decide([&](book& with) { return do_work(with, left); });
      lost += done.seen.lost;
      left.gone = done.gone_again;
    }
    return lost;
  }
};

TEST_CASE("many workers are gone at once, and lose all that they had", "[work]") {
  crowd f{50, 100};
  CHECK(f.lose(50) == 5'000);
  CHECK(f.tree.stats.max_accesses < 10'000);
}

TEST_CASE("a worker with as many tasks as it may have loses all of them", "[work]") {
  crowd f{1, 10'000};
  CHECK(f.lose(1) == 10'000);
}

TEST_CASE("large results that come together are heard as far as a decision may write", "[work]") {
  desk f;
  auto what = job("j", {task("t")});
  what.tasks[0].shards = 64;
  f.decide([&](book& with) { define_job(with, what); });
  f.decide([](book& with) { request_run(with, {"j", {"1"}}); });
  f.worker("w", 1, "slots: 100");
  REQUIRE(f.assign().given_out == 64);
  work left;
  for (const auto& entry : f.node_names("/tasks/eu/inbox/w")) {
    f.put_node("/tasks/eu/inbox/w/" + entry + "/report",
               "state: succeeded\nattempt: 1\nfence: 1\n\n" + std::string(most_result, 'x'));
    left.reports.emplace_back("w", entry);
  }
  while (!left.reports.empty()) {
    const auto done = f.decide([&](book& with) { return do_work(with, left); });
    const auto heard = left.reports.size() - done.reports_again.size();
    REQUIRE(heard > 0);
    CHECK(heard * most_result <= troupe::decision_tree::most_bytes * 3 / 4);
    left.reports = done.reports_again;
  }
  CHECK(f.run("j", "k-1").state == run_state::succeeded);
}

}  // namespace
