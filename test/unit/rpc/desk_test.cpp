// What the desk of sessions makes of messages that come at the wrong moment.
#include <catch2/catch.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/gateway/rpc/desk.hpp"

using namespace troupe;
using namespace troupe::rpc;
using strings = std::vector<std::string>;

namespace {

/// A server that has applied 5, and a client, whose connection is number 1.
struct desk_world {
  desk_world() {
    role::broadcast::serving_changed now;
    now.serving = now.leading = now.writable = true;
    now.applied = {5};
    now.server = {1};
    board.on(now);
  }

  /// Asks for session 7, with watches. Gives the number under which the tree answers.
  std::uint64_t ask() {
    struct sink final : opening_sink {
      explicit sink(std::uint64_t& to) : number(to) {}
      void granted(granted_session&& got) override { number = got.number; }
      void refused(problem&&) override { FAIL_CHECK("no session"); }
      std::uint64_t& number;
    };
    struct watching final : watcher_sink {
      explicit watching(strings& to) : words(to) {}
      void happened(const std::vector<rpc::event>& events) override {
        for (const auto& one : events)
          words.push_back(one.path);
      }
      void ended(session_end) override { words.emplace_back("the end"); }
      strings& words;
    };
    session_wish wish;
    wish.link = 1;
    wish.watcher = std::make_unique<watching>(told);
    board.open(std::move(wish), std::make_unique<sink>(session));
    return board.take_turn().opens.sessions.at(0).origin.sequence;
  }
  static role::tree::session_reply made(std::uint64_t asked) {
    role::tree::session_reply reply;
    reply.sequence = asked;
    reply.zxid = {6};
    reply.session = {7};
    return reply;
  }
  /// The tree says all this at once.
  template <class... Item>
  void hear(zxid applied, Item... items) {
    role::tree::output message;
    message.applied = applied;
    (message.items.emplace_back(std::move(items)), ...);
    board.on(message);
  }

  strings told;
  std::uint64_t session = 0;  ///< what the desk calls it, once it is there
  desk board{{}, 1, [] { /* turns are taken by hand */ }};
};

struct stream_words final : stream_sink {
  explicit stream_words(strings& to) : told(to) {}
  void opened(std::uint64_t, zxid) override { told.emplace_back("opened"); }
  void refused(problem&&) override { told.emplace_back("refused"); }
  void happened(const std::vector<role::tree::tree_change>&, zxid, std::size_t) override {}
  void ended(const stream_end&) override { told.emplace_back("ended"); }
  strings& told;
};

}  // namespace

TEST_CASE("native desk: a stream after what another server told waits until that is here") {
  desk_world world;
  world.hear({6}, desk_world::made(world.ask()));
  stream_wish wish;
  wish.path = "/a";
  wish.from = stream_wish::start::after;
  wish.after = {9};
  world.board.follow(world.session, wish, std::make_unique<stream_words>(world.told));
  CHECK(world.told == strings{});
  const auto asked = world.board.take_turn();
  REQUIRE((asked.writes.requests.size() == 1 && asked.reads.requests.size() == 1));
  const auto& look = asked.reads.requests[0];
  CHECK(look.after == asked.writes.requests[0].origin.sequence);
  role::tree::write_reply synced;
  synced.sequence = look.after;
  role::tree::read_reply looked;
  looked.sequence = look.sequence;
  looked.connection = look.connection;
  looked.zxid = {9};
  world.hear({9}, synced, looked);
  CHECK(world.told == strings{});
  const auto begun = world.board.take_turn();
  REQUIRE(begun.questions.size() == 1);
  CHECK(begun.questions[0].after == zxid{9});
}

TEST_CASE("native desk: the end of a session comes behind the events of its last transaction") {
  desk_world world;
  world.hear({6}, desk_world::made(world.ask()));
  const role::tree::watch_event deleted{event_kind::node_deleted, "/mine", {7}, {world.session}};
  world.hear({7}, deleted, role::tree::session_ended{{7}, close_cause::expired});
  CHECK(world.told == strings{"/mine", "the end"});
}

TEST_CASE("native desk: a session whose client left while it was made is closed") {
  desk_world world;
  const auto asked = world.ask();
  world.board.release_link(1);
  world.board.take_turn();
  world.hear({6}, desk_world::made(asked));
  const auto turn = world.board.take_turn();
  REQUIRE(turn.writes.requests.size() == 1);
  const auto& request = turn.writes.requests[0];
  CHECK(request.session == session_id{7});
  CHECK(std::holds_alternative<close_session_op>(request.op));
}

TEST_CASE("native desk: operations behind an unanswered close do not reach the tree") {
  struct counted_batch final : pending_batch {
    explicit counted_batch(int& counter) : finished(counter) {}
    void done(std::unique_ptr<pending_batch>) override { ++finished; }
    int& finished;
  };
  desk_world world;
  world.hear({6}, desk_world::made(world.ask()));
  int finished = 0;
  const auto submit = [&](write_op op) {
    std::vector<rpc::operation> batch(1);
    batch.front().what = std::move(op);
    world.board.submit(world.session, std::move(batch), std::make_unique<counted_batch>(finished));
    return world.board.take_turn().writes.requests;
  };
  const auto close = submit(close_session_op{});
  CHECK(submit(delete_op{"/a"}).empty());
  CHECK(finished == 1);

  role::tree::write_reply refused;
  refused.sequence = close.at(0).origin.sequence;
  refused.results.push_back({error_code::not_read_only, {}, {}});
  world.hear({6}, refused);
  CHECK(submit(delete_op{"/a"}).size() == 1);
}
