/// The edges of an operator's drain and of a run's new priority. The model of dispatch has the
/// rest.

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "begun.hpp"
#include "decisions/calls/overview.hpp"
#include "decisions/workers/draining.hpp"

namespace scheduler_tests::operator_calls {
namespace {

std::uint32_t drain(desk& mount, const std::string& worker, bool draining = true) {
  return mount.decide([&](book& with) { return drain_worker(with, worker, draining); });
}

TEST_CASE("a drain moves only the tasks that are known not to have started", "[drain]") {
  const bool reports_starts = GENERATE(false, true);
  begun f{{task("a"), task("b")}};
  f.worker("w", 1);
  f.assign();
  if (reports_starts) f.beat("a", {"w", 1, f.record(begun::name("a")).fence});
  CHECK(drain(f, "w") == (reports_starts ? 1U : 2U));
  f.worker("other", 2);
  f.assign();
  CHECK(f.record(begun::name("a")).attempts.back().worker == "w");
  const auto second = f.record(begun::name("b"));
  CHECK(second.attempts.back().worker == (reports_starts ? "other" : "w"));
  CHECK(second.attempt - second.forgiven == 1);
}

TEST_CASE("a drain lasts while its worker is online, and for a week after that", "[drain]") {
  const duration days = GENERATE(6, 7);
  begun f{{task("a")}};
  f.worker("w", 1);
  drain(f, "w");
  f.pass(30 * one_day);
  CHECK(f.assign().given_out == 0);
  f.tree.close({1});
  f.gone("w");
  f.pass(days * one_day);
  const auto listed = f.decide([](book& with) { return list_workers(with, "", {}); });
  CHECK(listed.workers.size() == (days < 7 ? 1U : 0U));
  for (const auto& worker : listed.workers)
    CHECK((worker.is_drained && worker.error == "it is offline"));
  f.worker("other", 2, "slots: 0");
  drain(f, "other");
  CHECK(f.has_node("/tasks/eu/inbox/w") == (days < 7));
  f.worker("w", 3);
  CHECK(f.assign().given_out == (days < 7 ? 0U : 1U));
}

TEST_CASE("a drain needs a known worker and level 9", "[drain]") {
  desk f;
  CHECK_THROWS_WITH(drain(f, "w"), Catch::Contains("there is no worker \"w\""));
  f.worker("w", 1);
  f.tree.ensemble_level = {troupe::min_level};
  CHECK_THROWS_WITH(drain(f, "w"), Catch::Contains("draining a worker"));
}

TEST_CASE("a run with a new priority keeps its age, unless it has ended", "[backlog]") {
  backlog_desk f{1};
  const auto raise = [&](const std::string& run) {
    return f.decide([&](book& with) { return set_run_priority(with, {"j", run}, 9); });
  };
  for (const auto* key : {"started", "passed", "raised"})
    f.start(key);
  f.start("urgent", "", 9);
  CHECK(raise("k-started") == 1);
  CHECK(raise("k-raised") == 0);
  CHECK(f.record({"j", "k-started", "a"}).priority == 9);
  CHECK(f.summary("raised").priority == 9);
  CHECK(f.execute(4) == backlog_desk::run_keys{"started", "raised", "urgent", "passed"});
  CHECK_THROWS_WITH(raise("k-started"), Catch::Contains("no active run"));
}

}  // namespace
}  // namespace scheduler_tests::operator_calls
