#include <catch2/catch.hpp>

#include "actors/broadcast/recipe_handover.hpp"

namespace troupe::broadcast {
namespace {

/// The leader has /a. Member 2 also has /b.
struct handover_world {
  handover_world() {
    board->set_own({{"/a", "recipe.a"}});
    other.mounts["/a"] = {"recipe.a", true};
    other.mounts["/b"] = {"recipe.b", true};
    other.is_current = true;
    learner.server = server_id{2};
    learner.votes = learner.synced = learner.responsive = learner.may_lead = true;
  }

  bool hands_over_at(int second) {
    board->set_others({{learner.server, other}});
    ensemble.learners = {learner};
    return rule.take_due(ensemble, monotonic_time{std::chrono::seconds{second}}).has_value();
  }

  std::shared_ptr<sdk::mount_board> board = std::make_shared<sdk::mount_board>();
  recipe_handover rule{board};
  sdk::member_mounts other;
  zab::learner_overview learner;
  zab::overview ensemble;
};

}  // namespace

TEST_CASE("recipe handover: attempts back off, until one has lasted") {
  handover_world it;
  std::vector<int> attempts;
  for (int second = 0; second < 1200; ++second)
    if (it.hands_over_at(second)) attempts.push_back(second);
  CHECK(attempts == std::vector{0, 2, 6, 14, 30, 62, 126, 254, 510, 810, 1110});
  CHECK(it.hands_over_at(5000));
  CHECK(it.hands_over_at(5002));
}

TEST_CASE("recipe handover: the leader stays") {
  handover_world it;
  SECTION("with equal recipes") { it.other.mounts.erase("/b"); }
  SECTION("if it would lose a recipe") { it.other.mounts.erase("/a"); }
  SECTION("if the heir's plugin is older") { it.board->set_versions("/a", 2, 1); }
  SECTION("if the recipe has not started") { it.other.mounts["/b"].ready = false; }
  SECTION("with an old report") { it.other.is_current = false; }
  SECTION("beside an observer") { it.learner.votes = false; }
  SECTION("beside a voter that catches up") { it.learner.synced = false; }
  SECTION("beside a voter that lags") { it.learner.responsive = false; }
  SECTION("beside a voter that has withdrawn") { it.learner.may_lead = false; }
  SECTION("under election.fixed") { it.ensemble.pinned_leader = server_id{1}; }
  CHECK_FALSE(it.hands_over_at(0));
}

TEST_CASE("recipe handover: a plugin below the stored data version counts as missing") {
  handover_world it;
  it.other.mounts.erase("/b");
  it.board->set_versions("/a", 1, 2);
  CHECK_FALSE(it.hands_over_at(0));
  it.other.mounts["/a"].supported = 2;
  CHECK(it.hands_over_at(0));
}

TEST_CASE("recipe handover: a member declines for a while after it has withdrawn") {
  recipe_handover rule{nullptr};
  const auto declines_at = [&](nanoseconds time) {
    zab::message answer{1, zab::pong{}};
    rule.stamp(answer, monotonic_time{time});
    return std::get<zab::pong>(answer.body).declines_lead;
  };
  CHECK_FALSE(declines_at({}));
  rule.withdrew({});
  CHECK(declines_at(recipe_handover::decline_time / 2));
  CHECK_FALSE(declines_at(recipe_handover::decline_time));
}

}  // namespace troupe::broadcast
