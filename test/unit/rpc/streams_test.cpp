// Streams of changes through the native gateway: what they tell, when they wait, how they end.
#include "test/unit/rpc/mirror.hpp"
#include "test/unit/rpc/rpc_world.hpp"

using namespace troupe;
using namespace troupe::test;
using strings = std::vector<std::string>;

namespace {

/// A stream that was opened, or why it was not.
struct followed {
  std::shared_ptr<mirror> seen = std::make_shared<mirror>();
  api::Stream::Client stream = nullptr;
  std::uint64_t zxid = 0;
  std::optional<api::ErrorCode> refused;
  std::uint64_t limit = 0;
};

using wish = std::function<void(api::StreamWish::Builder)>;

followed follow(rpc_world& world, native_session& by, const wish& fill, bool stuck = false) {
  followed made;
  made.seen->stuck = stuck;
  auto request = by.session.streamRequest();
  fill(request.initWish());
  made.seen->partial = !request.getWish().getBegin().isContents();
  request.setReceiver(kj::heap<mirror_receiver>(made.seen));
  return world.wait(request.send().then([made](auto&& response) mutable {
    const auto opening = response.getOpening();
    if (opening.isRefused()) {
      made.refused = opening.getRefused().getCode();
      made.limit = opening.getRefused().getLimit();
      return made;
    }
    made.stream = opening.getOpened().getStream();
    made.zxid = opening.getOpened().getZxid();
    if (made.seen->through < made.zxid && !made.seen->in_contents) made.seen->through = made.zxid;
    return made;
  }));
}

wish contents(const char* path) {
  return [path](auto into) {
    into.setPath(path);
    into.initBegin().setContents();
  };
}
wish now(const char* path) {
  return [path](auto into) { into.setPath(path); };
}
wish after(const char* path, std::uint64_t zxid) {
  return [path, zxid](auto into) {
    into.setPath(path);
    into.initBegin().setAfter(zxid);
  };
}

void write(rpc_world& world, native_session& by, const char* path, const std::string& data) {
  const auto done = world.submit(by, 1, [&](operations all) { set(all[0], path, data); });
  REQUIRE(done[0].isStat());
}
void make(rpc_world& world, native_session& by, const char* path, const std::string& data = "") {
  const auto done = world.submit(by, 1, [&](operations all) { create(all[0], path, data); });
  REQUIRE(done[0].isCreated());
}

bool hears(rpc_world& world, const followed& one, const strings& words) {
  const bool heard =
      world.sim.run_until([&] { return one.seen->words.size() >= words.size(); }, 20s);
  CHECK(one.seen->words == words);
  CHECK(one.seen->wrong == strings{});
  return heard;
}

}  // namespace

TEST_CASE("native streams: contents first, then changes with their data, whole transactions") {
  rpc_world world{1};
  const auto on = world.connect();
  auto session = world.open(*on);
  make(world, session, "/a", "1");
  make(world, session, "/a/b", "2");
  make(world, session, "/ab", "no");
  const auto all = follow(world, session, contents("/a"));
  REQUIRE_FALSE(all.refused);
  REQUIRE(hears(world, all, {"present /a 1", "present /a/b 2."}));
  CHECK(all.seen->through == all.zxid);
  const auto fresh = follow(world, session, now("/a"));
  write(world, session, "/a/b", "3");
  write(world, session, "/ab", "no");
  world.submit(session, 1, [](operations list) {
    auto steps = list[0].initMulti(3);
    create(steps[0], "/a/c", "4");
    set(steps[1], "/a", "5");
    steps[2].initRemove().setPath("/a/b");
  });
  const strings told{"changed /a/b 3.", "created /a/c 4", "changed /a 5", "deleted /a/b."};
  hears(world, fresh, told);
  strings both{"present /a 1", "present /a/b 2."};
  both.insert(both.end(), told.begin(), told.end());
  hears(world, all, both);
  CHECK(all.seen->nodes.size() == 2);
  CHECK(all.seen->nodes["/a"].version == 1);
}

TEST_CASE("native streams: begin behind every earlier write of the session") {
  rpc_world world{2};
  const auto on = world.connect();
  auto session = world.open(*on);
  auto written = world.begin(session, 1, [](operations all) { create(all[0], "/mine", "x"); });
  const auto all = follow(world, session, contents("/mine"));
  world.wait(kj::mv(written));
  hears(world, all, {"present /mine x."});
}

TEST_CASE("native streams: who was away goes on from a zxid, also behind a restart") {
  rpc_world world{3};
  auto on = world.connect();
  auto session = world.open(*on, 40'000);
  make(world, session, "/a", "0");
  auto first = follow(world, session, contents("/a"));
  hears(world, first, {"present /a 0."});
  write(world, session, "/a", "1");
  hears(world, first, {"present /a 0.", "changed /a 1."});
  const auto seen = first.seen->through;
  first = {};
  session.session = nullptr;
  on.reset();
  const auto elsewhere = world.connect();
  auto writer = world.open(*elsewhere, 40'000);
  write(world, writer, "/a", "2");
  write(world, writer, "/a", "3");
  hears(world, follow(world, writer, after("/a", seen)), {"changed /a 2.", "changed /a 3."});
  world.restart();
  const auto anew = world.connect();
  auto again = world.resume(*anew, writer);
  REQUIRE_FALSE(again.refused);
  hears(world, follow(world, again, after("/a", seen)), {"changed /a 2.", "changed /a 3."});
  CHECK(follow(world, again, after("/a", ~std::uint64_t{0} >> 1)).refused ==
        api::ErrorCode::OVERRUN);
}

namespace {

/// More than the window of the tree keeps.
void flood(rpc_world& world, native_session& by) {
  const std::string large(100'000, 'x');
  for (int i = 0; i < 10; ++i)
    world.submit(by, 10, [&](operations all) {
      for (auto one : all)
        set(one, "/a", large);
    });
}

}  // namespace

TEST_CASE("native streams: beyond the window the client is told where it can begin") {
  rpc_world world{4};
  const auto on = world.connect();
  auto session = world.open(*on, 40'000);
  make(world, session, "/a");
  const auto seen = world.submit(session, 1, [](operations all) { get(all[0], "/a"); });
  flood(world, session);
  const auto late = follow(world, session, after("/a", seen.all().getZxid()));
  CHECK(late.refused == api::ErrorCode::OVERRUN);
  CHECK(late.limit > seen.all().getZxid());
  CHECK_FALSE(follow(world, session, after("/a", late.limit)).refused);
}

TEST_CASE("native streams: a slow receiver waits in the tree, then hears of an overrun") {
  rpc_world world{5};
  const auto on = world.connect();
  auto session = world.open(*on, 40'000);
  make(world, session, "/a");
  const auto elsewhere = world.connect();
  auto writer = world.open(*elsewhere, 40'000);
  const auto slow = follow(world, session, now("/a"), true);
  const auto quick = follow(world, writer, now("/a"));
  for (int i = 0; i < 3; ++i)
    flood(world, writer);
  world.sim.run_for(5s);
  CHECK_FALSE(on->closed);
  CHECK(slow.seen->untaken > 500'000);
  CHECK(slow.seen->untaken < 1'500'000);
  CHECK(quick.seen->words.size() == 300);
  const auto through = slow.seen->through;
  slow.seen->go_on();
  REQUIRE(world.sim.run_until([&] { return slow.seen->overrun.has_value(); }, 10s));
  CHECK(slow.seen->overrun->first == through);
  CHECK(slow.seen->overrun->second > through);
  CHECK_FALSE(quick.seen->overrun);
  CHECK(slow.seen->wrong == strings{});
}

TEST_CASE("native streams: a slow receiver that is quick enough misses nothing") {
  rpc_world world{6, ", max_untaken_stream_bytes: 64KiB"};
  const auto on = world.connect();
  auto session = world.open(*on, 40'000);
  make(world, session, "/a");
  const auto slow = follow(world, session, now("/a"), true);
  for (int i = 0; i < 200; ++i)
    write(world, session, "/a", std::string(4000, 'x'));
  world.sim.run_for(5s);
  CHECK(slow.seen->words.size() < 30);
  slow.seen->go_on();
  REQUIRE(world.sim.run_until([&] { return slow.seen->words.size() == 200; }, 10s));
  CHECK(slow.seen->wrong == strings{});
}

TEST_CASE("native streams: what may not be read is left out, until it may") {
  rpc_world world{7};
  const auto on = world.connect();
  auto owner = world.open(*on, 40'000, "u:p");
  make(world, owner, "/a");
  world.submit(owner, 1, [](operations all) {
    auto op = all[0].initCreate();
    op.setPath("/a/p");
    auto entry = op.initAcl(1)[0];
    entry.setPermissions(31);
    const kj::StringPtr scheme = "auth";
    entry.getWho().setScheme(scheme.asBytes());
  });
  const auto elsewhere = world.connect();
  auto stranger = world.open(*elsewhere, 40'000);
  const auto blind = follow(world, stranger, contents("/a"));
  hears(world, blind, {"present /a."});
  write(world, owner, "/a/p", "secret");
  write(world, owner, "/a", "open");
  hears(world, blind, {"present /a.", "changed /a open."});
  auto request = stranger.session.authenticateRequest();
  request.initCredential().setScheme("digest");
  const kj::StringPtr secret = "u:p";
  request.getCredential().setSecret(secret.asBytes());
  world.wait(request.send().then([](auto&&) { return true; }));
  write(world, owner, "/a/p", "told");
  const auto known = follow(world, stranger, contents("/a"));
  hears(world, known, {"present /a open", "present /a/p told."});
  REQUIRE(world.sim.run_until([&] { return blind.seen->words.size() == 3; }, 10s));
  CHECK(blind.seen->words.back() == "changed /a/p told.");
}

TEST_CASE("native streams: end with their session, or when they are dropped") {
  rpc_world world{8};
  const auto on = world.connect();
  auto session = world.open(*on, 40'000);
  auto writer = world.open(*on, 40'000);
  make(world, writer, "/a");
  auto dropped = follow(world, writer, now("/a"));
  const auto kept = follow(world, session, now("/a"));
  dropped.stream = nullptr;
  write(world, writer, "/a", "x");
  hears(world, kept, {"changed /a x."});
  world.sim.run_for(2s);
  CHECK(dropped.seen->words.empty());
  world.wait(session.session.closeRequest().send().then([](auto&&) { return true; }));
  CHECK(world.sim.run_until([&] { return kept.seen->ended == api::SessionEnd::CLIENT; }, 10s));
}

TEST_CASE("native streams: what is refused, and why") {
  rpc_world world{9, ", max_streams_per_connection: 2, max_reply_bytes: 64KiB, "
                     "max_data_bytes: 60KiB, max_message_bytes: 1MiB"};
  const auto on = world.connect();
  auto session = world.open(*on, 40'000);
  CHECK(follow(world, session, now("a")).refused == api::ErrorCode::BAD_ARGUMENTS);
  CHECK(follow(world, session, now("/a/")).refused == api::ErrorCode::BAD_ARGUMENTS);
  auto nobody = session.session.streamRequest();
  nobody.initWish().setPath("/");
  CHECK(world.wait(nobody.send().then([](auto&& response) {
    return response.getOpening().getRefused().getCode();
  })) == api::ErrorCode::BAD_ARGUMENTS);
  for (int i = 0; i < 200; ++i)
    make(world, session, ("/n" + std::to_string(i)).c_str());
  const auto large = follow(world, session, contents("/"));
  CHECK(large.refused == api::ErrorCode::TOO_LARGE);
  CHECK(large.limit == 64 * 1024);
  const auto first = follow(world, session, now("/"));
  auto second = follow(world, session, now("/"));
  CHECK(follow(world, session, now("/")).refused == api::ErrorCode::TOO_MANY);
  second.stream = nullptr;
  world.sim.run_for(1s);
  CHECK_FALSE(follow(world, session, now("/")).refused);
}

TEST_CASE("native streams: one that nothing concerns moves on all the same") {
  rpc_world world{10};
  const auto on = world.connect();
  auto session = world.open(*on, 40'000);
  make(world, session, "/a");
  const auto quiet = follow(world, session, now("/quiet"));
  const auto begun = quiet.seen->through;
  for (int i = 0; i < 3; ++i)
    world.submit(session, 1000, [](operations all) {
      for (auto one : all)
        set(one, "/a", "x");
    });
  REQUIRE(world.sim.run_until([&] { return quiet.seen->through >= begun + 2000; }, 10s));
  CHECK(quiet.seen->words.empty());
}
