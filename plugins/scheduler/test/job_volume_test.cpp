/// Jobs with more failed, active or archived runs than one decision can read.
#include <set>
#include <utility>

#include "decisions/calls/backfill_report.hpp"
#include "decisions/runs/repair.hpp"
#include "decisions/surveys.hpp"
#include "results_desk.hpp"

namespace scheduler_results_tests {
namespace {

/// Has `room` more bytes, and counts changes as the server does.
class tree_with_room final : public scheduler_tests::forwarding_tree {
public:
  using forwarding_tree::forwarding_tree;

  bool has_room(std::string_view, std::size_t bytes) override {
    return std::cmp_less_equal(bytes, room);
  }
  created create(troupe::create_op op, troupe::session_id owner) override {
    auto result = forwarding_tree::create(std::move(op), owner);
    if (result.error == troupe::error_code::ok) room -= size_of(result.path);
    return result;
  }
  troupe::error_code remove(std::string_view path, std::int32_t version) override {
    room += size_of(path);
    return forwarding_tree::remove(path, version);
  }
  troupe::error_code set_data(std::string_view path, troupe::blob data,
                              std::int32_t version) override {
    room += size_of(path);
    const auto error = forwarding_tree::set_data(path, std::move(data), version);
    room -= size_of(path);
    return error;
  }

  std::int64_t room = 0;

private:
  std::int64_t size_of(std::string_view path) {
    const auto found = node(path);
    return found ? static_cast<std::int64_t>(stored_bytes(std::string{path}, found->data.size()))
                 : 0;
  }
};

struct volume_desk : results_desk {
  job_health health() {
    return decide([](book& with) { return survey_jobs(with, names{"j"}); }).jobs.at(0);
  }
  std::uint32_t evicted() {
    return decide([](book& with) { return evicted_failures(with, "j"); });
  }
  std::size_t active_count() {
    return decide([](book& with) { return with.trigger("j")->active_count(); });
  }
  /// A repair with `now` ignores `max_active`.
  void repair(const names& runs) {
    for (const auto& run : runs)
      decide([&](book& with) { rerun(with, "j", run, {.now = true}); });
  }
  void decide_in(troupe::decision_tree& limited, const std::function<void(book&)>& action) {
    transact([&](auto&) {
      book with{limited, common, 1};
      action(with);
      commit_decision(with);
    });
  }
};

TEST_CASE("volume: failed runs stay for their full time while there is room", "[results]") {
  constexpr int kept = 40;
  volume_desk desk;
  desk.common.counts.kept = kept;
  const auto oldest = desk.finish(100, true), newest = desk.finish(kept, true);
  desk.finish(1);
  desk.compact_after(2 * hour);
  CHECK(desk.with_results(oldest) == oldest.size());
  CHECK(desk.listed(by_name(1'000, run_state::failed)).size() == kept + 100);
  CHECK_FALSE(desk.health().is_retention_cut_short);
  SECTION("and then move to the history") {
    desk.compact_after(repair_window - 3 * hour);
    CHECK(desk.rerun_all() == kept + 100);
    desk.compact_after(2 * hour);
    CHECK(desk.with_results(newest) == 0);
    CHECK(desk.evicted() == 0);
  }
  SECTION("and those that go early are counted") {
    desk.compact_after(minute, kept + 1);
    CHECK(desk.with_results(oldest) == 0);
    CHECK(desk.with_results(newest) == newest.size());
    desk.pass(12 * hour);
    CHECK(desk.health().evicted_failures == 100);
    desk.pass(12 * hour);
    CHECK_FALSE(desk.health().is_retention_cut_short);
    CHECK(desk.evicted() == 100);
    desk.pass(repair_window - one_day);
    CHECK(desk.evicted() == 0);
  }
}

TEST_CASE("volume: compaction skips the runs that it has retained", "[results]") {
  volume_desk desk;
  const auto failed = desk.finish(10'000, true);
  desk.finish(1);
  desk.compact_after(2 * hour);
  CHECK(desk.compact_after(2 * minute) > 10);  // The second full walk changes nothing.
  desk.common.retention->of("j").next_full_walk = desk.tree.now().ms + 30 * one_day;
  CHECK(desk.compact_after(minute) <= 3);

  desk.repair({failed[5'000]});
  desk.compact_after(minute);
  desk.end(failed[5'000]);
  desk.finish(1);
  desk.compact_after(hour - minute);
  CHECK(desk.has_results(failed[5'000]));
  CHECK(desk.compact_after(2 * minute) <= 5);
  CHECK(desk.with_results(failed) == failed.size() - 1);

  SECTION("until their time is over") {
    desk.compact_after(repair_window);
    CHECK(desk.with_results(failed) == 0);
  }
  SECTION("and so does the search for other runs to evict") {
    const auto successes = desk.finish(most_runs_kept + 50);
    desk.compact_after(minute);
    tree_with_room full{desk.tree};
    desk.decide_in(full, [](book& with) { enforce_budget(with, "j"); });
    desk.decide_in(full, [](book& with) { enforce_budget(with, "j"); });
    CHECK_FALSE(desk.has_results(successes.front()));
  }
}

TEST_CASE("volume: a rollback does not hide runs from compaction", "[results]") {
  volume_desk desk;
  const auto failed = desk.finish(8'100, true);
  desk.finish(1);
  desk.compact_after(minute);
  desk.common.retention->of("j").next_full_walk = desk.tree.now().ms + 30 * one_day;
  const auto before = desk.tree.contents();
  desk.compact_after(2 * hour);
  desk.tree.restore(before);
  desk.compact_after(minute);
  CHECK(desk.run("j", failed[4'000]).retained_end != 0);
}

TEST_CASE("volume: no count limits a job's active runs", "[results]") {
  volume_desk desk;
  const auto failed = desk.finish(full_walk_runs + 100, true);
  desk.tree.stats.max_accesses = 0;
  desk.repair(failed);
  CHECK(desk.tree.stats.max_accesses < 1'000);
  CHECK(desk.active_count() == failed.size());
  CHECK(desk.listed(by_name(1'000, run_state::active)).size() == failed.size());
  CHECK(desk.listed(by_time(1'000, run_state::active)).size() == failed.size());
  desk.define("j", [](auto& job) { job.overlap.policy = overlap_policy::replace; });
  const auto offer_event = [&](const std::string& key) {
    desk.put_node("/tasks/eu/events/j/" + key, "");
    for (int i = 0; i < 20 && !desk.has_results("k-" + key); ++i)
      desk.decide([](book& with) { fire(with, "j"); });
    return desk.has_results("k-" + key);
  };
  // `replace` spares the repaired runs, and the events' runs sort after them.
  REQUIRE(offer_event("x"));
  REQUIRE(offer_event("y"));
  CHECK(desk.run("j", "k-x").state == run_state::cancelled);
  CHECK(desk.tree.stats.max_accesses < 8'000);
}

TEST_CASE("volume: lists page through any number of the history's folders", "[results]") {
  volume_desk desk;
  desk.define("j", [](auto& job) { job.schedule = "0 0 1 1 *"; });
  const auto sample = desk.finish(2).front();
  desk.compact_after(2 * hour);
  const auto first = desk.decide([&](book& with) { return *find_archived(with, "j", sample); });
  const std::string text{first.node.data.view()};
  const auto today = day_of(desk.tree.now().ms);
  std::set<std::string> folders{today};
  for (int day = 1; day <= 3; ++day) {
    const auto name = day_of(desk.tree.now().ms - day * one_day);
    folders.insert(name);
    for (int i = 1; i < 7'000; ++i)
      folders.insert(name + "-" + std::to_string(10'000 + i).substr(1));
  }
  for (const auto& folder : folders)
    desk.put_node("/tasks/eu/history/j/" + folder + "/" + sample, text);
  names found;
  for (std::string end = "~"; found.size() < folders.size(); end = found.back()) {
    std::size_t accesses = 0;
    const auto page = desk.decide(
        [&](book& with) { return archive_folders_before(with, "j", end, 999, accesses); });
    REQUIRE_FALSE(page.empty());
    found.insert(found.end(), page.begin(), page.end());
  }
  CHECK(found == names{folders.rbegin(), folders.rend()});
  CHECK(desk.listed(by_name(1'000)).size() == folders.size() + 1);
  CHECK(desk.listed(by_time(1'000)).size() == folders.size() + 1);
  CHECK(desk.newest(10).size() == 10);
  CHECK(desk.decide([](book& with) {
    return report_backfill(with, "j", with.now() - 400 * one_day, with.now()).more;
  }));
}

TEST_CASE("volume: eviction keeps up with a job whose whole surplus is recent", "[results]") {
  volume_desk desk;
  desk.define("j", [](auto& job) { job.overlap.most_active = max_active_limit; });
  const auto old_folder = "/tasks/eu/history/j/" + day_of(desk.tree.now().ms - one_day);
  for (int i = 0; i < 900; ++i)
    desk.put_node(old_folder + "/k-" + std::to_string(i),
                  "run k SUCCEEDED\n" + std::string(4'000, 'x'));
  for (int i = 0; i < 100; ++i) {
    const auto job = "quiet-" + std::to_string(i);
    desk.define(job);
    desk.decide([&](book& with) {
      mark_success(with, {job, request_run(with, {job, {"1"}}).run, "a"}, {});
    });
  }
  const auto recent = desk.finish(most_runs_kept + 2'000);
  desk.compact_after(0);
  tree_with_room full{desk.tree};
  SECTION("for its starts") {
    for (int i = 0; i < 1'000; ++i) {
      desk.decide_in(full, [&](book& with) { request_run(with, {"j", {std::to_string(i)}}); });
      REQUIRE(full.room >= 0);
    }
    CHECK(desk.with_results(recent) == recent.size());
  }
  SECTION("for other clients") {
    full.room = -(std::int64_t{100} << 20U);
    const auto evict = [&] {
      for (bool has_more = true; has_more;)
        desk.decide_in(full, [&](book& with) { has_more = enforce_budget(with, "j"); });
    };
    evict();
    CHECK(desk.node_names(old_folder).size() == 900);
    desk.pass(result_grace);
    desk.finish(most_runs_kept + 100);
    evict();
    CHECK_FALSE(desk.has_node(old_folder));
  }
}

}  // namespace
}  // namespace scheduler_results_tests
