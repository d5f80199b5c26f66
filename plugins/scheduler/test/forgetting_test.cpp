/// The leader's tables in memory forget the jobs and sessions that have gone.
#include <catch2/catch.hpp>

#include <memory>
#include <string>
#include <vector>

#include "desk.hpp"

namespace scheduler {
namespace {

TEST_CASE("a deleted job leaves no definition in memory", "[forgetting]") {
  scheduler_tests::desk desk;
  for (const char* name : {"j", "j2"}) {
    desk.decide([&](book& with) {
      define_job(with, scheduler_tests::job(name, {scheduler_tests::task("a")}));
    });
  }
  const auto cached = [&](const std::string& job) {
    const auto path = desk.common.paths.definition(job, 1);
    const auto& bytes = desk.tree.contents().nodes.at(path).data;
    return std::weak_ptr{desk.common.definitions->read(path, bytes)};
  };
  const auto deleted = cached("j"), kept = cached("j2");
  REQUIRE_FALSE(deleted.expired());
  desk.decide([](book& with) { delete_job(with, "j"); });
  REQUIRE_FALSE(desk.decide([](book& with) { return delete_some(with, "j", 500); }));
  CHECK(deleted.expired());
  CHECK_FALSE(kept.expired());
}

TEST_CASE("the counts of ended runs go a minute after a job's last run", "[forgetting]") {
  constexpr instant start = 1'700'000'000'000;
  recent_ends ends;
  ends.add("quiet", false, start);
  ends.add("busy", false, start + 50'000);
  CHECK(ends.size() == 2);
  ends.add("busy", false, start + 60'000);
  CHECK(ends.size() == 1);
  CHECK(ends.of("busy", start + 60'000) == end_counts{2, 0});
}

TEST_CASE("the logins of workers go with their sessions", "[forgetting]") {
  scheduler_tests::desk desk;
  worker_logins logins;
  const auto caller = std::make_shared<const std::vector<troupe::identity>>();
  const auto log_in = [&](std::uint64_t session) {
    desk.tree.open({session});
    desk.transact([&](troupe::decision_tree& tree) { logins.note(tree, {session}, caller); });
  };
  constexpr std::uint64_t lasting = 1, burst = 100;
  for (auto session = lasting; session <= burst; ++session)
    log_in(session);
  for (auto session = lasting + 1; session <= burst; ++session)
    desk.tree.close({session});
  for (auto session = burst + 1; session <= 2 * burst; ++session) {
    log_in(session);
    desk.tree.close({session});
  }
  CHECK(logins.find({lasting}) == caller);
  CHECK(caller.use_count() == 3);  // The test, the lasting session and the newest one.
}

}  // namespace
}  // namespace scheduler
