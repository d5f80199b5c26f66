#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/sdk/ensemble_file.hpp>
#include <troupe/testing/sim_disk.hpp>

#include "actors/broadcast/codec/message_codec.hpp"
#include "actors/broadcast/core/ensemble_agreement.hpp"

namespace troupe::broadcast {
namespace {

using tag = zab::ensemble_tag;

/// Server 1 of the voters 1 to 3 and the observer 4.
struct agreement_of_leader {
  ensemble_agreement state{{1}, {{1}, {2}, {3}}, {{4}}};

  void hear(std::uint32_t from, const tag& theirs) { REQUIRE(state.received({from}, theirs)); }
  [[nodiscard]] tag with(const std::vector<server_id>& synced) const {
    return state.as_leader(synced, [] { return std::uint64_t{77}; });
  }
};

}  // namespace

TEST_CASE("ensemble id: a leader creates one only when every voter follows it") {
  agreement_of_leader leader;
  leader.hear(2, tag{});
  CHECK(leader.with({{2}}) == tag{});
  leader.hear(3, tag{});
  CHECK(leader.with({{2}}) == tag{});
  CHECK(leader.with({{2}, {3}}) == tag{77, false});
}

TEST_CASE("ensemble id: a leader takes the id of a synchronised learner, and of no other server") {
  agreement_of_leader leader;
  leader.hear(2, tag{});
  leader.hear(3, tag{5, false});
  CHECK(leader.with({{2}}) == tag{});
  CHECK(leader.with({{2}, {3}}) == tag{5, false});
}

TEST_CASE("ensemble id: members become strict when the observers have it too") {
  agreement_of_leader leader;
  leader.state.stored({5, false});
  leader.hear(2, tag{5, false});
  leader.hear(3, tag{5, false});
  leader.hear(4, tag{});
  CHECK_FALSE(leader.with({{2}, {3}, {4}}).strict);
  leader.hear(4, tag{5, false});
  CHECK(leader.with({{2}, {3}, {4}}) == tag{5, true});
  CHECK_FALSE(leader.state.received({4}, tag{6, true}));
  CHECK(leader.state.as_learner({4}) == tag{5, false});
}

TEST_CASE("ensemble id: messages carry it") {
  const auto carried = [](const tag& sent) {
    return codec::decode(codec::encode({1, zab::ping{2}, sent})).value().ensemble;
  };
  CHECK(carried(tag{5, true}) == tag{5, true});
  CHECK(carried(tag{}) == tag{});
}

TEST_CASE("ensemble id: the file gives back any id, and refuses a shortened text") {
  prng random{20261226};
  testing::sim_disk disk{1};
  for (int i = 0; i < 200; ++i) {
    const tag written{(random.below(~std::uint64_t{0}) >> random.below(64)) | 1U, i % 2 == 0};
    REQUIRE_FALSE(sdk::write_ensemble_file(disk, written));
    CHECK(sdk::read_ensemble_file(disk).value() == written);
    const auto text = disk.content(ensemble_file);
    disk.put(ensemble_file, text.substr(0, random.below(text.size())));
    CHECK_FALSE(sdk::read_ensemble_file(disk));
  }
  disk.put(ensemble_file, "troupe-ensemble 1\nid 00000000000000ab\nstrict 1\n");
  CHECK(sdk::read_ensemble_file(disk).value() == tag{0xab, true});
}

}  // namespace troupe::broadcast
