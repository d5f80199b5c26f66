// Transfers with several chunks or ranges in flight, and the time limit that progress extends.
#include <catch2/catch.hpp>

#include "actors/broadcast/codec/message_codec.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

constexpr auto stream_base = zxid::of(1, 9);

/// A founder that has claimed epoch 2, and reads its log for the empty server 2.
struct streaming_founder : script {
  explicit streaming_founder(nanoseconds round_trip = 0s)
      : script{one, {1, 1, true, false}, recovered_log()} {
    core.start();
    core.link_up(two);
    core.elected(one);
    does();
    hears(two, empty_join());
    writes({2, 1, true, false});
    REQUIRE(said<new_epoch>(two)->founding);
    core.at(now = now + round_trip);
    hears(two, epoch_promised{2, false, 0, {}, {}, {}});
    writes({2, 2, true, false, true});
  }

  static history recovered_log() {
    history log{zxid{}, 0};
    for (std::uint32_t counter = 1; counter <= stream_base.counter(); ++counter)
      log.recovered(txn(1, counter), true);
    return log;
  }
  static join empty_join(bool backs_founder = false) {
    join request;
    request.backs_founder = backs_founder;
    return request;
  }
  void answer_range(std::vector<encoded_txn> txns, bool gone = false) {
    const auto* const read = wanted<effect::read_range>();
    REQUIRE(read);
    core.range(read->token, read->after, std::move(txns), gone);
    does();
  }
  void begin_snapshot() {
    answer_range({}, true);
    REQUIRE(reads(snapshot_begin{stream_base, 1, 2}) == "snapshot to 2, next chunk");
  }
  void pass(nanoseconds time) {
    core.at(now = now + time);
    core.tick();
    does();
  }

  monotonic_time now{1s};
};

}  // namespace

TEST_CASE("zab: a leader sends chunks ahead, up to a count and a size") {
  const auto [bytes, expected] = GENERATE(
      table<std::size_t, std::size_t>({{1, max_unacked_chunks}, {chunk_window::max_bytes / 4, 4}}));
  streaming_founder it;
  it.begin_snapshot();
  CHECK(it.hears(two, snapshot_taken{}).empty());
  const snapshot_chunk chunk{blob{std::string(bytes, 'x')}};
  for (std::size_t sent = 1; sent < expected; ++sent)
    REQUIRE(it.reads(chunk) == "chunk to 2, next chunk");
  CHECK(it.reads(chunk) == "chunk to 2");
  CHECK(it.hears(two, snapshot_taken{}) == "next chunk");
  REQUIRE(it.reads(snapshot_end{}) == "end to 2");
  CHECK(it.said<snapshot_end>(two)->chunks == expected);
  for (std::size_t acknowledged = 1; acknowledged < expected; ++acknowledged)
    REQUIRE(it.hears(two, snapshot_taken{}).empty());
  CHECK(it.hears(two, durable{stream_base}) == "release, locate");
}

TEST_CASE("zab: only a distant learner gets several ranges at once") {
  const bool is_distant = GENERATE(true, false);
  streaming_founder it{is_distant ? 80ms : 1ms};
  std::uint32_t ranges = 0;
  while (it.wanted<effect::read_range>())
    it.answer_range({txn(1, ++ranges)});
  CHECK(ranges == (is_distant ? 4U : 1U));
  it.hears(two, durable{zxid::of(1, 1)});
  CHECK(it.wanted<effect::read_range>());
}

TEST_CASE("zab: a learner stores a stream one chunk at a time, and only a complete one") {
  script it{two};
  it.promises();
  it.hears(one, snapshot_begin{stream_base, 5, 6});
  CHECK(it.hears(one, snapshot_chunk{blob{"a"}}).empty());
  SECTION("a chunk is missing") {
    CHECK(it.hears(one, snapshot_end{2}) == "leave to 1, abandon, look");
  }
  SECTION("it reports the progress of the load") {
    CHECK(it.hears(one, snapshot_end{1}).empty());
    it.core.install_progress(false);
    CHECK(it.does() == "taken to 1, install chunk");
    it.core.install_progress(false);
    CHECK(it.does() == "taken to 1, install end");
    it.core.load_advanced();
    it.hears(one, ping{1});
    CHECK(it.said<pong>(one)->loading);
    it.hears(one, ping{2});
    CHECK_FALSE(it.said<pong>(one)->loading);
  }
}

TEST_CASE("zab: a leader waits beyond init_limit only for a load that makes progress") {
  const bool advances = GENERATE(true, false);
  streaming_founder it;
  it.begin_snapshot();
  it.reads(snapshot_end{});
  for (int second = 0; second < 60; ++second) {
    it.pass(1s);
    it.hears(two, pong{1, 0s, advances});
  }
  CHECK((it.core.leader_id() == one) == advances);
}

TEST_CASE("zab: after an interruption, a founder counts its backer, and names the voter to start") {
  const bool kept_directory = GENERATE(true, false);
  streaming_founder it;
  it.pass(12s);
  it.core.elected(one);
  it.does();
  const auto reaction = it.hears(two, streaming_founder::empty_join(kept_directory));
  CHECK(reaction == (kept_directory ? "write 3/2" : ""));
  it.pass(5s);
  CHECK(it.core.look_around().founding_awaits ==
        (kept_directory ? std::vector<server_id>{} : std::vector{three}));
}

TEST_CASE("zab: a server that joins after the founder's claim becomes no backer") {
  streaming_founder it;
  it.hears(three, streaming_founder::empty_join());
  CHECK_FALSE(it.said<new_epoch>(three)->founding);
  it.pass(12s);
  it.core.elected(one);
  it.does();
  it.hears(two, streaming_founder::empty_join(true));
  it.hears(three, streaming_founder::empty_join());
  it.writes({3, 2, true, false, true});
  CHECK_FALSE(it.said<new_epoch>(three)->founding);
}

TEST_CASE("zab: a backer counts only for a founder") {
  script it{one};
  it.core.start();
  it.core.elected(one);
  it.does();
  CHECK(it.hears(two, streaming_founder::empty_join(true)).empty());
}

TEST_CASE("zab: a compressed chunk decodes to its stated size, or not at all") {
  // One block that repeats a byte 200 times.
  const std::string frame{"\x28\xb5\x2f\xfd\x20\xc8\x43\x06\x00z", 10};
  const auto through_codec = [](const std::string& bytes) {
    return codec::decode(codec::encode({1, snapshot_chunk{blob{bytes}, true}}));
  };
  const auto whole = through_codec(frame);
  REQUIRE(whole);
  CHECK(std::get<snapshot_chunk>(whole->body).bytes.view() == std::string(200, 'z'));
  for (std::size_t size = 0; size < frame.size(); ++size)
    CHECK_FALSE(through_codec(frame.substr(0, size)));
  for (int stated = 0; stated < 256; ++stated) {
    auto changed = frame;
    changed[5] = static_cast<char>(stated);
    CHECK(static_cast<bool>(through_codec(changed)) == (stated == 200));
  }
}

}  // namespace troupe::broadcast::zab
