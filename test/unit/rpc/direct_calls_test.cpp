// Calls of sessions that are done past the RPC system, as they look on the wire.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/gateway/rpc/codec/link_context.hpp"
#include "actors/gateway/rpc/codec/session_server.hpp"
#include "test/unit/rpc/raw_client.hpp"
#include "test/unit/rpc/rpc_world.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

/// What the server calls the session that it gave in its answer to `question`.
std::uint32_t session_given(const raw_connection& to, std::uint32_t question) {
  std::optional<std::uint32_t> found;
  each_message(to.received, [&](capnp::rpc::Message::Reader one) {
    if (one.isReturn() && one.getReturn().getAnswerId() == question)
      found = one.getReturn().getResults().getCapTable()[0].getSenderHosted();
  });
  REQUIRE(found);
  return *found;
}

std::size_t results(const raw_connection& to) {
  std::size_t count = 0;
  each_message(to.received, [&](capnp::rpc::Message::Reader one) {
    if (one.isReturn() && one.getReturn().isResults()) ++count;
  });
  return count;
}

void send_more(rpc_world& world, raw_connection& by, const raw_messages& all) {
  world.wait(by.stream->write(all.bytes().data(), all.bytes().size()).then([] { return true; }));
}

}  // namespace

TEST_CASE("native calls: each has ended with its Finish, however that is laid out") {
  rpc_world world{31, ", max_open_calls: 16"};
  const auto client = send_raw(world, raw_messages{}.bootstrap(0).open_session(1).bytes());
  world.sim.run_for(1s);
  const auto session = session_given(*client, 1);
  raw_messages ended;
  for (std::uint32_t i = 2; i < 50; ++i) {
    ended.get(i, session, "/");
    if (i % 2 == 0)
      ended.finish(i);
    else
      ended.finish_in_pieces(i);
  }
  send_more(world, *client, ended);
  world.sim.run_for(1s);
  CHECK_FALSE(client->ended);
  CHECK(results(*client) == 50);
  raw_messages open;
  for (std::uint32_t i = 2; i < 50; ++i)
    open.get(i, session, "/");
  send_more(world, *client, open);
  CHECK(world.sim.run_until([&] { return client->ended; }, 60s));
  CHECK(client->received.find("max_open_calls (16)") != std::string::npos);
}

TEST_CASE("native calls: a session may be called by the number of one that was dropped") {
  rpc_world world{33};
  const auto client = send_raw(world, raw_messages{}.bootstrap(0).open_session(1).bytes());
  world.sim.run_for(1s);
  const auto first = session_given(*client, 1);
  // The end of the call that gave it gives it back.
  send_more(world, *client, raw_messages{}.finish(1).open_session(2));
  world.sim.run_for(1s);
  const auto second = session_given(*client, 2);
  CHECK(second == first);
  send_more(world, *client, raw_messages{}.get(3, second, "/"));
  world.sim.run_for(1s);
  CHECK_FALSE(client->ended);
  CHECK(results(*client) == 4);
}

TEST_CASE("native calls: a session that is gone is found by no number that it was said to have") {
  const auto link = std::make_shared<rpc::codec::link_context>();
  auto session =
      kj::heap<rpc::codec::session_server>(link, std::uint64_t{7}, identity_set{"::1"}, false);
  session->exported_as(1);
  session->exported_as(3);
  CHECK(link->exported[1] == session.get());
  session = nullptr;
  CHECK(std::all_of(link->exported.begin(), link->exported.end(),
                    [](const auto* one) { return one == nullptr; }));
}

TEST_CASE("native calls: answers that wait for room are those of their own calls") {
  rpc_world world{32, ", max_unsent_bytes: 16KiB"};
  const auto on = world.connect();
  auto session = world.open(*on);
  constexpr unsigned calls = 40;
  const auto data = [](unsigned i) { return std::string(4096, static_cast<char>('0' + i)); };
  for (unsigned i = 0; i < calls; ++i)
    world.submit(session, 1,
                 [&](operations all) { create(all[0], "/here-" + std::to_string(i), data(i)); });
  std::vector<kj::Promise<answers>> asked;
  for (unsigned i = 0; i < calls; ++i)
    asked.push_back(world.begin(session, 2, [&](operations all) {
      get(all[0], "/here-" + std::to_string(i));
      get(all[1], "/absent-" + std::to_string(i));
    }));
  for (unsigned i = 0; i < calls; ++i) {
    const auto got = world.wait(kj::mv(asked[i]));
    REQUIRE((got[0].isNode() && got[1].isError()));
    CHECK(text(got[0].getNode().getData()) == data(i));
    CHECK(std::string{got[1].getError().getPath().cStr()} == "/absent-" + std::to_string(i));
  }
}

TEST_CASE("native calls: plain operations keep their outcomes beside one that fails") {
  rpc_world world{37, ", max_data_bytes: 32KiB, max_reply_bytes: 64KiB"};
  const auto on = world.connect();
  auto session = world.open(*on);
  const std::string data(20'000, 'x');
  world.submit(session, 1, [&](operations all) { create(all[0], "/a", data); });
  SECTION("in the tree") {
    const bool writes = GENERATE(false, true);
    const auto done = world.submit(session, 6, [&](operations all) {
      get(all[0], "/a");
      set(all[1], "/a", "new");
      all[2].initExists().setPath("/a");
      writes ? set(all[3], "/missing", "x") : get(all[3], "/missing");
      set(all[4], "/a", "newer");
      get(all[5], "/a");
    });
    CHECK(text(done[0].getNode().getData()) == data);
    CHECK(done[1].getStat().getVersion() == 1);
    CHECK(done[2].getStat().getMzxid() == done[1].getZxid());
    CHECK(done.error(3) == api::ErrorCode::NO_NODE);
    CHECK(std::string{done[3].getError().getPath().cStr()} == "/missing");
    CHECK(done[4].getStat().getVersion() == 2);
    CHECK(text(done[5].getNode().getData()) == "newer");
  }
  SECTION("because the answer is full") {
    const auto done = world.submit(session, 4, [](operations all) {
      for (auto one : all)
        get(one, "/a");
    });
    CHECK(text(done[0].getNode().getData()) == data);
    CHECK(done.error(3) == api::ErrorCode::TOO_LARGE);
  }
}
