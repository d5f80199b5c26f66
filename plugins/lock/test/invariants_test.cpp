/// Planted bugs break the lock's invariants, but no request and no content of the tree does.

#include <catch2/catch.hpp>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <functional>

#include <troupe/base/check.hpp>
#include <troupe/base/prng.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/invariants.hpp"
#include "support/desk_driver.hpp"
#include "support/seeds.hpp"
#include "support/world.hpp"

using namespace locks;
using namespace locks::test;

namespace {

/// Runs `body` with audits in a child process. Returns its standard error if it aborts.
std::string abort_message(const std::function<void()>& body) {
  std::array<int, 2> pipe_ends{};
  REQUIRE(pipe(pipe_ends.data()) == 0);
  const auto child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    const rlimit no_core_file{0, 0};
    (void)setrlimit(RLIMIT_CORE, &no_core_file);
    (void)dup2(pipe_ends[1], STDERR_FILENO);
    (void)std::signal(SIGABRT, SIG_DFL);
    troupe::enable_audits();
    [&]() noexcept { body(); }();  // An exception must not return the child to the test runner.
    _exit(0);
  }
  close(pipe_ends[1]);
  std::string message;
  std::array<char, 512> chunk{};
  for (ssize_t size = 0; (size = read(pipe_ends[0], chunk.data(), chunk.size())) > 0;)
    message.append(chunk.data(), static_cast<std::size_t>(size));
  close(pipe_ends[0]);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  return WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT ? message : "no abort";
}

void expect_broken(const std::string& invariant, const std::function<void()>& body) {
  CHECK_THAT(abort_message(body), Catch::Contains("broken invariant: " + invariant));
}

/// The planted bug: listings of `parent` omit its first child.
void hide_first_child(troupe::testing::memory_tree& tree, const std::string& parent) {
  auto state = tree.contents();
  state.nodes.erase(below(parent, tree.children(parent).at(0)));
  tree.restore(std::move(state));
}

/// The planted bug: the next transaction has the zxid `next`, which was used before.
void rewind_zxid(troupe::testing::memory_tree& tree, troupe::zxid next) {
  auto state = tree.contents();
  state.last_zxid = next.value - 1;
  tree.restore(std::move(state));
}

TEST_CASE("planted bug: a grant overlooks a holder", "[invariants]") {
  desk_driver driver;
  const party first{driver.tree.open(), ""}, second{driver.tree.open(), ""};
  REQUIRE(driver.granted(driver.acquire(first, {"/locks/a"})));
  REQUIRE(driver.permitted(driver.permits(first, 3)));
  hide_first_child(driver.tree, "/locks/a");
  hide_first_child(driver.tree, "/locks/s/leases");
  expect_broken("an exclusive lock is granted beside",
                [&] { driver.acquire(second, {"/locks/a"}); });
  expect_broken("a grant exceeds the permits", [&] { driver.permits(second, 1); });
}

TEST_CASE("planted bug: the wrong claims hold a lock", "[invariants]") {
  const auto claim_at = [](std::int32_t sequence, claim_kind kind, bool holds) {
    return claim{"", {kind, sequence, {}}, holds};
  };
  const auto reader = claim_kind::read, writer = claim_kind::write;
  expect_broken("a lock's queue is not in the order",
                [&] { audit_queue({claim_at(2, writer, true), claim_at(1, writer, false)}); });
  expect_broken("the first claim", [&] { audit_queue({claim_at(1, writer, false)}); });
  expect_broken("a claim holds a lock ahead of an earlier waiter", [&] {
    audit_queue({claim_at(1, reader, true), claim_at(2, writer, false), claim_at(3, reader, true)});
  });
  expect_broken("an exclusive claim shares its lock",
                [&] { audit_queue({claim_at(1, writer, true), claim_at(2, reader, true)}); });
}

TEST_CASE("planted bug: a fencing token does not grow", "[invariants]") {
  world mount;
  const auto holder = mount.tree.open(), heir = mount.tree.open();
  const auto held = mount.mutex(holder);
  const auto waiting = mount.mutex(mount.tree.open());
  const auto hand_over = [&] {
    return mount.tree.run([&](auto& tree) {
      return transfer(tree, mount.rules, {{held.path, holder, held.token}, {heir, ""}, 9, ""});
    });
  };
  expect_broken("a transfer does not raise the fencing token", [&] {
    rewind_zxid(mount.tree, held.token);
    (void)hand_over();
  });
  REQUIRE(hand_over().ok());
  expect_broken("a recreated claim does not get a higher fencing token", [&] {
    rewind_zxid(mount.tree, mount.tree.node(below(waiting.path, waiting.name))->stat.czxid);
    (void)mount.holders();
  });
}

TEST_CASE("planted bug: a decision reports a wrong outcome", "[invariants]") {
  desk_driver driver;
  const party first{driver.tree.open(), ""}, second{driver.tree.open(), ""};
  const acquire_ask two_locks{{{"/locks/a"}, {"/locks/b"}}, first, 100, "", true};
  const auto answer_with = [&](decision_outcome outcome) {
    driver.desk.acquire(100, two_locks);
    driver.desk.decided(driver.desk.take_effects().decisions.at(0).ticket, std::move(outcome), {9});
  };
  const taken one_lock{"/locks/a", "claim", {9}, true, true, false, {}};
  expect_broken("a grant is not what its call asked for",
                [&] { answer_with(std::vector{one_lock}); });
  expect_broken("a grant is not what its call asked for",
                [&] { answer_with(permits_taken{true, {9}, {"lease"}, {}}); });

  driver.acquire(first, {"/locks/a"});
  driver.acquire(second, {"/locks/a"});
  lock_state both{"/locks/a", {}, {}};
  for (const auto& name : driver.tree.children("/locks/a"))
    both.holders.push_back({name, {9}, {}});
  expect_broken("an exclusive holder is reported together",
                [&] { driver.desk.learned(both, {9}); });
}

TEST_CASE("planted bug: a call number is used twice", "[invariants]") {
  desk_driver driver;
  const acquire_ask request{{{"/locks/a"}}, {driver.tree.open(), ""}, 1, "", true};
  expect_broken("two open calls have the same number", [&] {
    driver.desk.acquire(1, request);
    driver.desk.acquire(1, request);
  });
  expect_broken("a call is answered twice", [&] {
    driver.desk.acquire(1, acquire_ask{});  // Refused at once.
    driver.desk.acquire(1, request);
    driver.pump();
  });
}

TEST_CASE("the first waiter for permits gets none by holding their queue", "[invariants]") {
  desk_driver driver;
  REQUIRE(driver.permitted(driver.permits({driver.tree.open(), ""}, 3)));
  const auto waiter = driver.permits({driver.tree.open(), ""}, 1);
  // The queue has the layout of a lock, so any client can name it in a release.
  const release_ask foreign{"/locks/s/locks", driver.tree.open(), {1}};
  driver.desk.expect(foreign.path);
  const auto done =
      driver.tree.run([&](auto& tree) { return release(tree, driver.rules, foreign); });
  REQUIRE(done.value().after.holders.size() == 1);
  driver.desk.learned(done.value().after, {driver.tree.contents().last_zxid});
  driver.pump();
  CHECK_FALSE(driver.answers.contains(waiter));
}

/// Mixes every kind of call on overlapping paths with writes that no guard has checked.
class unruly_clients : public desk_driver {
public:
  explicit unruly_clients(std::uint64_t seed) : random_(seed) {
    for (int i = 0; i < 4; ++i)
      sessions_.push_back(tree.open());
    for (const auto* path : {"/locks", "/locks/a", "/locks/b"})
      tree.put(path);
  }

  void step() {
    const auto choice = random_.below(10);
    if (choice < 3) {
      request_locks();
    } else if (choice < 4) {
      const auto count = 1 + static_cast<std::int32_t>(random_.below(2));
      const auto* const path = random_.chance(3, 4) ? "/locks/s" : "/locks/a";
      desk.acquire(++calls, permits_ask{path, count, 0, caller(), request_id(), "", true});
    } else if (choice < 5) {
      const auto call = random_.below(calls + 1);
      random_.chance(1, 2) ? desk.cancel(call) : desk.time_out(call);
    } else if (choice < 7) {
      release_or_transfer();
    } else {
      write_znode();
      tell();
    }
    for (auto rounds = random_.below(3); rounds > 0; --rounds)
      decide_requests();
  }

private:
  template <class Values>
  auto pick(const Values& values) {
    return values[random_.below(values.size())];
  }
  party caller() { return {pick(sessions_), ""}; }
  std::uint64_t request_id() { return 1 + random_.below(6); }
  std::string lock_path() {
    return pick(std::array{"/locks/a", "/locks/a", "/locks/b", "/locks/s", "/locks/s/locks"});
  }
  claim_kind lock_kind() {
    return pick(
        std::array{claim_kind::mutex, claim_kind::write, claim_kind::read, claim_kind::leader});
  }

  void decide_requests() {
    auto effects = desk.take_effects();
    for (auto& answer : effects.answers)
      REQUIRE(answers.emplace(answer.call, std::move(answer.result)).second);
    for (const auto& pause : effects.pauses)
      desk.wake(pause.path);
    for (const auto& decision : effects.decisions) {
      try {
        carry_out(decision);
      } catch (const troupe::decision_refused& error) {
        desk.failed(decision.ticket, {refusal_kind::failed, error.what()});
      }
    }
  }

  void request_locks() {
    acquire_ask request{{}, caller(), request_id(), "", random_.chance(4, 5)};
    do {
      request.locks.push_back({lock_path(), lock_kind()});
      if (request.locks.back().kind == claim_kind::leader)
        request.locks.back().as.priority = static_cast<std::int32_t>(random_.below(3));
    } while (random_.chance(1, 5));
    desk.acquire(++calls, std::move(request));
  }

  void release_or_transfer() {
    const auto path = lock_path();
    const auto holders = claims::among_others(tree, rules.how, path).holders(tree);
    release_ask from{path, pick(sessions_), {1}};
    if (!holders.empty() && random_.chance(3, 4))
      from = {path, holders.front().session, holders.front().token};
    const transfer_ask handover{from, caller(), request_id(), ""};
    desk.expect(path);
    try {
      if (random_.chance(1, 2)) {
        const auto done = tree.run([&](auto& view) { return release(view, rules, from); });
        tell();
        if (done) return desk.learned(done.value().after, {tree.contents().last_zxid});
      } else {
        const auto done = tree.run([&](auto& view) { return transfer(view, rules, handover); });
        tell();
        if (done && !done.value().replaced.empty())
          desk.moved(done.value().replaced, done.value().given);
        if (done) return desk.learned(done.value().after, {tree.contents().last_zxid});
      }
    } catch (const troupe::decision_refused&) {
      CHECK(tree.changes().empty());
    }
    desk.not_learned(path);
  }

  void write_znode() {
    const auto path = random_.chance(1, 6) ? "/locks/s/leases" : lock_path();
    const auto choice = random_.below(6);
    const auto sequence = static_cast<std::int32_t>(random_.below(8)) - 1;
    const auto names = tree.children(path);
    if (choice < 3 && !names.empty()) {
      tree.erase(below(path, pick(names)));
    } else if (choice < 4) {  // A claim of a native party, at a place of the writer's choice.
      const auto who = caller();
      const auto id = claim_id(who, request_id());
      const auto prefix = claim_prefix(rules.how, lock_kind(), id);
      tree.put(below(path, prefix + troupe::sequence_suffix(sequence)), "", who.session);
    } else {
      const std::array<std::string, 5> contents{
          "", "1", "3", to_text(token_floor{{random_.below(200)}, sequence}),
          to_text(token_floor::above_all(sequence, 1))};
      const troupe::blob data{pick(contents)};
      tree.put(path);
      tree.run([&](auto& view) { return view.set_data(path, data, troupe::any_version); });
    }
  }

  troupe::prng random_;
  std::vector<troupe::session_id> sessions_;
};

TEST_CASE("no request and no content of the tree breaks an invariant", "[invariants]") {
  troupe::enable_audits();
  int lock_grants = 0, permit_grants = 0;
  const auto first = number_from("TROUPE_FIRST_SEED", 1);
  for (auto seed = first; seed < first + number_from("TROUPE_SEEDS", 300); ++seed) {
    CAPTURE(seed);
    unruly_clients clients{seed};
    for (int step = 0; step < 200; ++step)
      clients.step();
    for (call_number call = 1; call <= clients.calls; ++call) {
      lock_grants += clients.granted(call) != nullptr ? 1 : 0;
      permit_grants += clients.permitted(call) != nullptr ? 1 : 0;
    }
  }
  CHECK(lock_grants > 0);
  CHECK(permit_grants > 0);
}

}  // namespace
