/// These tests count the cost of one run in a whole server whose worker is idle.

#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdint>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "world.hpp"

namespace scheduler_tests::lone_runs {
namespace {

using namespace simulated;

struct one_slot_worker : world {
  one_slot_worker() : world{1, 1, ", rebalance: 0s"} {
    REQUIRE(ensemble.client(1).open(30s));
    session = ensemble.client(1).session();
    ask([&](auto at) {
      return calls.enlist(at, session, "w", "jobs: *\nslots: 1\nfeatures: next-task");
    });
    job_definition job;
    job.name = "j";
    job.tasks = {sim_task("t")};
    define(job);
    settle();
  }

  void settle() { ensemble.run_for(20ms); }
  void await(std::uint64_t call) {
    REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
  }

  /// Returns the first series whose line has all these parts.
  std::int64_t metric(const std::vector<std::string>& parts) {
    std::istringstream page{scrape()};
    for (std::string line; std::getline(page, line);) {
      const auto has = [&](const std::string& part) { return line.find(part) != line.npos; };
      if (std::ranges::all_of(parts, has)) return std::stoll(line.substr(line.rfind(' ')));
    }
    throw std::runtime_error("no series " + parts.front());
  }
  std::int64_t decisions() { return metric({"recipe_decisions_total{", "/tasks", "\"done\""}); }
  std::int64_t transactions() { return metric({"storage_transactions_total{"}); }
  std::int64_t free_slots() { return metric({"scheduler_free_slots{"}); }

  std::uint64_t begin_poll() {
    const auto call = calls.poll(leader(), session, "w", 60'000);
    settle();
    return call;
  }

  /// Reports on the only task that the poll has returned.
  void report(std::uint64_t poll, report_text::what state) {
    await(poll);
    const auto inbox = calls.polled(poll);
    REQUIRE(inbox.size() == 1);
    const auto& [name, stored] = *inbox.begin();
    const auto assignment = read_assignment(stored).value();
    const auto text = write_report({state, assignment.attempt, assignment.fence, "", "", {}});
    const auto call = calls.report(leader(), session, "w", name, text);
    await(call);
    REQUIRE(calls.heard(call) == hearing::accepted);
  }

  troupe::session_id session;
};

TEST_CASE_METHOD(one_slot_worker,
                 "a lone run takes three transactions, and no decision of the loop",
                 "[simulation][polls]") {
  const bool does_poll_wait = GENERATE(true, false);
  CAPTURE(does_poll_wait);
  constexpr int runs = 50;
  const auto written = transactions(), decided = decisions();
  for (int run = 0; run < runs; ++run) {
    auto poll = does_poll_wait ? begin_poll() : 0;
    start("j", std::to_string(run));
    settle();
    if (!does_poll_wait) poll = begin_poll();
    report(poll, report_text::what::running);
    report(poll, report_text::what::succeeded);
  }
  // The poll reads once. The remainder is periodic work, because a scrape takes seconds.
  CHECK((decisions() - decided) / runs == 4);
  CHECK(transactions() - written == 3 * runs);
}

TEST_CASE_METHOD(one_slot_worker, "the metrics show the batches of starts and reports",
                 "[simulation][polls]") {
  start("j", "1");
  CHECK(free_slots() == 0);
  report(begin_poll(), report_text::what::succeeded);
  CHECK(free_slots() == 1);
}

TEST_CASE_METHOD(one_slot_worker, "starts assign again once the waiting tasks have gone",
                 "[simulation][polls]") {
  start("j", "1");
  start("j", "2");
  for (int task = 0; task < 2; ++task)
    report(begin_poll(), report_text::what::succeeded);
  const auto written = transactions();
  start("j", "3");
  const auto poll = begin_poll();
  await(poll);
  CHECK(calls.polled(poll).contains("j.k-3.t"));
  CHECK(transactions() - written == 1);
}

}  // namespace
}  // namespace scheduler_tests::lone_runs
