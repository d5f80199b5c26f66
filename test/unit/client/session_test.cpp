// Native sessions of the client library, against whole servers in the simulator.
#include "test/unit/client/client_world.hpp"

using namespace troupe;
using namespace troupe::test;
using client::fault;

TEST_CASE("client session: operations of all kinds, on many seeds") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    client_world world{seed};
    world.open();
    CHECK(world.session->timeout() == 10s);
    const auto made = world.run(world.create("/a", "one"));
    REQUIRE(made.ok());
    CHECK(made.writes.front().path == "/a");
    CHECK(made.writes.front().stat.czxid == made.zxid);
    const auto got = world.run(read_op{get_data_op{"/a"}}, client::freshness::linearizable());
    CHECK(got.read.data.view() == "one");
    CHECK(got.read.stat.data_length == 3);
    const auto again = world.run(world.create("/a"));
    CHECK(again.why.what == fault::node_exists);
    CHECK(again.why.path == "/a");
    CHECK(again.writes.empty());
    const auto page = world.run(client::list_op{"/", "a", "", 10, true, true});
    REQUIRE(page.page.entries.size() == 1);
    CHECK(page.page.entries.front().data.view() == "one");
    const auto multi = world.run(
        write_op{multi_op{{create_op{"/b", blob{"x"}, {{permission_all, {"world", "anyone"}}}},
                           delete_op{"/none"}}}});
    CHECK(multi.why.what == fault::no_node);
    REQUIRE(multi.writes.size() == 2);
    CHECK(multi.writes[0].error == error_code::ok);
    CHECK(world.run(write_op{create_session_op{}}).why.what == fault::bad_arguments);
    CHECK(world.session->seen() >= made.zxid);
    CHECK(world.states == std::vector{session_state::connected});
  }
}

TEST_CASE("client session: what only the native protocol has") {
  client_world world{3};
  world.open(20s);
  const auto sessions = world.run(read_op{list_sessions_op{}}).read.sessions;
  REQUIRE(sessions.size() == 1);
  CHECK(sessions.front().timeout == 20s);
  CHECK(sessions.front().session == world.session->id());
  CHECK(sessions.front().timeout == world.session->timeout());
  const acl open{{permission_all, {"world", "anyone"}}};
  script_op script;
  script.steps.push_back({create_with_parents_op{create_op{"/p/q/r", blob{"5"}, open}, open}});
  script.steps.push_back({add_op{"/p/q/r", 37}});
  script.steps.push_back({choose_op{{{check_absent_op{"/p"}}},
                                    {{create_op{"/wrong", blob{}, open}}},
                                    {{create_if_absent_op{create_op{"/right", blob{}, open}}}}}});
  const auto done = world.run(write_op{script});
  REQUIRE(done.ok());
  REQUIRE(done.writes.size() == 4);
  CHECK(done.writes[0].path == "/p/q/r");
  CHECK(done.writes[0].number == 2);
  CHECK(done.writes[1].number == 42);
  CHECK(done.writes[2].number == 0);
  CHECK(done.writes[3].path == "/right");
  script_op fenced;
  fenced.steps.push_back({set_data_op{"/p", blob{"new"}}});
  fenced.steps.push_back({guard_op{"/p", zxid{done.zxid.value + 1}}});
  fenced.steps.push_back({delete_op{"/right"}});
  const auto refused = world.run(write_op{fenced});
  CHECK(refused.why.what == fault::fenced);
  CHECK(refused.why.path == "/p");
  CHECK(world.run(read_op{get_data_op{"/p"}}).read.data.view() == "");
  script_op most;
  most.steps.push_back({delete_tree_op{"/p", 2}});
  const auto too_many = world.run(write_op{most});
  CHECK(too_many.why.what == fault::limit_exceeded);
  CHECK(too_many.why.limit == 2);
  most.steps.front() = {delete_tree_op{"/p", 3}};
  CHECK(world.run(write_op{most}).writes.front().number == 3);
}

TEST_CASE("client session: it goes on where it was when the server comes back") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    client_world world{seed};
    world.open(20s);
    const auto id = world.session->id();
    REQUIRE(world.run(world.create("/mine", "0", node_kind::ephemeral)).ok());
    REQUIRE(world.run(read_op{get_data_op{"/mine", true}}).ok());
    REQUIRE(world.run(read_op{add_watch_op{"/", watch_mode::persistent_recursive}}).ok());
    std::vector<kj::Promise<client::answer>> under_way;
    for (int i = 0; i < 50; ++i)
      under_way.push_back(world.session->submit(world.create("/n" + std::to_string(i))));
    world.sim.run_for(nanoseconds{world.sim.random().below(2'000'000)});
    world.restart(0);
    // Each was done once, whatever the crash came between.
    for (auto& one : under_way)
      CHECK(world.wait(kj::mv(one)).ok());
    CHECK(world.session->id() == id);
    CHECK(world.run(read_op{get_data_op{"/mine"}}).ok());
    world.events.clear();
    CHECK(world.run(write_op{set_data_op{"/mine", blob{"1"}}}).ok());
    REQUIRE_FALSE(world.events.empty());
    CHECK(world.events.back() == "3 /mine");
    CHECK(world.states == std::vector{session_state::connected, session_state::suspended,
                                      session_state::connected});
  }
}

TEST_CASE("client session: of very many writes that are asked again none is done twice") {
  client_world world{21};
  world.open();
  REQUIRE(world.run(client_world::create("/n", "0")).ok());
  constexpr int writes = 300;
  std::vector<kj::Promise<client::answer>> answers;
  script_op add;
  add.steps.push_back({add_op{"/n", 1}});
  // They reach the server, and its answers are lost.
  world.sim.network().cut("host", "client");
  for (int i = 0; i < writes; ++i)
    answers.push_back(world.session->submit(write_op{add}));
  REQUIRE(
      world.sim.run_until([&] { return world.session->state() == session_state::suspended; }, 60s));
  world.sim.network().heal("host", "client");
  for (int i = 0; i < writes; ++i) {
    const auto got = world.wait(kj::mv(answers[i]));
    if (i < writes - 128)
      REQUIRE(got.why.what == client::fault::connection_lost);
    else
      REQUIRE((got.ok() && got.writes.at(0).number == i + 1));
  }
  CHECK(world.run(read_op{get_data_op{"/n"}}).read.data.view() == "300");
}

TEST_CASE("client session: cut off, it knows that it is lost before any server gives it up") {
  client_world world{4};
  world.open(4s);
  REQUIRE(world.run(world.create("/mine", "", node_kind::ephemeral)).ok());
  world.sim.run_for(30s);  // it keeps itself alive
  CHECK(world.session->state() == session_state::connected);
  client_world* const both = &world;
  const auto cut_at = world.sim.now();
  world.sim.network().part("client", "host");
  auto waiting = world.session->submit(read_op{get_data_op{"/"}});
  REQUIRE(world.sim.run_until([&] { return both->session->state() == session_state::lost; }, 60s));
  CHECK(world.sim.now() - cut_at <= 4s + 2ms);
  CHECK(world.wait(kj::mv(waiting)).why.what == fault::session_lost);
  CHECK(world.run(read_op{get_data_op{"/"}}).why.what == fault::session_lost);

  // The server has not given it up yet; a little later it has.
  world.sim.network().heal("client", "host");
  world.open(10s);
  CHECK(world.run(read_op{exists_op{"/mine"}}).ok());
  world.sim.run_for(6s);
  CHECK(world.run(read_op{exists_op{"/mine"}}).why.what == fault::no_node);
}

TEST_CASE("client session: what fails after it is lost is not the reason") {
  client_world world{42};
  world.open(4s);
  world.sim.network().part("client", "host");
  const auto read = world.session->submit(read_op{get_data_op{"/"}});
  const auto is_lost = [&] { return world.session->state() == session_state::lost; };
  REQUIRE(world.sim.run_until(is_lost, 60s));
  world.sim.run_for(2s);  // it was just trying to connect again
  CHECK(world.session->last_failure() ==
        "no server confirmed the session within its timeout; check the servers and the network");
}

TEST_CASE("client session: closed while it connects, it leaves none behind") {
  client_world world{43};
  world.open();
  world.sim.network().part("other", "host");
  client::session other{
      client::environment{world.sim.network().host("other"), world.sim.kj_timer(), 1}, world.how};
  world.sim.run_for(100ms);
  CHECK(world.wait(other.close()).what == fault::none);
  world.sim.network().heal("other", "host");
  world.sim.run_for(1s);
  CHECK(world.run(read_op{list_sessions_op{}}).read.sessions.size() == 1);
}

TEST_CASE("client session: without retry_writes, an interrupted write is not repeated") {
  client_world world{7};
  world.how.retry_writes = false;
  world.open(20s);
  auto write = world.session->submit(world.create("/once"));
  world.restart(0);
  CHECK(world.wait(kj::mv(write)).why.what == fault::connection_lost);
  CHECK(world.run(read_op{get_data_op{"/once"}}).why.what == fault::no_node);
}

TEST_CASE("client session: it knows why it is not connected") {
  client_world world{41, 3};
  world.servers[1]->crash();
  world.servers[2]->crash();
  client::settings how;
  how.servers = {"s1:2190"};
  client::session alone{
      client::environment{world.sim.network().host("client"), world.sim.kj_timer(), 1}, how};
  CHECK(alone.last_failure().empty());
  // The member that is left has no leader, and answers nobody.
  CHECK(world.sim.run_until(
      [&] { return alone.last_failure().find("no leader") != std::string::npos; }, 60s));
  CHECK(alone.state() == session_state::connecting);
}

TEST_CASE("client session: closing waits for what was submitted, and ends the session") {
  client_world world{5};
  world.open();
  REQUIRE(world.run(world.create("/mine", "", node_kind::ephemeral)).ok());
  auto last = world.session->submit(world.create("/last"));
  bool closed = false;
  const auto task = world.session->close()
                        .then([&](client::problem&&) { closed = true; })
                        .eagerlyEvaluate(nullptr);
  CHECK(world.run(read_op{get_data_op{"/"}}).why.what == fault::session_lost);
  REQUIRE(world.sim.run_until([&] { return closed; }, 10s));
  CHECK(world.wait(kj::mv(last)).ok());
  CHECK(world.states.back() == session_state::closed);
  world.open();
  CHECK(world.run(read_op{exists_op{"/last"}}).ok());
  CHECK(world.run(read_op{exists_op{"/mine"}}).why.what == fault::no_node);
}

TEST_CASE("client session: too many that wait are refused") {
  client_world world{6};
  world.how.max_waiting = 3;
  world.open();
  std::vector<kj::Promise<client::answer>> all;
  for (int i = 0; i < 4; ++i)
    all.push_back(world.session->submit(read_op{get_data_op{"/"}}));
  CHECK(world.wait(kj::mv(all[3])).why.what == fault::too_many_waiting);
  for (int i = 0; i < 3; ++i)
    CHECK(world.wait(kj::mv(all[static_cast<std::size_t>(i)])).ok());
}

TEST_CASE("client session: what is too large for any message is refused, and only that") {
  client_world world{8};
  world.open();
  const auto id = world.session->id();
  auto large = world.session->submit(client_world::create("/large", std::string(6 << 20, 'x')));
  auto behind = world.session->submit(client_world::create("/small"));
  const auto refused = world.wait(kj::mv(large));
  CHECK(refused.why.what == fault::too_large);
  CHECK(refused.why.size > refused.why.limit);
  CHECK(world.wait(kj::mv(behind)).ok());
  CHECK(world.session->id() == id);
}

TEST_CASE("client session: identities, and wrong ones") {
  client_world world{7};
  world.open();
  REQUIRE(world
              .run(write_op{
                  create_op{"/secret",
                            blob{"x"},
                            {{permission_all, {"digest", "ada:mrxbS5mMgmC8K+5r9KSlzvX6QnY="}}}}})
              .ok());
  CHECK(world.run(read_op{get_data_op{"/secret"}}).why.what == fault::no_auth);
  std::optional<client::problem> why;
  const auto task = world.session->authenticate({"nonsense", "x"})
                        .then([&](client::problem&& one) { why = std::move(one); })
                        .eagerlyEvaluate(nullptr);
  REQUIRE(world.sim.run_until([&] { return why.has_value(); }, 10s));
  CHECK(why->what == fault::auth_failed);
}

TEST_CASE("client session: an ensemble loses one member after the other, the session goes on") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    client_world world{seed, 3};
    world.open(30s);
    const auto id = world.session->id();
    REQUIRE(world.run(world.create("/count", "0")).ok());
    int counted = 0;
    for (std::size_t round = 0; round < 6; ++round) {
      const auto which = round % 3;
      std::vector<kj::Promise<client::answer>> under_way;
      for (int i = 0; i < 20; ++i) {
        script_op add;
        add.steps.push_back({add_op{"/count", 1}});
        under_way.push_back(world.session->submit(write_op{add}));
      }
      world.sim.run_for(nanoseconds{world.sim.random().below(3'000'000)});
      world.restart(which);
      for (auto& one : under_way)
        counted += world.wait(kj::mv(one)).ok() ? 1 : 0;
      REQUIRE(world.sim.run_until([&] { return world.servers[which]->ready(); }, 30s));
    }
    CHECK(counted == 120);
    const auto sum = world.run(read_op{get_data_op{"/count"}}, client::freshness::linearizable());
    CHECK(sum.read.data.view() == "120");
    CHECK(world.session->id() == id);
  }
}

TEST_CASE("client session: at a member that is cut off it is lost before others see it end") {
  // `sync_limit` is 2 s: for so long that member answers, twice the session's timeout.
  client_world world{GENERATE(range<std::uint64_t>(1, 4)), 3};
  const auto member = GENERATE(0U, 1U, 2U);
  const auto servers = world.how.servers;
  world.how.servers = {servers[member]};
  world.open(1s);
  REQUIRE(world.run(client_world::create("/held", "", node_kind::ephemeral)).ok());
  const auto holder = std::move(world.session);
  world.how.servers = {servers[(member + 1) % 3]};
  world.open(20s);
  for (const auto other : {(member + 1) % 3, (member + 2) % 3}) {
    const auto one = "s" + std::to_string(member + 1), two = "s" + std::to_string(other + 1);
    world.sim.network().cut(one, two);
    world.sim.network().cut(two, one);
  }
  for (int i = 0; i < 400 && world.run(read_op{get_data_op{"/held"}}).ok(); ++i)
    world.sim.run_for(50ms);
  REQUIRE(world.run(read_op{get_data_op{"/held"}}).why.what == fault::no_node);
  CHECK(holder->state() == session_state::lost);
}
