// How the leading tree decides, records and enforces the feature level.
#include <catch2/catch.hpp>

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

constexpr level_status all_upgraded{feature_level::v0_4};
constexpr level_status third_is_absent{.level = feature_level::v0_4, .absent = server_id{3}};
constexpr level_status second_holds{feature_level::v0_3, level_limit::max_level, {2}};
constexpr level_status second_downgrades{feature_level::v0_2, level_limit::allow_downgrade, {2}};

}  // namespace

TEST_CASE("feature level: it rises only when every member offers more", "[level]") {
  fixture server;
  auto& leader = server.tree_.preparing();
  CHECK(level_after_offer(server, third_is_absent) == feature_level::v0_3);
  CHECK(level_after_offer(server, second_holds) == feature_level::v0_3);
  CHECK(leader.take_required_level() == feature_level::none);

  leader.level().observe(all_upgraded);
  const auto raising = server.prepare(create("/a"));
  CHECK(leader.take_required_level() == feature_level::v0_4);
  CHECK(std::get<txn>(server.prepare(create("/b"))).level == feature_level::none);
  server.deliver(raising);
  CHECK(server.tree_.committed().level().current() == feature_level::v0_4);
}

TEST_CASE("feature level: a rise that was never committed is forgotten", "[level]") {
  fixture server;
  server.tree_.preparing().level().observe(all_upgraded);
  server.prepare(create("/lost"));
  server.tree_.lead(2, {});
  CHECK(level_after_offer(server, second_holds) == feature_level::v0_3);
  CHECK(server.tree_.preparing().take_required_level() == feature_level::none);
}

TEST_CASE("feature level: level 4 is required for good, also after a snapshot", "[level]") {
  fixture server, restarted;
  REQUIRE(level_after_offer(server, all_upgraded) == feature_level::v0_4);
  CHECK(level_after_offer(server, third_is_absent) == feature_level::v0_4);
  CHECK(level_after_offer(server, second_holds) == feature_level::v0_4);
  CHECK(level_after_offer(server, second_downgrades) == feature_level::v0_2);
  reload(server, restarted);
  CHECK(level_after_offer(restarted, third_is_absent) == feature_level::v0_2);
  CHECK(restarted.tree_.preparing().take_required_level() == feature_level::v0_4);
  CHECK(level_after_offer(restarted, second_holds) == feature_level::v0_4);
}

TEST_CASE("feature level: a level stays until every member offers the next, which is permanent",
          "[level]") {
  const auto limit = GENERATE(level_limit::older_release, level_limit::max_level);
  const auto old = static_cast<feature_level>(GENERATE(range(4, static_cast<int>(program_level))));
  const auto next = static_cast<feature_level>(static_cast<int>(old) + 1);
  const level_status held{old, limit, {2}};
  fixture server, restarted;
  REQUIRE(level_after_offer(server, held) == old);
  CHECK(level_after_offer(server, {.level = next, .absent = server_id{2}}) == old);
  CHECK(server.tree_.preparing().take_required_level() == old);
  CHECK(level_after_offer(server, {next}) == next);
  reload(server, restarted);
  CHECK(level_after_offer(restarted, held) == next);
  CHECK(restarted.tree_.preparing().take_required_level() == next);
}

TEST_CASE("feature level: a decision's refusal names the member", "[level]") {
  const auto [offer, advice] = GENERATE(table<level_status, std::string>(
      {{level_status{feature_level::v0_3, level_limit::older_release, {2}},
        "member 2 runs an older release; upgrade it"},
       {second_holds, "member 2 has max_level"},
       {second_downgrades, "member 2 has allow_downgrade"},
       {level_status{feature_level::v0_4, level_limit::older_release, {2}, server_id{3}},
        "member 3 is absent"},
       {third_is_absent, "member 3 is absent"}}));
  const auto take_lease = [](decision_tree& view) {
    view.require_level(feature_level::v0_4, "a lease");
    return text("granted");
  };
  fixture server;
  server.tree_.preparing().level().observe(offer);
  const auto refused = make(server, take_lease);
  CHECK(refused.error == error_code::unimplemented);
  CHECK_THAT(refused.reply, Catch::StartsWith("a lease needs feature level 4 (release 0.4.0") &&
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
