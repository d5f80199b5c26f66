/// A backlog's index, its costs, and its behaviour at limits and with corrupt znodes.

#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>

#include <troupe/base/prng.hpp>

#include "backlog_desk.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/work.hpp"
#include "fuzz/targets.hpp"
#include "model/tree_with_quotas.hpp"

namespace scheduler_tests::backlog_limits {
namespace {

using Catch::Contains;

std::string random_bytes(troupe::prng& random, std::uint64_t max_size) {
  constexpr std::string_view alphabet{"\0\1a\xff", 4};
  std::string bytes(random.below(max_size + 1), ' ');
  for (auto& byte : bytes)
    byte = alphabet[random.below(alphabet.size())];
  return bytes;
}

TEST_CASE("a packed index behaves like a sorted map", "[backlog]") {
  troupe::prng random{GENERATE(1U, 2U, 3U)};
  desk f;
  f.put_node("/index", "");
  std::map<std::string, std::string> model;
  const auto step = [&](packed_index& index, bool grows) {
    const auto key = random_bytes(random, 6);
    const auto next = model.lower_bound(key);
    if (random.below(4) < (grows ? 3U : 1U)) {
      index.set(key, model[key] = random_bytes(random, 255));
    } else if (next != model.end()) {
      REQUIRE(index.find(next->first) == next->second);
      index.erase(next->first);
      model.erase(next);
    }
    const auto prefix = key.substr(0, random.below(3));
    std::vector<packed_index::entry> expected;
    for (auto at = model.lower_bound(key);
         at != model.end() && at->first.starts_with(prefix) && expected.size() < 20; ++at)
      expected.emplace_back(*at);
    REQUIRE(index.scan(prefix, 20, key.substr(prefix.size())) == expected);
    REQUIRE(index.find(key).has_value() == model.contains(key));
  };
  for (int round = 0; round < 200; ++round) {
    f.decide([&](book& with) {
      for (auto steps = random.below(20); steps > 0; --steps)
        step(with.index("/index"), round < 80);
    });
    if (round == 80) CHECK(f.node_names("/index").size() > 10);
  }
}

TEST_CASE("a chunk or a history record is refused, or survives being written again", "[backlog]") {
  const auto path = std::filesystem::path{__FILE__}.parent_path() / "frozen/history-1.bin";
  std::ifstream file{path, std::ios::binary};
  const std::string history{std::istreambuf_iterator<char>{file}, {}};
  REQUIRE_FALSE(history.empty());
  troupe::prng random{1};
  for (int i = 0; i < 5'000; ++i) {
    fuzz_stored_records(random_bytes(random, 12));
    auto changed = history;
    changed.at(random.below(changed.size())) = static_cast<char>(random.below(256));
    fuzz_stored_records(changed);
  }
}

TEST_CASE("the keys of the index keep their stored form", "[backlog]") {
  backlog_desk f{1};
  f.tree.ensemble_level = {troupe::min_level};  // Level 9 adds the keys of `backlog-chunk-3`.
  f.start("first");
  f.start("line", "acme", 3);
  f.start_later("delay", 1'000);
  f.start_later("date", 0, f.tree.now().ms + 1'000);
  f.start_later("held", 1'000);
  f.decide([](book& with) {
    move_in_backlog(with, "j", *find_in_backlog(with, "j", "k-held"), backlog_state::held, 1);
  });
  std::ifstream sample{std::filesystem::path{__FILE__}.parent_path() / "frozen/backlog-index-1.bin",
                       std::ios::binary};
  const std::string expected{std::istreambuf_iterator<char>{sample}, {}};
  CHECK(f.node_data("/tasks/eu/.sdk/data/backlog/j/index/z") == expected);
}

TEST_CASE("no operation grows with the backlog or its tenants", "[backlog]") {
  backlog_desk f{1};
  const int tenants = GENERATE(1, 2'000);
  for (int next = 0; next < 4'000;) {
    f.decide([&](book& with) {
      for (const int end = next + 50; next < end; ++next)
        request_run(with, {"j",
                           {.key = std::to_string(next),
                            .priority = next % 2,
                            .tenant = std::to_string(next % tenants)}});
    });
  }
  std::set<std::string> listed;
  run_query query;
  query.job = "j";
  query.limit = 1'000;
  query.backlog = true;
  do {
    const auto page = f.decide([&](book& with) { return list_runs(with, query); });
    for (const auto& run : page.runs)
      REQUIRE(listed.insert(run.run).second);
    query.after = page.next;
  } while (!query.after.empty());
  CHECK(listed.size() == 3'999);

  const auto whole = std::exchange(f.budget, {250, 32 << 10});
  f.start("new", "7");
  f.decide([](book& with) { cancel_all(with, "j", "k-2000"); });
  query.limit = 100;
  CHECK(f.decide([&](book& with) { return list_runs(with, query); }).runs.size() == 100);
  CHECK(f.status().size() == 3'999);
  CHECK(f.execute(3).size() == 3);
  f.budget = whole;
  query.after = "j/r/k-1";
  CHECK_THROWS_WITH(f.decide([&](book& with) { list_runs(with, query); }), Contains("`after`"));

  f.decide([](book& with) { delete_job(with, "j"); });
  while (f.decide([](book& with) { return delete_some(with, "j", 500); }))
    CHECK_THROWS_WITH(f.start("3999"), Contains("being deleted"));
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog").empty());
}

TEST_CASE("the most reports of one call fit a decision beside a backlog", "[backlog]") {
  backlog_desk f{max_active_limit};
  f.start_many("r", 700);
  f.worker("w", 1, "slots: 256");
  while (f.assign().given_out > 0) {
  }
  std::vector<std::pair<task_name, claim>> held;
  for (const auto& entry : f.node_names("/tasks/eu/inbox/w"))
    held.emplace_back(*task_of(entry), f.claim_of(*task_of(entry)));
  REQUIRE(held.size() == 256);
  f.budget.accesses = 15'000;
  CHECK(f.decide([&](book& with) {
    for (const auto& [name, by] : held)
      complete(with, name, by, "", {});
    CHECK_FALSE(assign_in_call(with, {}).has_value());  // The batch would make the turn too long.
    return assign_batch(with, {}).given_out;
  }) == 64);
}

TEST_CASE("large parameters and a common start time stay within a decision's bytes", "[backlog]") {
  backlog_desk f{100, 0};
  for (int key = 0; key < 100; ++key) {
    f.start({"j", {std::to_string(key), std::string(64 << 10, 'p')}, false, 1'000});
  }
  f.pass(2'000);
  f.ring();
  CHECK(f.trigger().active_count() == 100);
}

TEST_CASE("a backlog drains without room, beside an event that cannot start", "[backlog]") {
  backlog_desk f{100, 0};
  f.start_many("r", 10, {"j", {}, false, 1'000});
  f.put_node("/tasks/eu/events/j/event", "");
  f.pass(2'000);
  const bool is_quota = GENERATE(true, false);
  const auto without_room = [&](auto decision) {
    f.transact([&](troupe::testing::memory_tree& tree) {
      scheduler_model::tree_with_quotas full{tree, is_quota ? "j" : "", SIZE_MAX};
      book with{full, f.common, 1};
      decision(with);
      commit_decision(with);
    });
  };
  f.worker("w", 1, "slots: 100");
  std::size_t ended = 0;
  for (int round = 0; round < 3; ++round) {
    f.pass(100);
    without_room([](book& with) { tick(with, 64); });
    CHECK(f.trigger().active_count() == std::min(max_runs_without_room, 10 - ended));
    without_room([](book& with) { assign_batch(with, {}); });
    for (const auto& entry : f.node_names("/tasks/eu/inbox/w")) {
      const auto name = *task_of(entry);
      without_room([&, by = f.claim_of(name)](book& with) { complete(with, name, by, "", {}); });
      ++ended;
    }
  }
  CHECK(ended == 10);
}

/// Has the limit `tree.max_bytes`, and counts every znode as the server does.
class limited_tree final : public forwarding_tree {
public:
  limited_tree(troupe::testing::memory_tree& tree, std::size_t max_bytes)
      : forwarding_tree(tree), tree_(tree), max_bytes_(max_bytes) {}

  [[nodiscard]] std::size_t used_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [path, znode] : tree_.contents().nodes)
      bytes += stored_bytes(path, znode.data.size());
    return bytes;
  }
  bool has_room(std::string_view /*path*/, std::size_t bytes) override {
    return used_bytes() + bytes <= max_bytes_;
  }

private:
  const troupe::testing::memory_tree& tree_;
  std::size_t max_bytes_;
};

TEST_CASE("full backlogs leave a fifth of the tree free once their runs have ended", "[backlog]") {
  constexpr std::size_t max_bytes = 256 << 10;
  backlog_desk f{1};
  f.definition.name = "other";
  f.define();
  const auto jobs = GENERATE(backlog_desk::run_keys{"j"}, backlog_desk::run_keys{"j", "other"});
  limited_tree limited{f.tree, max_bytes};
  const auto empty_bytes = limited.used_bytes();
  std::size_t accepted = 0;
  for (const auto& name : jobs) {
    const auto fill = [&] {
      for (; accepted < 2'000; ++accepted) {
        f.pass(1);
        f.transact([&](troupe::testing::memory_tree& /*tree*/) {
          book with{limited, f.common, 1};
          request_run(with, {name, {std::to_string(accepted)}});
          commit_decision(with);
        });
      }
    };
    CHECK_THROWS_WITH(fill(), Contains("all that its room allows"));
  }
  CHECK(accepted > 120);
  f.ring();
  REQUIRE(f.execute(accepted).size() == accepted);
  // The runs are too recent for an eviction. The margin is for the estimates of their size.
  CHECK(limited.used_bytes() - empty_bytes < (max_bytes - empty_bytes) * 9 / 10);
}

TEST_CASE("a corrupt backlog quarantines its job, which can be deleted", "[backlog]") {
  backlog_desk f{1};
  f.start_many("r", 3);
  const auto name = f.take();
  f.put_node("/tasks/eu/.sdk/data/backlog/j/" + GENERATE(as<std::string>{}, "runs/k-r1", "index/z"),
             "corrupt");
  std::optional<std::string> scope;
  try {
    f.finish(name);
    f.take();
  } catch (const troupe::decision_refused& error) {
    scope = scope_of(f.common.paths, error.about().path);
  }
  REQUIRE(scope == "/tasks/eu/jobs/j");
  f.common.aside = set_aside{{*scope}};
  f.decide([](book& with) { delete_job(with, "j"); });
  CHECK_FALSE(f.decide([](book& with) { return delete_some(with, "j", 500); }));
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog").empty());
}

}  // namespace
}  // namespace scheduler_tests::backlog_limits
