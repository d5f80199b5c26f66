// The plans of `troupe undo`, applied by a real leader.
#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/base/prng.hpp>

#include "runtime/server/offline/undo/batches.hpp"
#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test::plans {
namespace {

namespace undo = offline::undo;
using reason = undo::skipped_path::reason;
using skip_list = std::vector<std::pair<std::string, reason>>;

tree_options with_ttls() {
  tree_options options;
  options.extended_types = true;
  return options;
}

/// Bob makes the mistakes, and Alice undoes them.
struct undo_world : fixture {
  undo_world() : fixture(with_ttls()) {}

  void set_point(const std::string& top, undo::scope reverts = undo::scope::everything) {
    changes.emplace(top, std::vector<std::string>{"/app/mount", "/zookeeper"}, reverts);
  }

  /// Returns whether the write changed anything.
  bool run(write_op op, session_id session = bob) {
    const auto outcome = prepare(std::move(op), session);
    const auto* const decided = std::get_if<txn>(&outcome);
    if (decided != nullptr && changes) changes->add(tree_.committed(), *decided);
    deliver(outcome);
    effects_ = tree_.take_effects();
    return decided != nullptr;
  }
  void run_all(const std::vector<write_op>& ops) {
    for (const auto& op : ops)
      REQUIRE(run(op));
  }

  /// Applies at most `max_batches` of a new plan. Returns the number of the plan's steps.
  std::size_t revert(const undo::batch_limits& limits = {}, std::size_t max_batches = 1000) {
    const auto history = *changes;
    const auto plan = undo::make_plan(history, tree_.committed(), now_);
    skipped.clear();
    for (const auto& entry : plan.skipped)
      skipped.emplace_back(entry.path, entry.why);
    revert_op batch{history.top(), tree_.committed().applied(), {}, {}, root_requirement::none};
    REQUIRE(error(batch) == error_code::ok);
    batch_sizes.clear();
    for (std::span remaining{plan.steps}; !remaining.empty() && batch_sizes.size() < max_batches;) {
      batch.steps = undo::take_batch(remaining, limits);
      batch_sizes.push_back(batch.steps.size());
      REQUIRE(run(batch, alice));
    }
    return plan.steps.size();
  }

  /// The data, the ACL, the kind and the TTL, as text. Empty if there is no znode.
  [[nodiscard]] std::string contents(const std::string& path) {
    const auto& state = tree_.committed();
    const auto* const node = state.find(path);
    if (node == nullptr) return {};
    const auto data = state.data_of(*node);
    return (data.is_null() ? "null" : std::string{data.view()}) + " " +
           std::to_string(state.acl_of(*node).list->front().permissions) + " " +
           std::to_string(static_cast<int>(node->kind())) + " " + std::to_string(node->ttl_ms());
  }

  std::optional<undo::subtree_history> changes;
  skip_list skipped;
  std::vector<std::size_t> batch_sizes;
};

/// "a.b" sorts between "a" and "a/b" by bytes.
std::vector<std::string> possible_paths() {
  std::vector<std::string> paths{"/app", "/app/top"};
  for (std::size_t parent = 1; parent < 5; ++parent) {
    for (const auto* const name : {"/a", "/a.b", "/b"})
      paths.push_back(paths[parent] + name);
  }
  return paths;
}

write_op random_write(prng& random, const std::string& path, bool deletes_much) {
  const auto data = random.below(4) == 0 ? blob{} : blob{std::string(random.below(3), 'x')};
  auto list = open_acl;
  if (random.below(2) == 0) list.front().permissions &= ~permission_read;
  switch (random.below(deletes_much ? 12 : 6)) {
  case 0:
    return set_data_op{path, data};
  case 1:
    return set_acl_op{path, list};
  case 2:
    return with_ttl(path, 1'000'000);
  case 3:
  case 4:
    return create_op{path, data, list};
  case 6:
    return script_op{{{delete_tree_op{path, 100}}}};
  default:
    return delete_op{path};
  }
}

}  // namespace

TEST_CASE("undo: random mistakes are reverted, however often undo is interrupted", "[undo]") {
  const auto paths = possible_paths();
  std::size_t recreated = 0;
  for (unsigned seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    undo_world world;
    const auto write_randomly = [&](bool deletes_much) {
      const auto& path = paths[random.below(paths.size())];
      world.run(random_write(random, path, deletes_much));
    };
    for (const auto& path : paths)
      world.run(create(path, "first"));
    for (int i = 0; i < 30; ++i)
      write_randomly(false);
    world.set_point("/app/top");
    std::map<std::string, std::string> wanted;
    for (const auto& path : paths)
      wanted[path] = world.contents(path);
    std::map<std::string, std::pair<std::int32_t, std::int32_t>> highest;
    for (int i = 0; i < 40; ++i) {
      for (const auto& path : paths) {
        const auto* const node = world.tree_.committed().find(path);
        if (node == nullptr) continue;
        auto& [version, counter] = highest[path];
        version = std::max(version, node->version);
        counter = std::max(counter, world.tree_.committed().nodes().children_created(*node));
      }
      write_randomly(true);
    }
    const auto before_undo = world.tree_.committed().applied();
    const undo::batch_limits limits{1 + random.below(4)};
    for (std::size_t left = 100; left > 0;) {
      const auto steps = world.revert(limits, 1 + random.below(3));
      REQUIRE(steps < left);
      left = steps;
    }

    // A znode whose children stay cannot change its kind.
    for (const auto& [path, why] : world.skipped) {
      REQUIRE(why == reason::other_kind);
      wanted.erase(path);
    }
    wanted.erase("/app");
    for (const auto& [path, contents] : wanted) {
      CAPTURE(path);
      REQUIRE(world.contents(path) == contents);
      const auto* const node = world.tree_.committed().find(path);
      if (node == nullptr) continue;
      if (node->mzxid > before_undo) REQUIRE(node->version > highest[path].first);
      if (node->czxid <= before_undo) continue;
      ++recreated;
      REQUIRE(world.tree_.committed().nodes().children_created(*node) >= highest[path].second);
    }
  }
  CHECK(recreated > 200);
}

TEST_CASE("undo: missing ancestors come back, and nothing else outside the subtree", "[undo]") {
  undo_world world;
  world.run_all({create("/app", "parent"), create("/app/top"), create("/app/top2"), create("/x")});
  world.set_point("/app/top");
  world.run_all({delete_op{"/app/top"}, delete_op{"/app/top2"}, delete_op{"/app"}, set("/x", "1")});
  const bool has_new_parent = GENERATE(false, true);
  if (has_new_parent) world.run_all({create("/app", "new")});
  world.revert();
  CHECK(world.exists("/app/top"));
  CHECK(world.data_of("/app") == (has_new_parent ? "new" : "parent"));
  CHECK_FALSE(world.exists("/app/top2"));
  CHECK(world.data_of("/x") == "1");
  CHECK(world.one(sequential("/app/n-")).path == "/app/n-0000000003");
}

TEST_CASE("undo: what cannot be restored is skipped and reported", "[undo]") {
  undo_world world;
  world.run_all({create("/app"), create("/app/mount"), ephemeral("/app/gone"), create("/app/taken"),
                 create("/app/taken/child"), create("/app/locks", "", node_kind::container),
                 ephemeral("/app/locks/holder"), with_ttl("/app/ttl", 5), create("/app/restored")});
  world.set_point("/app");
  world.run_all({create("/app/mount/x"), delete_op{"/app/gone"}, delete_op{"/app/taken/child"},
                 delete_op{"/app/taken"}, ephemeral("/app/taken"), create("/app/new"),
                 ephemeral("/app/new/member"), delete_op{"/app/locks/holder"},
                 delete_op{"/app/locks"}, delete_op{"/app/ttl"}, delete_op{"/app/restored"}});
  CHECK(world.revert() == 1);
  CHECK(world.exists("/app/restored"));
  CHECK(world.skipped == skip_list{{"/app/gone", reason::ephemeral},
                                   {"/app/locks", reason::empty_container},
                                   {"/app/locks/holder", reason::ephemeral},
                                   {"/app/mount", reason::excluded},
                                   {"/app/new", reason::keeps_children},
                                   {"/app/new/member", reason::ephemeral},
                                   {"/app/taken", reason::ephemeral},
                                   {"/app/taken/child", reason::below_ephemeral},
                                   {"/app/ttl", reason::expired}});
}

TEST_CASE("undo: a clock step neither ends nor prolongs a TTL", "[undo]") {
  const milliseconds step{GENERATE(3'600'000, -3'600'000)};
  undo_world world;
  world.tree_.preparing().level().observe({min_level});
  world.run_all({create("/app"), with_ttl("/app/long", 60'000), with_ttl("/app/short", 500)});
  world.set_point("/app");
  world.run_all({delete_op{"/app/long"}, delete_op{"/app/short"}});
  world.now_ += step + milliseconds{1000};
  world.deliver(world.tree_.preparing().record_time(world.now_, step).value());
  world.revert();
  CHECK(world.exists("/app/long"));
  CHECK(world.skipped == skip_list{{"/app/short", reason::expired}});
}

TEST_CASE("undo: batches keep their limits, and a parent stays with its first child", "[undo]") {
  undo_world world;
  world.run_all({create("/app"), create("/app/a"), create("/app/b", "", node_kind::container),
                 create("/app/b/c"), create("/app/large", std::string(9000, 'x')), create("/app/y"),
                 create("/app/z")});
  world.set_point("/app");
  world.run_all({script_op{{{delete_tree_op{"/app", 100}}}}});
  world.revert({3, 4000});
  CHECK(world.batch_sizes == std::vector<std::size_t>{2, 2, 1, 2});
  CHECK(world.data_of("/app/large").size() == 9000);
}

TEST_CASE("undo: only missing znodes come back, as they were when they were deleted", "[undo]") {
  undo_world world;
  world.run_all({create("/app", "old"), create("/app/kept", "old"), create("/app/lost", "old"),
                 create("/app/lost/child"), create("/app/again", "old")});
  world.set_point("/app", undo::scope::missing);
  world.run_all({set("/app/kept", "new"), set("/app/lost", "new"), create("/app/added"),
                 create("/app/brief"), delete_op{"/app/brief"}, delete_op{"/app/lost/child"},
                 delete_op{"/app/lost"}, delete_op{"/app/again"}, create("/app/again", "new")});
  const skip_list expected{{"/app/again", reason::recreated}, {"/app/brief", reason::newer}};
  CHECK(world.revert() == 2);
  CHECK(world.skipped == expected);
  for (const auto* const path : {"/app/kept", "/app/lost", "/app/again"})
    CHECK(world.data_of(path) == "new");
  CHECK(world.exists("/app/lost/child"));
  CHECK(world.exists("/app/added"));
  CHECK(world.revert() == 0);
  CHECK(world.skipped == expected);
}

}  // namespace troupe::tree::test::plans
