// Which sessions the leader of an ensemble gives up, and when. This server is 1; the tick is 100 ms
// and no timeout is shorter than 4 s.
#include <catch2/catch.hpp>

#include <algorithm>

#include "test/unit/session/session_world.hpp"

using namespace troupe;
using namespace troupe::session::test;
using role::broadcast::server_mode;

namespace {

/// Two sessions with a timeout of 6 s, at the leader and at server 2.
struct leader : session_world {
  leader() : session_world(server_mode::leader) {
    open(own, 6s);
    open(of_two, 6s);
  }
  role::broadcast::learner& two() { return ensemble.learners[0]; }
  /// Time goes on, and for as long server 2 says nothing.
  void pass_without_two(milliseconds by) {
    for (; by > 0ms; by -= 100ms) {
      two().silence += 100ms;
      pass(std::min<milliseconds>(by, 100ms));
    }
  }
};

}  // namespace

TEST_CASE("sessions: while all servers are heard, a session ends in time") {
  leader world;
  world.pass(5900ms);
  CHECK(world.expired.empty());
  world.pass(200ms);
  CHECK(world.expired == expiries{own});
  // What server 2 heard in the last moment is still on its way.
  world.pass(200ms);
  CHECK(world.expired == expiries{own, of_two});
}

TEST_CASE("sessions: who may have been heard by a server that is cut off has time to go on") {
  leader world;
  world.pass(2s);
  // It is silent, it does not serve yet, or has not told yet what it heard before.
  const auto why = GENERATE(0, 1, 2);
  CAPTURE(why);
  if (why == 1) world.two().synced = false;
  if (why == 2) world.two().synced_for = 90ms;
  // It notices after 4 s at most, and whom it heard until then has 6 s from there.
  if (why == 0)
    world.pass_without_two(9700ms);
  else
    world.pass(9700ms);
  CHECK(world.expired == expiries{own});
  world.close(own);
  SECTION("but not for ever") {
    world.pass_without_two(400ms);
    CHECK(world.expired == expiries{own, of_two});
  }
  SECTION("and a full timeout if it does") {
    world.claim(3, of_two, 1, 6s);
    world.pass_without_two(5900ms);
    CHECK(world.expired == expiries{own});
    world.pass_without_two(400ms);
    CHECK(world.expired == expiries{own, of_two});
  }
}

TEST_CASE("sessions: a server that is gone is waited for as one that is silent") {
  leader world;
  world.pass(2s);
  world.ensemble.learners.erase(world.ensemble.learners.begin());
  world.pass(9700ms);
  CHECK(world.expired == expiries{own});
  world.close(own);
  world.pass(400ms);
  CHECK(world.expired == expiries{own, of_two});
}

TEST_CASE("sessions: a pause while it is asked who is heard does not count either") {
  leader world;
  world.pass(3s);
  world.meanwhile = [&] { world.pause(60s); };
  world.pause(100ms);
  world.settle();
  CHECK(world.expired.empty());
  world.pass(2800ms);
  CHECK(world.expired.empty());
  world.pass(200ms);
  CHECK(world.expired == expiries{own});
}

TEST_CASE("sessions: a server that is gone for long does not stand for one that is cut off now") {
  leader world;
  world.serve(server_mode::starting);
  world.serve(server_mode::leader);  // it does not know any more who has which session
  world.ensemble.learners.pop_back();
  world.pass(9s);
  world.touch(of_two);
  world.pass(5s);
  CHECK(world.expired == expiries{own});
  world.close(own);
  world.pass_without_two(9700ms);
  CHECK(world.expired == expiries{own});
  world.pass_without_two(400ms);
  CHECK(world.expired == expiries{own, of_two});
}

TEST_CASE("sessions: a server that stood still has yet to read what its clients sent") {
  leader world;
  world.pass(5s);
  world.pass_without_two(2s);
  world.two().silence = 10ms;
  world.pass(100ms);
  CHECK(world.expired == expiries{own});
  world.touch(of_two);
  world.close(own);
  world.pass(5900ms);
  CHECK(world.expired == expiries{own});
  world.pass(400ms);
  CHECK(world.expired == expiries{own, of_two});
}

TEST_CASE("sessions: a server that has just come back tells first whom it heard of meanwhile") {
  leader world;
  world.pass_without_two(7s);
  world.close(own);
  world.two().silence = 0ms;
  world.two().synced_for = 50ms;
  world.pass(1s);
  CHECK(world.expired == expiries{own});
  world.two().synced_for = 1h;
  SECTION("this one") {
    world.touch(of_two);
    world.pass(5900ms);
    CHECK(world.expired == expiries{own});
  }
  SECTION("others, who may wait for as long as it was silent") {
    world.pass(2s);
    CHECK(world.expired == expiries{own, of_two});
  }
}

TEST_CASE("sessions: what was told just before the leader was lost is told to the next one") {
  session_world world{server_mode::follower};
  world.open(of_two, 6s);
  world.open(own, 6s);
  world.pass(5s);
  world.touch(own);
  world.pass(1s);
  CHECK(world.take() == lines{"touched " + std::to_string(own)});
  world.serve(server_mode::starting);
  SECTION("at once") {
    world.serve(server_mode::follower);
    CHECK(world.take() == lines{"touched " + std::to_string(own)});
  }
  SECTION("but not who was silent for its whole timeout since then") {
    world.pass(6s);
    world.serve(server_mode::follower);
    CHECK(world.take() == lines{"touched nobody"});
  }
}

TEST_CASE("sessions: a member repeats the heartbeats from before the end of its proof") {
  session_world world{server_mode::follower};
  const lines repeated{"touched " + std::to_string(own)};
  world.open(own, 40s);
  world.pass(5s);
  world.serve_with_proof(server_mode::follower, 3s);
  world.touch(own);
  world.pass(15s);
  CHECK(world.take().back() == repeated.back());
  world.serve(server_mode::starting);
  world.serve_with_proof(server_mode::follower, 3s);
  CHECK(world.take() == repeated);

  const bool report_has_arrived = GENERATE(false, true);
  if (report_has_arrived) world.serve_with_proof(server_mode::follower, 10s);
  world.pass(7s);
  world.take();
  world.serve(server_mode::starting);
  world.serve(server_mode::follower);
  CHECK(world.take() == (report_has_arrived ? lines{"touched nobody"} : repeated));
}

TEST_CASE("sessions: the time in which the leader has no proof of a quorum does not count") {
  leader world;
  const auto proof = world.serve_with_proof(server_mode::leader, 2s);
  world.pass(20s);
  CHECK(world.expired.empty());
  proof->store(proof->load() + 1h);
  world.pass(3900ms);
  CHECK(world.expired.empty());
  world.pass(500ms);
  CHECK(world.expired == expiries{own, of_two});
}

TEST_CASE("sessions: a leader that is replaced tells the next one whom it heard of last") {
  leader world;
  world.pass(5s);
  world.touch(own);
  world.take();
  // The next one may have begun while this one was cut off, and still heard its clients.
  world.serve(server_mode::starting);
  world.serve(server_mode::follower);
  CHECK(world.take() == lines{"touched " + std::to_string(own)});
}

TEST_CASE("sessions: whom a former leader was about to close is told to the next one") {
  leader world;
  world.pass(6100ms);
  REQUIRE(world.expired == expiries{own});  // it comes to nothing
  SECTION("if it was heard of when this one still led, or believed so") {
    world.touch(own);
    world.serve(server_mode::starting);
  }
  SECTION("if it was heard of when nobody led") {
    world.serve(server_mode::starting);
    world.touch(own);
  }
  world.serve(server_mode::follower);
  CHECK(world.take() == lines{"touched " + std::to_string(own)});
}

TEST_CASE("sessions: a server that stops tells first whom it heard of last") {
  session_world world{server_mode::follower};
  world.open(own, 6s);
  world.touch(own);
  CHECK(world.take().empty());
  world.component.send(role::component::stop{});
  CHECK(world.take() == lines{"touched " + std::to_string(own)});
}

TEST_CASE("sessions: a leader is told when a server is back, also if that heard of nobody") {
  session_world world{server_mode::follower};
  world.serve(server_mode::starting);
  CHECK(world.take().empty());
  world.serve(server_mode::follower);
  CHECK(world.take() == lines{"touched nobody"});
}

TEST_CASE("sessions: a new leader does not know who has a session, so any server may have it") {
  session_world world{server_mode::follower};
  world.open(of_two, 6s);
  world.serve(server_mode::leader);
  SECTION("one is not heard") {
    world.ensemble.learners.pop_back();
    world.pass(9900ms);
    CHECK(world.expired.empty());
    world.pass(200ms);
  }
  SECTION("all are") { world.pass(6300ms); }
  CHECK(world.expired == expiries{of_two});
}
