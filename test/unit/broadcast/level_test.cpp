// The feature level in ZAB's core: offers, admission, and the lowest level.
#include <cstring>

#include <capnp/serialize.h>
#include <catch2/catch.hpp>
#include <zab.capnp.h>

#include "actors/broadcast/codec/message_codec.hpp"
#include "test/unit/broadcast/leading_fixture.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("feature level: the leader finds the lowest offer, and refuses lower programs",
          "[level]") {
  leading_fixture it;
  const auto list = parse_members("server.1=a:1:2,server.2=b:1:2,server.3=c:1:2,"
                                  "server.4=d:1:2:observer");
  REQUIRE(list);
  it.members = roster{*list, list->voters()};
  it.add(2).joined.offer.max_level = feature_level::v0_8;
  it.add(3);
  CHECK(it.learners.lowest_offer() ==
        level_status{feature_level::v0_8, level_limit::max_level, {2}, server_id{4}});
  it.add(2);
  it.add(4).joined.offer.program = feature_level::v0_8;
  CHECK(it.learners.lowest_offer() ==
        level_status{feature_level::v0_8, level_limit::older_release, {4}});

  it.required_level = feature_level::v0_9;
  it.learners.apply_members(it.term.epoch);
  CHECK_THAT(it.sent<leave>(4).at(0).reason, Catch::Contains("Upgrade this member"));
  join held;
  held.offer.max_level = feature_level::v0_8;
  CHECK(it.learners.admit({4}, 8, held) != nullptr);
}

TEST_CASE("feature level: a learner that is held below the lowest level offers that", "[level]") {
  leading_fixture it;
  it.required_level = min_level;
  join held;
  held.offer = {feature_level::v0_8, feature_level::v0_7};
  REQUIRE(it.learners.admit({2}, 8, held) != nullptr);
  it.add(3);
  CHECK(it.learners.lowest_offer() == level_status{min_level, level_limit::max_level, {2}});
}

TEST_CASE("feature level: a learner requires the lowest level before it stores anything",
          "[level]") {
  const auto stored = GENERATE(feature_level::none, feature_level::v0_5);
  script it{two};
  it.core.require_level(stored);
  it.core.start();
  it.core.link_up(one);
  it.core.elected(one);
  it.does();
  CHECK(it.core.required_level() == stored);
  it.core.received(one, {it.conversation, new_epoch{2}, {}, stored});
  CHECK(it.core.required_level() == min_level);
}

TEST_CASE("feature level: a learner lowers its requirement only with its leader's history",
          "[level]") {
  script it{two};
  it.promises();
  const auto after_ping = [&](feature_level required) {
    it.core.received(one, {it.conversation, ping{1}, {}, required});
    return it.core.required_level();
  };
  CHECK(after_ping(feature_level::v0_9) == feature_level::v0_9);
  CHECK(after_ping(feature_level::v0_8) == feature_level::v0_9);
  CHECK(after_ping(static_cast<feature_level>(99)) == feature_level::v0_9);

  it.hears(one, new_leader{2, {}, 0});
  it.writes({2, 2, true, true});
  it.hears(one, commit{{}, {}});
  REQUIRE(it.core.serves());
  CHECK(after_ping(feature_level::v0_5) == min_level);
}

TEST_CASE("feature level: a join has its levels, and the flags that the previous release reads",
          "[level]") {
  join request;
  request.offer.max_level = min_level;
  const auto bytes = codec::encode({1, request, {}, min_level});
  const auto decoded = codec::decode(bytes);
  REQUIRE(decoded);
  CHECK(std::get<join>(decoded->body).offer.program == program_level);
  CHECK(std::get<join>(decoded->body).offer.max_level == min_level);
  CHECK(decoded->required_level == min_level);

  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::memcpy(words.asBytes().begin(), bytes.view().data(), bytes.size());
  capnp::FlatArrayMessageReader reader{words};
  const auto root = reader.getRoot<wire::ZabMessage>();
  CHECK(root.getHasEnsembleIds());
  CHECK(root.getExcludesOlderReleases());
  CHECK(root.getJoin().getCanReconfigure());
  CHECK(root.getJoin().getHasRetryStore());
  CHECK(root.getJoin().getTakesStream());
  CHECK_FALSE(root.getJoin().getAllowsDowngrade());
}

}  // namespace troupe::broadcast::zab
