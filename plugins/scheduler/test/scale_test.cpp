/// A hundred thousand tasks that wait, and what a decision may cost then.

#include <catch2/catch.hpp>

#include <ctime>
#include <iostream>

#include "decisions/workers/batch_feed.hpp"
#include "desk.hpp"

using namespace scheduler;
using scheduler_tests::desk;
using scheduler_tests::job;
using scheduler_tests::task;

namespace {

struct scaled_desk : desk {
  explicit scaled_desk(std::size_t runs) {
    job_definition what = job("j", {});
    for (int i = 0; i < 1000; ++i) {
      what.tasks.push_back(task("t" + std::to_string(i)));
      what.tasks.back().priority = i % 3;
      what.tasks.back().limits.schedule_to_close = 86'400'000;
    }
    decide([&](book& with) { define_job(with, what); });
    for (std::size_t i = 0; i < runs; ++i) {
      decide([&](book& with) { request_run(with, {"j", {std::to_string(i)}}); });
      pass(10);
    }
    for (std::uint64_t i = 1; i <= 16; ++i)
      worker("w" + std::to_string(i), i, "slots: 8");
  }

  /// All that workers have is begun and completed, so many at a time. Returns how many that were.
  std::size_t work(std::size_t at_a_time) {
    std::vector<std::pair<task_name, std::string>> all;
    for (const auto& worker : node_names("/tasks/eu/inbox"))
      for (const auto& entry : node_names("/tasks/eu/inbox/" + worker))
        all.emplace_back(*task_of(entry), worker);
    for (std::size_t i = 0; i < all.size(); i += at_a_time) {
      const auto end = std::min(all.size(), i + at_a_time);
      decide([&](book& with) {
        for (auto j = i; j < end; ++j)
          begin(with, all[j].first, claim_of(with, all[j]));
      });
      decide([&](book& with) {
        for (auto j = i; j < end; ++j)
          complete(with, all[j].first, claim_of(with, all[j]), "done", {});
      });
    }
    return all.size();
  }

private:
  static claim claim_of(book& with, const std::pair<task_name, std::string>& one) {
    const auto* now = with.task(one.first);
    return {one.second, now->attempt, now->fence};
  }
};

TEST_CASE("100,000 tasks wait: every decision stays within the budget", "[scale]") {
  scaled_desk f{100};
  CHECK(f.tree.stats.max_accesses < 20'000);
  std::size_t done = 0;
  f.tree.stats.max_accesses = 0;
  for (int i = 0; i < 20; ++i) {
    f.pass(100);
    CHECK(f.assign(128).given_out == 128);
    done += f.work(16);
    f.tick(100);
  }
  CHECK(done == 20 * 128);
  // The heads of three priorities, and what is given out: far less than what waits.
  CHECK(f.tree.stats.max_accesses < 5'000);
}

TEST_CASE("many kinds of tasks wait: batches look at some after the others", "[scale]") {
  desk f;
  for (int kind = 0; kind < 150; ++kind) {
    auto what = job("j" + std::to_string(1000 + kind), {});
    for (int i = 0; i < 130; ++i)
      what.tasks.push_back(task("t" + std::to_string(i)));
    f.decide([&](book& with) { define_job(with, what); });
    f.decide([&](book& with) { request_run(with, {what.name, {"1"}}); });
  }
  for (std::uint64_t i = 1; i <= 64; ++i)
    f.worker("w" + std::to_string(i), i, "slots: 100");
  f.tree.stats.max_accesses = 0;
  batch_feed feed;
  for (int i = 0; i < 10; ++i) {
    const auto reply =
        f.decide([&](book& with) { return assign_batch(with, {}, feed.next_request()); });
    feed.confirm(reply);
    CHECK(reply.given_out == 64);
    if (i <= 3) CHECK((reply.classes == 150) == (i == 3));  // Four batches reach all kinds.
  }
  CHECK(f.tree.stats.max_accesses < 12'000);
}

TEST_CASE("large payloads are given out as far as a decision may write", "[scale]") {
  desk f;
  auto what = job("j", {});
  for (int i = 0; i < 10; ++i) {
    what.tasks.push_back(task("t" + std::to_string(i)));
    what.tasks.back().payload = std::string(most_payload, 'x');
  }
  f.decide([&](book& with) { define_job(with, what); });
  for (int i = 0; i < 10; ++i)
    f.decide([&](book& with) { request_run(with, {"j", {std::to_string(i)}}); });
  f.worker("w", 1, "slots: 100");
  const auto given = f.assign().given_out;
  CHECK(given >= 16);
  CHECK(given * most_payload <= troupe::decision_tree::most_bytes * 3 / 4);
}

/// For people: what the decisions cost. Not a test, because nothing is asserted about time.
TEST_CASE("transitions per second of processor time", "[.measure]") {
  scaled_desk f{20};
  for (const std::size_t at_a_time : {1, 16, 64}) {
    const auto changes = f.tree.stats.changes;
    const auto begin = std::clock();
    std::size_t done = 0;
    while (done < 5'000) {
      f.pass(10);
      f.assign(64);
      done += f.work(at_a_time);
    }
    const auto seconds = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
    std::cout << at_a_time << " at a time: " << static_cast<double>(done) * 3 / seconds
              << " transitions per second of processor time, "
              << static_cast<double>(f.tree.stats.changes - changes) / static_cast<double>(done) / 3
              << " changes of nodes each\n";
  }
}

}  // namespace
