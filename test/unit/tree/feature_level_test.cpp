// How the leading tree decides, records and enforces the feature level.
#include <catch2/catch.hpp>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/tree/codec/level_code.hpp"
#include "test/unit/tree/decisions.hpp"
#include "test/unit/tree/reloading.hpp"

namespace troupe::tree::test {
namespace {

/// Lets the leader see `offer`, and returns the level that every member then has.
feature_level level_after_offer(fixture& server, const level_status& offer) {
  auto& leader = server.tree_.preparing();
  leader.level().observe(offer);
  if (auto decided = leader.record_level(server.now_)) server.deliver(*std::move(decided));
  CHECK_FALSE(leader.record_level(server.now_));
  return server.tree_.committed().level().current();
}

/// Makes `server` a new leader whose history has recorded `levels`, as an earlier release's has.
void lead_with_history(fixture& server, const std::vector<feature_level>& levels) {
  auto& record = server.tree_.committed().level();
  record = {};
  for (const auto level : levels)
    record.set(level);
  server.tree_.lead(2, {});
}

/// The guard of a mount, which notes the level that it sees.
class level_guard final : public mount_guard {
public:
  std::optional<std::string> objection(tree_view& view, const write& /*what*/) const override {
    seen = view.levels().level;
    return std::nullopt;
  }
  [[nodiscard]] std::string_view name() const noexcept override { return "level guard"; }

  mutable feature_level seen = feature_level::none;
};

constexpr auto next_level = feature_level::v0_9;
constexpr level_status all_upgraded{next_level};
constexpr level_status third_is_absent{.level = next_level, .absent = server_id{3}};
constexpr level_status second_holds{min_level, level_limit::max_level, {2}};
/// A member of release 0.8.0 can still be held lower.
constexpr level_status second_holds_lower{feature_level::v0_7, level_limit::max_level, {2}};

}  // namespace

TEST_CASE("feature level: it rises only when every member offers more", "[level]") {
  fixture server;
  auto& leader = server.tree_.preparing();
  CHECK(level_after_offer(server, third_is_absent) == min_level);
  CHECK(level_after_offer(server, second_holds) == min_level);
  CHECK(level_after_offer(server, {min_level, level_limit::older_release, {2}}) == min_level);
  CHECK(leader.required_level() == min_level);

  leader.level().observe(all_upgraded);
  const auto raising = server.prepare(create("/a"));
  CHECK(leader.required_level() == next_level);
  CHECK(std::get<txn>(server.prepare(create("/b"))).level == feature_level::none);
  server.deliver(raising);
  CHECK(server.tree_.committed().level().current() == next_level);
}

TEST_CASE("feature level: a rise that was never committed is forgotten", "[level]") {
  fixture server;
  server.tree_.preparing().level().observe(all_upgraded);
  server.prepare(create("/lost"));
  server.tree_.lead(2, {});
  CHECK(level_after_offer(server, second_holds) == min_level);
  CHECK(server.tree_.preparing().required_level() == min_level);
}

TEST_CASE("feature level: it never falls, also after a snapshot", "[level]") {
  const auto offer = GENERATE(level_status{}, third_is_absent, second_holds, second_holds_lower);
  fixture server, restarted;
  REQUIRE(level_after_offer(server, all_upgraded) == next_level);
  CHECK(level_after_offer(server, offer) == next_level);
  reload(server, restarted);
  CHECK(level_after_offer(restarted, offer) == next_level);
  CHECK(restarted.tree_.preparing().required_level() == next_level);
}

TEST_CASE("feature level: a new history begins at the lowest level", "[level]") {
  const auto offer = GENERATE(level_status{}, third_is_absent, second_holds_lower);
  tree fresh{tree_options{}};
  fresh.lead(1, "a secret of the deployment");
  auto& leader = fresh.preparing();
  leader.level().observe(offer);
  CHECK_FALSE(leader.record_level({}));
  const auto first =
      leader.prepare({{{1}, 1, lane, 1}, alice, {}, 0, create_session_op{milliseconds{4000}}}, {});
  CHECK(std::get<txn>(first).level == min_level);
  CHECK(leader.required_level() == min_level);
}

TEST_CASE("feature level: the first transaction on earlier data records the lowest level",
          "[level]") {
  using enum feature_level;
  const std::vector<std::vector<feature_level>> histories{{}, {v0_3}, {v0_5}, {v0_8, v0_2}};
  const auto history = GENERATE(range(std::size_t{0}, std::size_t{4}));
  const auto offer = GENERATE(level_status{}, third_is_absent, second_holds_lower);
  fixture server;
  lead_with_history(server, histories.at(history));
  auto& leader = server.tree_.preparing();
  leader.level().observe(offer);

  auto seen = none;
  make(server, [&seen](decision_tree& view) {
    seen = view.levels().level;
    return text("");
  });
  CHECK(seen == min_level);
  REQUIRE(server.tree_.committed().level().current() < min_level);

  SECTION("a client's write") {
    const auto guard = std::make_shared<level_guard>();
    leader.guards().set("/guarded", guard);
    const auto first = server.prepare(create("/guarded"), alice, who({{"user", "ann"}}));
    CHECK(guard->seen == min_level);
    CHECK(std::get<txn>(first).level == min_level);
    CHECK(std::get<txn>(first).user == "user:ann");
    CHECK(leader.required_level() == min_level);
    server.deliver(first);
  }
  SECTION("no client writes") { CHECK(level_after_offer(server, offer) == min_level); }
  CHECK(server.tree_.committed().level().current() == min_level);
  CHECK(server.tree_.committed().level().required() == min_level);
}

TEST_CASE("feature level: a snapshot of earlier data keeps its levels", "[level]") {
  fixture server, restarted;
  lead_with_history(server, {feature_level::v0_5, feature_level::v0_3});
  reload(server, restarted);
  CHECK(restarted.tree_.committed().level().current() == feature_level::v0_3);
  CHECK(restarted.tree_.committed().level().required() == feature_level::v0_5);
}

TEST_CASE("feature level: data without a level has no clock step before its next transaction",
          "[level]") {
  fixture server;
  lead_with_history(server, {});
  auto& leader = server.tree_.preparing();
  CHECK_FALSE(leader.records_time());
  server.write(create("/a"));
  CHECK(leader.records_time());
}

TEST_CASE("feature level: a decision's refusal names the member", "[level]") {
  const auto [offer, advice] = GENERATE(table<level_status, std::string>(
      {{level_status{min_level, level_limit::older_release, {2}},
        "member 2 runs an older release; upgrade it"},
       {second_holds, "member 2 has max_level"},
       {second_holds_lower, "member 2 has max_level"},
       {level_status{next_level, level_limit::older_release, {2}, server_id{3}},
        "member 3 is absent"},
       {third_is_absent, "member 3 is absent"}}));
  const auto take_lease = [](decision_tree& view) {
    view.require_level(next_level, "a lease");
    return text("granted");
  };
  fixture server;
  server.tree_.preparing().level().observe(offer);
  const auto refused = make(server, take_lease);
  CHECK(refused.error == error_code::unimplemented);
  CHECK_THAT(refused.reply,
             Catch::StartsWith("a lease needs feature level 9; finish the upgrade first: ") &&
                 Catch::Contains(advice));
  server.tree_.preparing().level().observe(all_upgraded);
  CHECK(make(server, take_lease).reply == "granted");
}

TEST_CASE("feature level: the stored codes are those of the formats", "[level]") {
  const int code = GENERATE(0, 1, 2, range(4, static_cast<int>(program_level) + 1));
  const auto level = code == 1 ? feature_level::v0_3 : static_cast<feature_level>(code);
  CHECK(int{codec::code_of_level(level)} == code);
  CHECK(codec::level_of_code(static_cast<std::uint16_t>(code)) == level);
  txn newer;
  newer.level = static_cast<feature_level>(static_cast<int>(program_level) + 1);
  CHECK_FALSE(codec::decode(codec::encode(newer).body));
}

}  // namespace troupe::tree::test
