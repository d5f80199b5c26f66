// Two processes with one server id: the rules, the handshake, and simulated servers.
#include <catch2/catch.hpp>

#include "actors/peer/core/duplicate_ids.hpp"
#include "test/unit/peer/connection_pair.hpp"
#include "test/unit/peer/players.hpp"

namespace troupe::test {
namespace {

using peer::admission;

/// Three linked servers, and the book of a second server with one of their ids.
struct twin_world {
  twin_world(std::uint64_t seed, std::uint32_t shared_id, std::string peer_options)
      : id(shared_id), options(std::move(peer_options)), all(seed) {
    for (const std::uint32_t member : {1U, 2U, 3U})
      all.start(member, options);
    REQUIRE(all.link_all({1, 2, 3}));
  }
  void start_twin() { all.start(id, options, "twin", twin); }
  [[nodiscard]] std::string host() const { return "host" + std::to_string(id); }
  void cut_off_first() {
    for (const auto* other : {"host1", "host2", "host3"})
      if (other != host()) all.world.network().part(host(), other);
  }
  void reconnect_first() {
    for (const auto* other : {"host1", "host2", "host3"})
      all.world.network().heal(host(), other);
  }
  bool twin_links_within(nanoseconds limit) {
    return all.world.run_until(
        [&] { return twin.election().links.size() == 2 && twin.broadcast().links.size() == 2; },
        limit);
  }

  std::uint32_t id;
  std::string options;
  player_book twin;
  peer_world all;
};

}  // namespace

TEST_CASE("duplicate ids: a second process waits, and only an answer for it refuses it") {
  const server_id server{2};
  peer::duplicate_ids ids{server_id{1}, 500ms, 6s};
  ids.linked(server, 7);
  CHECK(ids.judge(server, 7) == admission::admitted);
  CHECK(ids.judge(server, 8) == admission::waiting);
  ids.answered(server, 8);
  CHECK(ids.judge(server, 8) == admission::refused);
  CHECK(ids.judge(server, 9) == admission::waiting);
  ids.unlinked(server);
  CHECK(ids.judge(server, 9) == admission::admitted);
  ids.linked(server, 9);
  CHECK(ids.judge(server, 8) == admission::waiting);
  ids.unlinked(server);
  CHECK(ids.judge(server, 7) == admission::superseded);
}

TEST_CASE("duplicate ids: only a refused process that keeps trying is reported") {
  const server_id server{2};
  const monotonic_time start{};
  peer::duplicate_ids ids{server_id{1}, 500ms, 6s};
  ids.linked(server, 7);
  ids.saw(server, 8, "clone", start);
  ids.saw(server, 8, "clone", start + 1s);
  ids.answered(server, 8);
  ids.saw(server, 8, "clone", start + 2s);
  CHECK(ids.current(start + 2s).empty());
  ids.saw(server, 8, "clone", start + 3s);
  CHECK(ids.current(start + 3s) == std::map<server_id, std::string>{{server, "clone"}});
  CHECK(ids.current(start + 10s).empty());
}

TEST_CASE("duplicate ids: only a new process withdraws") {
  peer::duplicate_ids ids{server_id{1}, 500ms, 6s};
  const bool is_established = GENERATE(false, true);
  if (is_established) ids.establish();
  ids.refused();
  CHECK(ids.has_withdrawn() == !is_established);
}

TEST_CASE("duplicate ids: a refusal counts as proven only with the secret") {
  link_end second{3}, member{1};
  second.own.secret = member.own.secret = "s";
  member.rules.verdict = admission::refused;
  second.dial(1);
  member.accept();
  const bool is_forged = GENERATE(false, true);
  if (is_forged) {
    carry(second, member);
    carry(member, second);
    const peer::refusal forged{.reason = peer::refusal_reason::same_id,
                               .server = server_id{1},
                               .proof = std::string(peer::proof_bytes, 'x')};
    std::string frame;
    peer::put_frame(frame, peer::frame_kind::refusal, peer::encode(forged));
    second->receive(frame, {});
  } else {
    talk(second, member);
    CHECK_THAT(second->why(), Catch::Matchers::Contains("with the id 3 is running"));
  }
  CHECK(second->refused().value().is_proven_duplicate == !is_forged);
}

TEST_CASE("peers: a second server never gets a running member's id, even when members restart") {
  twin_world world{GENERATE(range<std::uint64_t>(1, 6)), GENERATE(2U, 3U), "secret: s"};
  auto& all = world.all;
  const auto events = all.books[world.id].broadcast().events;
  world.start_twin();
  all.world.run_for(5s);
  CHECK(all.books[world.id].broadcast().events == events);
  for (const std::uint32_t member : {1U, 2U, 3U}) {
    all.crash(member);
    all.world.run_for(3s);
    all.start(member, world.options);
    CHECK(all.link_all({1, 2, 3}, 1s));
  }
  CHECK(world.twin.election().events.empty());
  CHECK(world.twin.broadcast().events.empty());
  CHECK(all.mistakes().empty());
}

TEST_CASE("peers: a member that is briefly cut off keeps its id") {
  twin_world world{GENERATE(range<std::uint64_t>(1, 6)), 3, ""};
  world.cut_off_first();
  world.start_twin();
  world.all.world.run_for(1s);
  world.reconnect_first();
  CHECK_FALSE(world.twin_links_within(5s));
  CHECK(world.all.all_linked({1, 2, 3}));
}

TEST_CASE("peers: a new process soon replaces one whose links are half-open, for good") {
  twin_world world{GENERATE(range<std::uint64_t>(1, 6)), 3,
                   GENERATE("silence: 2s", "silence: 20s")};
  world.cut_off_first();
  world.start_twin();
  REQUIRE(world.twin_links_within(3s));
  const auto events = world.twin.broadcast().events;
  world.reconnect_first();
  world.all.world.run_for(25s);
  CHECK(world.twin.broadcast().events == events);
  world.all.machine("twin").crash();
  world.all.world.run_for(3s);
  CHECK(world.all.books[3].broadcast().links.empty());  // It lacks what the twin has acknowledged.
}

}  // namespace troupe::test
