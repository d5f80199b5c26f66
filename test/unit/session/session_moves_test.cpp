// Sessions that clients go on with at another server of an ensemble. This server is 1.
#include <catch2/catch.hpp>

#include "actors/session/core/lost_zxids.hpp"
#include "test/unit/session/session_world.hpp"

using namespace troupe;
using namespace troupe::session::test;
using role::broadcast::server_mode;

namespace {

std::string of(std::uint64_t session, const std::string& what) {
  return std::to_string(session) + " " + what;
}

}  // namespace

TEST_CASE(
    "sessions: a follower asks its leader before it resumes, and the answer is the client's") {
  session_world world{server_mode::follower};
  world.open(7, 4s);
  CHECK(world.resume(7, 100, 1s) == lines{"asks for 7 as 1, 4000 ms"});
  CHECK(world.resume(7, 101) == lines{"asks for 7 as 2, 4000 ms"});
  CHECK(world.answer(1, true, 5s) == lines{"lane: 7 moved", "answer 100: resumed, 5000 ms"});
  CHECK(world.answer(1, true).empty());  // once
  CHECK(world.answer(2, false) == lines{"answer 101: expired"});
  CHECK(world.answer(3, true).empty());  // never asked
}

TEST_CASE("sessions: a zxid is lost between a restore's source and its epoch") {
  std::vector<restore_info> restores{{10, zxid::of(2, 5)}, {20, zxid::of(11, 3)}};
  for (const auto kept : {zxid::of(2, 5), zxid::of(10, 1), zxid::of(11, 3), zxid::of(20, 1)})
    CHECK_FALSE(troupe::session::is_lost(kept, restores));
  for (const auto lost : {zxid::of(2, 6), zxid::of(9, 1), zxid::of(11, 4), zxid::of(12, 0)})
    CHECK(troupe::session::is_lost(lost, restores));
  for (std::uint32_t epoch = 21; restores.size() < max_listed_restores; ++epoch)
    restores.push_back({epoch, zxid::of(epoch - 1, 1)});
  CHECK(troupe::session::is_lost(zxid::of(2, 5), restores));
  CHECK_FALSE(troupe::session::is_lost(zxid{}, restores));
  CHECK_FALSE(troupe::session::is_lost(zxid::of(11, 3), restores));
}

TEST_CASE("sessions: an answer to what a follower asked before its restart finds nobody") {
  session_world world{server_mode::follower, true, 1s};
  world.open(7, 4s);
  REQUIRE(world.resume(7, 100).size() == 1);
  CHECK(world.answer(1, false).empty());  // the first question of a process that started at 0
}

TEST_CASE("sessions: a follower that lags believes its leader, in both directions") {
  session_world world{server_mode::observer};
  world.open(7, 4s);
  world.resume(7, 100);
  CHECK(world.answer(1, false) == lines{"answer 100: expired"});
  // Not here yet.
  CHECK(world.resume(9, 101) == lines{"asks for 9 as 2, 4000 ms"});
  CHECK(world.answer(2, true) == lines{"lane: 9 moved", "answer 101: resumed, 4000 ms"});
}

TEST_CASE("sessions: a follower sends a notice only for a resume that it has verified") {
  const bool has_secret = GENERATE(true, false);
  session_world world{server_mode::follower, has_secret};
  role::tree::session_changes restored{.reset = true, .secret = {}, .changes = {}};
  restored.restores = {{10, zxid::of(2, 5)}};
  world.tree.send(std::move(restored));
  world.open(7, 4s);
  const session_id session{7};
  role::session::resume asked{1, 100, session, session_password(world.secret, session), 4s};
  asked.seen = {zxid::of(2, 5)};
  asked.wants_notice = true;
  bool is_verified = false;
  SECTION("all conditions hold") { is_verified = has_secret; }
  SECTION("the gateway wants none") { asked.wants_notice = false; }
  SECTION("the password is wrong") { asked.password = session_password("other", session); }
  SECTION("a restore has lost the zxid") { asked.seen.push_back(zxid::of(2, 6)); }
  SECTION("the timeout changes") { asked.timeout = 5s; }
  SECTION("the session is unknown") { world.close(7); }
  SECTION("there is no leader") { world.serve(server_mode::starting); }
  world.sessions.send(std::move(asked));
  CHECK(std::ranges::count(world.take(), "notice 100") == (is_verified ? 1 : 0));
}

TEST_CASE("sessions: a follower renews a heartbeat's session without claiming it") {
  session_world world{server_mode::follower};
  world.open(7, 4s);
  const auto heartbeat = [&](milliseconds timeout, const std::string& key) {
    role::session::resume asked{1, 100, {7}, session_password(key, session_id{7}), timeout};
    asked.is_heartbeat = true;
    world.sessions.send(std::move(asked));
    return world.take();
  };
  CHECK(heartbeat(4s, "another secret") == lines{"answer 100: expired"});
  SECTION("a new timeout needs a claim") {
    CHECK(heartbeat(5s, world.secret) == lines{"asks for 7 as 1, 5000 ms"});
  }
  SECTION("the leader confirms the session") {
    CHECK(heartbeat(4s, world.secret) == lines{"touched 7", "asks for 7 as 1, 0 ms"});
    CHECK(world.answer(1, true, 0ms) == lines{"answer 100: resumed, 4000 ms"});
  }
  SECTION("the report may be lost with the leader") {
    heartbeat(4s, world.secret);
    world.serve(server_mode::starting);
    world.serve(server_mode::follower);
    CHECK(std::ranges::count(world.take(), "asks for 7 as 2, 4000 ms") == 1);
    CHECK(world.answer(1, true, 0ms).empty());
  }
}

TEST_CASE("sessions: whoever has a wrong password learns nothing, and nobody is asked") {
  session_world world{server_mode::follower};
  world.open(7, 4s);
  CHECK(world.resume(7, 100, 4s, "another secret") == lines{"answer 100: expired"});
  CHECK(world.resume(8, 101, 4s, "another secret") == lines{"answer 101: expired"});
}

TEST_CASE("sessions: a follower that has not heard of the first session yet only asks for it") {
  session_world world{server_mode::follower, false};
  // Its password cannot be checked yet, so nothing is taken from anybody.
  CHECK(world.resume(7, 100) == lines{"asks for 7 as 1, 0 ms"});
  SECTION("if it lives, the key of passwords is on its way") {
    CHECK(world.answer(1, true, 0ms).empty());
    world.learn_secret();
    CHECK(world.take() == lines{"asks for 7 as 2, 4000 ms"});
    CHECK(world.answer(2, true) == lines{"lane: 7 moved", "answer 100: resumed, 4000 ms"});
  }
  SECTION("a leader that takes the question for a claim gives it to nobody") {
    CHECK(world.answer(1, true, 4s).empty());
    world.learn_secret();
    CHECK(world.take() == lines{"asks for 7 as 2, 4000 ms"});
  }
  SECTION("if it does not, it is over") {
    CHECK(world.answer(1, false) == lines{"answer 100: expired"});
  }
  SECTION("a leader that says nothing has not said no") {
    world.pass(10s);
    CHECK(world.take().empty());
    world.serve(server_mode::starting);
    world.serve(server_mode::follower);
    CHECK(world.take() == lines{"asks for 7 as 1, 0 ms", "touched nobody"});
  }
  SECTION("and if it comes to lead, it knows everything") {
    world.serve(server_mode::leader);
    // As far as it knows: another leader may have made one since.
    CHECK(world.take() == lines{"tells 1 as 2: gone"});
    CHECK(world.answer(2, false) == lines{"answer 100: expired"});
  }
}

TEST_CASE("sessions: a leader that is only asked takes the session from nobody") {
  session_world world{server_mode::leader};
  world.open(7, 4s);
  CHECK(world.claim(2, 7, 5, 0ms) == lines{"tells 2 as 5: alive, 0 ms"});
  CHECK(world.claim(2, 8, 6, 0ms) == lines{"tells 2 as 6: gone"});
}

TEST_CASE("sessions: whoever gave up a resume takes no session at the next leader") {
  session_world world{server_mode::follower};
  world.open(7, 4s);
  world.resume(7, 100);
  world.resume(7, 101);
  world.serve(server_mode::starting);
  world.withdraw(100);
  world.serve(server_mode::follower);
  CHECK(world.take() == lines{"asks for 7 as 2, 4000 ms", "touched 7"});
  CHECK(world.answer(1, true).empty());
  world.withdraw(101);
  world.serve(server_mode::starting);
  world.serve(server_mode::leader);
  CHECK(world.take().empty());
}

TEST_CASE("sessions: without a leader resumes wait, and the next one is asked again") {
  session_world world{server_mode::follower};
  world.open(7, 4s);
  world.resume(7, 100);
  world.serve(server_mode::starting);
  CHECK(world.resume(7, 101).empty());
  world.serve(server_mode::follower);
  CHECK(world.take() == lines{"asks for 7 as 1, 4000 ms", "asks for 7 as 2, 4000 ms", "touched 7"});
  world.serve(server_mode::starting);
  world.serve(server_mode::leader);
  CHECK(world.take() == lines{"7 writes through 1", "7 moved from 0 to 1", "lane: 7 moved",
                              "answer 100: resumed, 4000 ms", "7 writes through 1",
                              "answer 101: resumed, 4000 ms"});
}

TEST_CASE("sessions: who was heard of while there was no leader is told to the next, once") {
  session_world world{server_mode::follower};
  world.open(7, 4s);
  world.touch(7);
  world.touch(7);
  world.pass(50ms);
  CHECK(world.take() == lines{"touched 7"});
  world.serve(server_mode::starting);
  world.touch(7);
  world.pass(1s);
  world.touch(7);
  world.pass(1s);
  CHECK(world.take().empty());
  world.serve(server_mode::follower);
  world.pass(50ms);
  CHECK(world.take() == lines{"touched 7"});
}

TEST_CASE("sessions: ZOOKEEPER-710 the leader says who lives, and tells the server where the "
          "session was") {
  session_world world{server_mode::leader};
  world.open(of_two, 4s);
  CHECK(world.claim(3, of_two) == lines{of(of_two, "writes through 3"),
                                        of(of_two, "moved from 2 to 3"),
                                        "tells 3 as 5: alive, 4000 ms"});
  // To the same server: another connection of it, which is its own affair.
  CHECK(world.claim(3, of_two) ==
        lines{of(of_two, "writes through 3"), "tells 3 as 5: alive, 4000 ms"});
  CHECK(world.claim(3, 999) == lines{"tells 3 as 5: gone"});
}

TEST_CASE(
    "sessions: the leader's own gateways are told of what goes on elsewhere, and others back") {
  session_world world{server_mode::leader};
  world.open(own, 4s);
  CHECK(world.claim(2, own) == lines{of(own, "writes through 2"), "lane: " + of(own, "moved"),
                                     "lane: " + of(own, "moved"), "tells 2 as 5: alive, 4000 ms"});
  CHECK(world.resume(own, 100) == lines{of(own, "writes through 1"), of(own, "moved from 2 to 1"),
                                        "lane: " + of(own, "moved"),
                                        "answer 100: resumed, 4000 ms"});
  // The lane is known now: only that one is told.
  CHECK(world.claim(3, own) == lines{of(own, "writes through 3"), "lane: " + of(own, "moved"),
                                     "tells 3 as 5: alive, 4000 ms"});
}

TEST_CASE("sessions: a new leader knows no owners, so all are told, and learns them from claims") {
  session_world world{server_mode::follower};
  world.open(of_two, 4s);
  world.serve(server_mode::leader);
  CHECK(world.claim(3, of_two) ==
        lines{of(of_two, "writes through 3"), of(of_two, "moved from 0 to 3"),
              "lane: " + of(of_two, "moved"), "lane: " + of(of_two, "moved"),
              "tells 3 as 5: alive, 4000 ms"});
  CHECK(world.claim(2, of_two) == lines{of(of_two, "writes through 2"),
                                        of(of_two, "moved from 3 to 2"),
                                        "tells 2 as 5: alive, 4000 ms"});
}

TEST_CASE("sessions: one that is about to expire is resumed for its full timeout, or refused") {
  session_world world{server_mode::leader};
  world.open(of_two, 4s);
  world.pass(3999ms);
  CHECK(world.claim(3, of_two).back() == "tells 3 as 5: alive, 4000 ms");
  world.pass(3999ms);
  CHECK(world.expired.empty());
  world.pass(301ms);
  REQUIRE(world.expired == expiries{of_two});
  // It lives no more, but nobody is told before that is committed.
  CHECK(world.claim(3, of_two).empty());
  CHECK(world.resume(of_two, 100).empty());
  SECTION("it is") {
    world.close(of_two);
    CHECK(world.take() == lines{"tells 3 as 5: gone", "tells 1 as 2: gone"});
  }
  SECTION("it never is, because this leader is lost") {
    world.serve(server_mode::starting);
    world.serve(server_mode::follower);
    CHECK(world.take() == lines{"asks for " + of(of_two, "as 1, 4000 ms"), "touched nobody"});
  }
}

TEST_CASE("sessions: what others ask before this server knows that it leads is answered then") {
  session_world world{server_mode::follower};
  world.open(of_two, 4s);
  world.serve(server_mode::starting);
  CHECK(world.claim(3, of_two, 6).empty());
  world.serve(server_mode::leader);
  CHECK(world.take().back() == "tells 3 as 6: alive, 4000 ms");
  world.serve(server_mode::starting);
  CHECK(world.claim(3, of_two, 7).empty());
  world.serve(server_mode::starting);  // it did not come to lead, and who asked asks the next one
  world.serve(server_mode::leader);
  CHECK(world.take().empty());
}

TEST_CASE("sessions: timeouts of others are kept within this server's limits") {
  session_world world{server_mode::leader};
  world.open(of_two, 4s);
  CHECK(world.claim(3, of_two, 1, milliseconds::min()).back() == "tells 3 as 1: alive, 4000 ms");
  CHECK(world.claim(3, of_two, 1, milliseconds::max()) == lines{of(of_two, "gets 40000 ms")});
}

TEST_CASE("sessions: a former owner sends the connection away, in the lane that has it if known") {
  session_world world{server_mode::follower};
  world.open(of_two, 4s);
  world.others.send(role::broadcast::sessions_moved{{session_id{of_two}}});
  CHECK(world.take() == lines{"lane: " + of(of_two, "moved"), "lane: " + of(of_two, "moved")});
  world.resume(of_two, 100);
  world.answer(1, true);
  world.others.send(role::broadcast::sessions_moved{{session_id{of_two}}});
  CHECK(world.take() == lines{"lane: " + of(of_two, "moved")});
}

TEST_CASE("sessions: a server alone asks nobody and tells nobody") {
  session_world world;
  world.open(own, 4s);
  CHECK(world.resume(own, 100) ==
        lines{"lane: " + of(own, "moved"), "answer 100: resumed, 4000 ms"});
  CHECK(world.resume(own, 101, 4s, session_world::secret, 2) ==
        lines{"lane: " + of(own, "moved"), "answer 101: resumed, 4000 ms"});
  CHECK(world.resume(999, 102) == lines{"answer 102: expired"});
}

TEST_CASE("sessions: another timeout is in the history before its client hears of it") {
  session_world world{server_mode::leader};
  world.open(of_two, 4s);
  CHECK(world.claim(3, of_two, 5, 9s) == lines{of(of_two, "gets 9000 ms")});
  world.open(of_two, 9s);
  CHECK(world.take() == lines{of(of_two, "writes through 3"), of(of_two, "moved from 2 to 3"),
                              "tells 3 as 5: alive, 9000 ms"});
  // It is no new session: it stays where it is.
  CHECK(world.claim(2, of_two, 6, 9s) == lines{of(of_two, "writes through 2"),
                                               of(of_two, "moved from 3 to 2"),
                                               "tells 2 as 6: alive, 9000 ms"});
  CHECK(world.resume(of_two, 100, 5s) == lines{of(of_two, "gets 5000 ms")});
  world.open(of_two, 5s);
  CHECK(world.take().back() == "answer 100: resumed, 5000 ms");
}

TEST_CASE("sessions: who waits for another timeout is told if the session ends, or asks the next "
          "leader") {
  session_world world{server_mode::leader};
  world.open(own, 4s);
  CHECK(world.resume(own, 100, 9s) == lines{of(own, "gets 9000 ms")});
  SECTION("it ends") {
    world.claim(3, own, 5, 9s);
    world.close(own);
    CHECK(world.take() == lines{"tells 1 as 2: gone", "tells 3 as 5: gone"});
  }
  SECTION("another one leads") {
    world.serve(server_mode::starting);
    world.serve(server_mode::follower);
    CHECK(world.take() ==
          lines{"asks for " + of(own, "as 1, 9000 ms"), "touched " + std::to_string(own)});
  }
  SECTION("this one leads again") {
    world.serve(server_mode::starting);
    world.serve(server_mode::leader);
    CHECK(world.take() == lines{of(own, "gets 9000 ms")});
    world.open(own, 9s);
    CHECK(world.take().back() == "answer 100: resumed, 9000 ms");
  }
}

TEST_CASE("sessions: without space for the log a client goes on with its session as it is") {
  session_world world;
  world.open(own, 4s);
  const lines goes_on{"lane: " + of(own, "moved"), "answer 100: resumed, 4000 ms"};
  SECTION("if there is none when it comes") {
    world.serve(server_mode::standalone, false);
    CHECK(world.resume(own, 100, 9s) == goes_on);
  }
  SECTION("if there is none any more when its new timeout is to be logged") {
    CHECK(world.resume(own, 100, 9s) == lines{of(own, "gets 9000 ms")});
    world.serve(server_mode::standalone, false);
    CHECK(world.take() == goes_on);
  }
  SECTION("although it was to end: that cannot be logged either") {
    world.pass(4100ms);
    REQUIRE(world.expired == expiries{own});
    world.serve(server_mode::standalone, false);
    CHECK(world.resume(own, 100) == goes_on);
    world.serve(server_mode::standalone);
    world.pass(3900ms);
    CHECK(world.expired == expiries{own});
    world.pass(300ms);
    CHECK(world.expired == expiries{own, own});
  }
}

TEST_CASE("sessions: of timeouts that change faster than the history, the last one holds") {
  session_world world{server_mode::leader};
  world.open(of_two, 4s);
  CHECK(world.resume(of_two, 100, 9s) == lines{of(of_two, "gets 9000 ms")});
  CHECK(world.resume(of_two, 101, 5s).empty());
  world.open(of_two, 9s);
  CHECK(world.take().back() == of(of_two, "gets 5000 ms"));
  world.open(of_two, 5s);
  CHECK(world.take().back() == "answer 101: resumed, 5000 ms");
  world.pass(4900ms);
  CHECK(world.expired.empty());
  world.pass(400ms);  // The leader waits for the report of the session's former member.
  CHECK(world.expired == expiries{of_two});
}

TEST_CASE("sessions: a wish that its client gave up does not shorten the session afterwards") {
  session_world world{server_mode::leader};
  world.open(of_two, 9s);
  CHECK(world.claim(3, of_two, 5, 4s) == lines{of(of_two, "gets 4000 ms")});
  // Where the client goes then, it gets what the session still has. But not for long.
  CHECK(world.resume(of_two, 100, 9s).empty());
  world.open(of_two, 4s);
  CHECK(world.take().back() == of(of_two, "gets 9000 ms"));
  world.open(of_two, 9s);
  CHECK(world.take().back() == "answer 100: resumed, 9000 ms");
}

TEST_CASE("sessions: the next leader has the timeout of the history") {
  session_world world{server_mode::follower};
  world.open(of_two, 4s);
  world.open(of_two, 9s);
  world.serve(server_mode::leader);
  world.pass(8900ms);
  CHECK(world.expired.empty());
  world.pass(400ms);
  CHECK(world.expired == expiries{of_two});
  // A session that is about to end is not brought back by a timeout that comes late.
  world.open(of_two, 12s);
  CHECK(world.claim(3, of_two).empty());
  world.close(of_two);
  CHECK(world.take() == lines{"tells 3 as 5: gone"});
}
