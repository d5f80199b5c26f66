// The feature level in ZAB's core: offers, admission, and when the leader consults its tree.
#include <catch2/catch.hpp>

#include "actors/broadcast/codec/message_codec.hpp"
#include "actors/broadcast/level_poll.hpp"
#include "test/unit/broadcast/leading_fixture.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("level poll: a write is due once per interval while a downgrade waits", "[level]") {
  settings fixed;
  fixed.self = one;
  fixed.voters = quorum_system::majority(std::vector{one, two, three});
  fixed.offer.allow_downgrade = true;
  member core{fixed, recovered({}, 0), epochs{1, 1, true, true}, monotonic_time{1s}};
  core.start();
  core.elected(one);
  level_poll poll;
  const monotonic_time start{5s};
  CHECK(poll.take_due(core, start).value().empty());
  CHECK(poll.take_offer(core).limit == level_limit::allow_downgrade);
  CHECK_FALSE(poll.take_due(core, start).has_value());
  core.require_level(feature_level::v0_3);
  CHECK(poll.take_due(core, start).value().size() == 1);
  CHECK_FALSE(poll.take_due(core, start + downgrade_poll_interval - 1ns).has_value());
  CHECK(poll.take_due(core, start + downgrade_poll_interval).has_value());
  core.require_level(feature_level::v0_4);
  CHECK_FALSE(poll.take_due(core, start + 2 * downgrade_poll_interval).has_value());
}

TEST_CASE("feature level: the leader finds the lowest offer, and refuses lower programs",
          "[level]") {
  leading_fixture it;
  const auto list = parse_members("server.1=a:1:2,server.2=b:1:2,server.3=c:1:2,"
                                  "server.4=d:1:2:observer");
  REQUIRE(list);
  it.members = roster{*list, list->voters()};
  it.add(2).joined.offer.max_level = feature_level::v0_3;
  it.add(3);
  CHECK(it.learners.lowest_offer() ==
        level_status{feature_level::v0_3, level_limit::max_level, {2}, server_id{4}});
  it.add(2);
  it.add(4).joined.offer.program = feature_level::v0_3;
  CHECK(it.learners.lowest_offer() ==
        level_status{feature_level::v0_3, level_limit::older_release, {4}});

  it.required_level = feature_level::v0_4;
  it.learners.apply_members(it.term.epoch);
  CHECK_THAT(it.sent<leave>(4).at(0).reason, Catch::Contains("Upgrade this member to release 0.4"));
  join held;
  held.offer.max_level = feature_level::v0_3;
  CHECK(it.learners.admit({4}, 8, held) != nullptr);

  it.add(4);
  it.add(3).joined.offer.program = feature_level::v0_4;
  it.learners.apply_members(it.term.epoch);
  CHECK(it.learners.lowest_offer() ==
        level_status{feature_level::v0_4, level_limit::older_release, {3}});
  it.required_level = feature_level::v0_5;
  it.learners.apply_members(it.term.epoch);
  CHECK_THAT(it.sent<leave>(3).at(0).reason, Catch::Contains("Upgrade this member to release 0.5"));
}

TEST_CASE("feature level: a learner lowers its requirement only with its leader's history",
          "[level]") {
  settings fixed;
  fixed.self = two;
  fixed.voters = quorum_system::majority(std::vector{one, two, three});
  member core{fixed, recovered({}, 0), epochs{1, 1, true, true}, monotonic_time{1s}};
  core.start();
  core.link_up(one);
  core.elected(one);
  std::uint64_t conversation = 0;
  for (const auto& each : core.take_effects())
    if (const auto* sent = std::get_if<effect::send>(&each))
      conversation = sent->message.conversation;
  const auto after_ping = [&](feature_level required) {
    core.received(one, {conversation, ping{1}, {}, required});
    return core.required_level();
  };
  CHECK(after_ping(feature_level::v0_4) == feature_level::v0_4);
  CHECK(after_ping(feature_level::v0_3) == feature_level::v0_4);
  CHECK(after_ping(static_cast<feature_level>(99)) == feature_level::v0_4);
}

TEST_CASE("feature level: every level survives the released flags", "[level]") {
  static constexpr int end = static_cast<int>(program_level) + 1;
  join request;
  request.offer.program = static_cast<feature_level>(GENERATE(range(1, end)));
  request.offer.max_level = feature_level::v0_3;
  const auto required = static_cast<feature_level>(GENERATE(0, range(3, end)));
  const auto decoded = codec::decode(codec::encode({1, request, {}, required}));
  REQUIRE(decoded);
  CHECK(std::get<join>(decoded->body).offer.program == request.offer.program);
  CHECK(std::get<join>(decoded->body).offer.max_level == feature_level::v0_3);
  CHECK(decoded->required_level == required);
}

}  // namespace troupe::broadcast::zab
