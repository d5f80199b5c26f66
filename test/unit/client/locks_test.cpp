// The client library's locks, against whole servers with the real plugin, through crashes.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <lock.capnp.h>

#include <troupe/client/lock.hpp>
#include <troupe/client/recipe.hpp>

#include "test/unit/client/lock_world.hpp"

using namespace troupe;
using namespace troupe::test;
using client::acquired;
using client::lock_fault;
using client::lock_problem;

TEST_CASE("client locks: one holds, one waits, tokens grow") {
  lock_world world{1};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  CHECK(first.got.locks().front().path == "/locks/a");
  CHECK(world.wait(world.acquire("two", 0ms)).why.what == lock_fault::busy);
  CHECK(world.wait(world.acquire("two", 100ms)).why.what == lock_fault::timed_out);
  auto second = world.acquire("two");
  world.until_claims(2);
  const auto all = world.wait(world.locks->claims("/locks/a")).claims;
  CHECK((all[0].holds && !all[1].holds));
  CHECK(all[0].token == first.got.token());
  CHECK(all[0].session == world.session->id());
  CHECK(all[0].data == "of one");
  CHECK(world.wait(first.got.release()).ok());
  CHECK(world.wait(first.got.release()).ok());
  auto got = world.wait(kj::mv(second));
  REQUIRE(got.why.ok());
  CHECK(got.got.token() > all[0].token);
  got.got = {};  // dropping it is enough
  world.until_claims(0);
}

TEST_CASE("client locks: the first calls of a connection are made in order") {
  lock_world world{27};
  // Some while the mount is asked for, some when it is known.
  std::vector<kj::Promise<acquired>> asked;
  std::vector<std::string> owners;
  for (int i = 0; i < 40; ++i) {
    owners.push_back(std::to_string(i));
    asked.push_back(world.acquire(owners.back().c_str()));
    world.sim.run_for(100us);
  }
  world.until_claims(owners.size());
  const auto line = world.wait(world.locks->claims("/locks/a")).claims;
  for (std::size_t i = 0; i < line.size(); ++i)
    CHECK(line[i].data == "of " + owners[i]);
}

TEST_CASE("client locks: who asks again in the callback that has the lease gives the lock up") {
  lock_world world{28};
  world.claims();  // the mount is known from now on
  zxid first;
  auto again = world.wait(world.acquire("one").then([&](acquired&& one) {
    first = one.got.token();
    return world.acquire("one");
  }));
  REQUIRE(again.why.ok());
  CHECK(again.got.token() > first);
}

TEST_CASE("client locks: the longest wait that there is does not end by itself") {
  lock_world world{26};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  auto second = world.acquire("two", milliseconds::max());
  world.sim.run_for(60s);  // thrice the session's timeout
  CHECK(world.claims() == 2);
  CHECK(world.wait(first.got.release()).ok());
  CHECK(world.wait(kj::mv(second)).why.ok());
}

TEST_CASE("client locks: who takes turns with nobody waits for the disk once in each") {
  lock_world world{24};
  const auto take_turn = [&] { REQUIRE(world.wait(world.acquire("one")).why.ok()); };
  take_turn();
  world.sim.run_for(1s);
  const auto before = world.servers[0]->disk().syncs();
  constexpr std::uint64_t turns = 50;
  for (std::uint64_t i = 0; i < turns; ++i)
    take_turn();
  CHECK(world.servers[0]->disk().syncs() - before == turns);
}

TEST_CASE("client locks: several, permits, and what is wrong") {
  lock_world world{2};
  auto both = world.wait(world.locks->acquire({{"/locks/x"}, {"/locks/y"}}, {0ms, "one"}));
  REQUIRE(both.why.ok());
  CHECK(both.got.locks().size() == 2);
  CHECK(world.wait(both.got.release()).ok());
  CHECK(world.wait(world.locks->acquire({{"/elsewhere"}})).why.what == lock_fault::bad_path);
  auto some = world.wait(world.locks->acquire_permits("/locks/p", 2, 3, {0ms, "one"}));
  REQUIRE(some.why.ok());
  CHECK(world.wait(world.locks->acquire_permits("/locks/p", 2, 3, {0ms, "two"})).why.what ==
        lock_fault::busy);
  CHECK(world.wait(some.got.release()).ok());
  CHECK(world.wait(world.locks->acquire_permits("/locks/p", 2, 3, {0ms, "two"})).why.ok());
  client::locks nowhere{*world.session, "/nothing"};
  const auto none = world.wait(nowhere.acquire({{"/nothing/a"}}));
  CHECK(none.why.what == lock_fault::failed);
  CHECK(none.why.text.find("/nothing") != std::string::npos);
}

TEST_CASE("client recipes: answers move the session on, and refusals have their fields") {
  lock_world world{3, 1, ", max_calls_per_session: 1"};
  const auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  CHECK(world.session->seen() >= first.got.token());
  const auto second = world.acquire("two");
  world.sim.run_for(100ms);
  auto locks = client::recipe<api::Locks>(*world.session, "/locks");
  const auto why = world.wait(
      locks.claimsRequest().send().then([](auto&&) { return client::problem{}; },
                                        [](kj::Exception&& e) { return client::problem_of(e); }));
  CHECK(why.what == client::fault::throttled);
  CHECK((why.path == "/locks" && why.limit == 1 && why.size == 2));
  CHECK(why.text.starts_with("too many calls of this session"));
}

TEST_CASE(
    "client locks: who holds goes on, and who waits keeps its place, when the server crashes") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    lock_world world{seed};
    auto first = world.wait(world.acquire("one"));
    REQUIRE(first.why.ok());
    bool lost = false;
    const auto watching =
        first.got.lost().then([&](lock_problem&&) { lost = true; }).eagerlyEvaluate(nullptr);
    auto second = world.acquire("two");
    auto third = world.acquire("three");
    world.sim.run_for(nanoseconds{world.sim.random().below(20'000'000)});
    world.restart(0);
    world.until_claims(3);
    world.restart(0);
    world.until_claims(3);
    CHECK_FALSE(lost);
    CHECK(world.wait(first.got.release()).ok());
    auto next = world.wait(kj::mv(second));
    REQUIRE(next.why.ok());
    next.got = {};
    CHECK(world.wait(kj::mv(third)).why.ok());
  }
}

TEST_CASE("client locks: what is dropped without a connection is given back in the next") {
  lock_world world{3};
  auto first = world.wait(world.acquire("one"));
  auto second = world.acquire("two");
  auto third = world.acquire("three");
  world.until_claims(3);
  world.servers[0]->crash();
  world.sim.run_for(100ms);
  second = nullptr;
  first.got = {};
  world.servers[0]->start(world.plans[0]->plan());
  world.until_claims(1);
  CHECK(world.wait(kj::mv(third)).why.ok());
}

TEST_CASE("client locks: a lease goes on where the next leader has another key for tokens") {
  std::string folder = (std::filesystem::temp_directory_path() / "troupe-key-XXXXXX").string();
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  const auto file = folder + "/lock.key";
  const auto write_key = [&](char digit) { std::ofstream{file} << std::string(64, digit); };
  write_key('1');
  {
    lock_world world{27, 1, ", token_key_file: \"" + file + "\""};
    const auto held = world.wait(world.acquire("one"));
    REQUIRE(held.why.ok());
    const auto sign = [&] { return world.wait(world.locks->sign("/locks/a", held.got.token())); };
    const auto first = sign();
    CHECK(first.text.starts_with("f1." + std::to_string(held.got.token().value) + "."));
    write_key('2');
    world.restart(0);
    world.sim.run_for(1s);
    const auto second = sign();
    CHECK(second.why.ok());
    CHECK(second.text != first.text);
    CHECK(world.wait(world.locks->sign("/locks/b", held.got.token())).why.what ==
          lock_fault::not_held);
  }
  std::filesystem::remove_all(folder);
}

TEST_CASE("client locks: what a lost connection kept held for nobody is counted") {
  lock_world world{26, 1, " }\n  http: { type: gateway.http, listen: \"host:2180\""};
  const auto orphans = [&] {
    auto stream = world.wait(world.sim.network().connect("client", "host", 2180));
    const std::string request = "GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    world.wait(stream->write(request.data(), request.size()).then([] { return true; }));
    const std::string page = world.wait(stream->readAllText()).cStr();
    const auto line = page.find("\nlock_orphans_total{");
    REQUIRE(line != std::string::npos);
    return std::stoi(page.substr(page.find("} ", line) + 2));
  };
  auto kept = world.wait(world.locks->acquire({{"/locks/b"}}, {}));
  auto dropped = world.wait(world.acquire("one"));
  REQUIRE((kept.why.ok() && dropped.why.ok()));
  world.servers[0]->crash();
  world.sim.run_for(100ms);
  dropped.got = {};
  world.servers[0]->start(world.plans[0]->plan());
  world.until_claims(0);
  CHECK(orphans() == 1);
  kept.got = {};
  world.sim.run_for(1s);
  CHECK(orphans() == 1);
}

TEST_CASE("client locks: a wait that ends without a connection leaves nothing behind") {
  lock_world world{25};
  auto first = world.wait(world.acquire("one"));
  auto second = world.acquire("two", 2s);
  world.until_claims(2);
  world.servers[0]->crash();
  world.sim.run_for(3s);
  world.servers[0]->start(world.plans[0]->plan());
  CHECK(world.wait(kj::mv(second)).why.what == lock_fault::timed_out);
  world.until_claims(1);
  CHECK(world.wait(first.got.release()).ok());
  CHECK(world.wait(world.acquire("three", 1s)).why.ok());
}

TEST_CASE("client locks: an election is observed term by term") {
  lock_world world{8, 3};
  world.leader();
  auto news = world.locks->observe("/locks/a").eagerlyEvaluate(nullptr);
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  auto known = world.wait(kj::mv(news));
  REQUIRE(known.why.ok());
  CHECK(known.token == first.got.token());
  CHECK(known.data == "of one");
  CHECK(known.session == world.session->id());
  CHECK(world.wait(world.locks->observe("/locks/a", known, 0ms)).why.what == lock_fault::timed_out);
  // The same term with other data.
  news = world.locks->observe("/locks/a", known).eagerlyEvaluate(nullptr);
  REQUIRE(world.wait(world.locks->proclaim("/locks/a", known.token, "at your service")).ok());
  known = world.wait(kj::mv(news));
  CHECK(known.token == first.got.token());
  CHECK(known.data == "at your service");
  // Two terms while nobody asks.
  REQUIRE(world.wait(first.got.release()).ok());
  auto second = world.wait(world.acquire("two"));
  REQUIRE(world.wait(second.got.release()).ok());
  auto third = world.wait(world.acquire("three"));
  const auto passed = world.wait(world.locks->observe("/locks/a", known));
  CHECK(passed.token > known.token);
  CHECK(passed.token < third.got.token());
  const auto present = world.wait(world.locks->observe("/locks/a", passed));
  CHECK(present.token == third.got.token());
  CHECK_FALSE((passed.overrun || present.overrun));
  CHECK(to_string(lock_fault::foreign_waits) == "foreign waits");
}

TEST_CASE("client recipes: a lease is gone when a new connection finds that it was taken away") {
  lock_world world{4};
  auto request = client::recipe<api::Locks>(*world.session, "/locks").acquireRequest();
  request.initCall().setTimeoutMs(-1);
  request.initLocks(1)[0].setPath("/locks/a");
  bool gone = false;
  const auto held = request.send()
                        .then([](auto&& answer) {
                          auto lease = answer.getOutcome().getGranted().getLease();
                          auto end = lease.whenResolved();
                          return end.attach(kj::mv(lease));
                        })
                        .catch_([&](kj::Exception&&) { gone = true; })
                        .eagerlyEvaluate(nullptr);
  world.until_claims(1);
  const auto token = world.wait(world.locks->claims("/locks/a")).claims.at(0).token;
  REQUIRE(world.wait(world.locks->revoke("/locks/a", token, true)).ok());
  CHECK_FALSE(gone);
  world.restart(0);
  REQUIRE(world.sim.run_until([&] { return gone; }, 60s));
  world.until_claims(0);  // asking for it again has taken nothing
}

TEST_CASE("client locks: who waits for the end of a lease does not hold it") {
  lock_world world{5};
  auto first = world.wait(world.acquire("one"));
  std::optional<lock_problem> why;
  const auto watching = first.got.lost()
                            .then([&](lock_problem&& one) { why = std::move(one); })
                            .eagerlyEvaluate(nullptr);
  first.got = {};
  world.until_claims(0);
  REQUIRE(why.has_value());
  CHECK(why->what == lock_fault::not_held);

  auto second = world.wait(world.acquire("two"));
  why.reset();
  const auto again = second.got.lost()
                         .then([&](lock_problem&& one) { why = std::move(one); })
                         .eagerlyEvaluate(nullptr);
  CHECK(world.wait(second.got.release()).ok());
  CHECK(why.has_value());
  world.sim.run_for(100ms);  // until the client knows that nothing is to be taken back
  world.restart(0);
  // Nobody asks for it again: somebody else gets it at once, all the time.
  for (int i = 0; i < 20; ++i) {
    auto other = world.wait(world.acquire("three", 0ms));
    REQUIRE(other.why.ok());
    CHECK(world.wait(other.got.release()).ok());
  }
}

TEST_CASE("client locks: a server that is too busy for all at once takes no lease away") {
  // One of these calls always waits for locks that are taken away.
  lock_world world{6, 1, ", max_calls_per_session: 3"};
  std::vector<acquired> all;
  int lost = 0;
  std::vector<kj::Promise<void>> watching;
  for (int i = 0; i < 12; ++i) {
    const auto path = "/locks/n" + std::to_string(i);
    all.push_back(world.wait(world.locks->acquire({{path}}, {0ms, "one"})));
    REQUIRE(all.back().why.ok());
    watching.push_back(
        all.back().got.lost().then([&](lock_problem&&) { ++lost; }).eagerlyEvaluate(nullptr));
  }
  const auto held = [&] {
    std::size_t count = 0;
    for (int i = 0; i < 12; ++i)
      count += world.wait(world.locks->claims("/locks/n" + std::to_string(i))).claims.size();
    return count;
  };
  world.restart(0);
  world.sim.run_for(5s);
  CHECK(lost == 0);
  CHECK(held() == 12);
  world.servers[0]->crash();
  world.sim.run_for(100ms);
  watching.clear();
  all.clear();
  world.servers[0]->start(world.plans[0]->plan());
  world.sim.run_for(5s);
  CHECK(held() == 0);
}

TEST_CASE("client locks: what was given up is not done later, unless it can be given back") {
  lock_world world{7};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  world.sim.network().part("client", "host");
  auto handed = world.locks->transfer("/locks/a", first.got.token(), world.session->id(), "two")
                    .eagerlyEvaluate(nullptr);
  auto wanted = world.acquire("three");
  world.sim.run_for(50ms);  // into a connection that nobody hears of
  handed = nullptr;
  wanted = nullptr;
  world.servers[0]->crash();
  world.sim.network().heal("client", "host");
  world.servers[0]->start(world.plans[0]->plan());
  world.sim.run_for(5s);
  const auto all = world.wait(world.locks->claims("/locks/a")).claims;
  REQUIRE(all.size() == 1);
  CHECK(all[0].token == first.got.token());
}

TEST_CASE("client locks: what is dropped while the lead is lost is given back") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    lock_world world{seed, 3};
    auto first = world.wait(world.acquire("one"));
    REQUIRE(first.why.ok());
    const auto own = world.leader();
    const auto before = nanoseconds{world.sim.random().below(2'000'000)};
    const auto after = nanoseconds{world.sim.random().below(2'000'000)};
    if (seed % 2 == 0) first.got = {};
    world.sim.run_for(before);
    for (std::size_t i = 0; i < 3; ++i)
      if (i != own) world.servers[i]->crash();
    world.sim.run_for(after);
    first.got = {};
    world.sim.run_for(50ms);
    for (std::size_t i = 0; i < 3; ++i)
      if (i != own) world.servers[i]->start(world.plans[i]->plan());
    world.until_claims(0);
  }
}

TEST_CASE("client locks: in an ensemble, while one leader after the other crashes") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    lock_world world{seed, 3};
    zxid before;
    for (int round = 0; round < 4; ++round) {
      CAPTURE(round);
      auto first = world.wait(world.acquire("one"));
      REQUIRE(first.why.ok());
      CHECK(first.got.token() > before);
      before = first.got.token();
      auto second = world.acquire("two");
      world.sim.run_for(nanoseconds{world.sim.random().below(20'000'000)});
      const auto which = world.leader();
      world.servers[which]->crash();
      CHECK(world.wait(first.got.release()).ok());
      auto next = world.wait(kj::mv(second));
      REQUIRE(next.why.ok());
      CHECK(next.got.token() > before);
      before = next.got.token();
      world.servers[which]->start(world.plans[which]->plan());
      next.got = {};
      world.until_claims(0);
    }
  }
}

TEST_CASE("client locks: a holder hears that it is to give up, and has time for that") {
  lock_world world{21, 3};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  const auto token = first.got.token();
  CHECK(world.wait(world.locks->await_revoke("/locks/a", token, 0ms)).why.what ==
        lock_fault::timed_out);
  auto hears = world.locks->await_revoke("/locks/a", token).eagerlyEvaluate(nullptr);
  auto revoked = world.locks->revoke("/locks/a", token, true, 20s).eagerlyEvaluate(nullptr);
  const auto asked = world.wait(kj::mv(hears));
  REQUIRE(asked.why.ok());
  CHECK(asked.by == world.session->id());
  CHECK((asked.left > 15s && asked.left <= 20s));
  CHECK(world.claims() == 1);
  CHECK(world.wait(first.got.release()).ok());
  CHECK(world.wait(kj::mv(revoked)).ok());
  CHECK(world.wait(world.locks->await_revoke("/locks/a", token)).why.what == lock_fault::not_held);
}

TEST_CASE("client locks: who does not give up loses the lock, whoever leads by then") {
  lock_world world{22, 3};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  const auto token = first.got.token();
  auto next = world.acquire("two");
  auto revoked = world.locks->revoke("/locks/a", token, true, 20s).eagerlyEvaluate(nullptr);
  REQUIRE(world.wait(world.locks->await_revoke("/locks/a", token)).why.ok());
  for (std::size_t i = 0; i < world.servers.size(); ++i) {
    world.restart(i);
    world.until_claims(2);
  }
  const auto still = world.wait(world.locks->await_revoke("/locks/a", token));
  REQUIRE(still.why.ok());
  CHECK(world.wait(kj::mv(revoked)).ok());
  CHECK(world.wait(kj::mv(next)).why.ok());
}

TEST_CASE("client locks: a multi is done with the token of the holder only") {
  lock_world world{23};
  auto first = world.wait(world.acquire("one"));
  auto second = world.acquire("two");
  world.until_claims(2);
  const auto all = world.wait(world.locks->claims("/locks/a")).claims;
  const auto with = [&](const std::string& path, zxid token) {
    script_op script;
    script.steps.push_back({guard_op{path, token}});
    script.steps.push_back({check_absent_op{"/nothing"}});
    return world.run(write_op{std::move(script)}).why.what;
  };
  CHECK(with("/locks/a", first.got.token()) == client::fault::none);
  CHECK(with("/locks/a", all.at(1).token) == client::fault::fenced);
  CHECK(with(all.at(1).node, all.at(1).token) == client::fault::fenced);
  const auto former = first.got.token();
  CHECK(world.wait(first.got.release()).ok());
  CHECK(with("/locks/a", former) == client::fault::fenced);
}
