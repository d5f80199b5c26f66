/// The arithmetic of counters and buckets, and the recipe on three simulated servers.
#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include <troupe/base/prng.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "core/counter_value.hpp"
#include "core/token_bucket.hpp"
#include "schemas/sync.capnp.h"

namespace synchronization {
namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::testing::call_settings;
using methods = troupe::api::synchronization::Sync::Client;

const std::string barrier_path = "/sync/double-barriers/x";

/// Every object is named "x".
struct world : troupe::testing::recipe_fixture {
  explicit world(std::uint64_t seed = 1, const std::string& options = {})
      : recipe_fixture(seed, register_types, "/sync", "type: recipe.sync" + options) {}

  template <class Method, class Fill>
  auto start(Method method, const call_settings& how, Fill fill) {
    return begin(method, how, [&](auto params) {
      params.setName("x");
      fill(params);
    });
  }
  template <class Method>
  auto run(Method method) {
    return finish(start(method, {}, [](auto /*params*/) {}));
  }

  auto enter(const call_settings& how, std::uint32_t parties, const std::string& member = {}) {
    return start(&methods::enterRequest, how, [&](auto params) {
      params.setParties(parties);
      params.setMember(member);
    });
  }
  auto leave(const call_settings& how, std::int64_t generation, const std::string& member = {}) {
    return start(&methods::leaveRequest, how, [&](auto params) {
      params.setGeneration(generation);
      params.setMember(member);
    });
  }
  auto set_rate(std::int64_t rate, std::int64_t burst) {
    return finish(start(&methods::setRateLimitRequest, {}, [&](auto params) {
      params.getLimit().setRate(rate);
      params.getLimit().setBurst(burst);
    }));
  }
  auto acquire(std::int64_t tokens, std::int64_t wait_ms = 0) {
    return start(&methods::acquireRequest, {.wait_ms = wait_ms},
                 [&](auto params) { params.setTokens(tokens); });
  }

  /// Has `run_until` pass the answer to `next`.
  template <class Call, class Then>
  void then(Call pending, Then next) {
    steps.emplace_back([this, pending, next] {
      if (!is_answered(pending)) return false;
      next(finish(pending));
      return true;
    });
  }
  void run_until(const std::function<bool()>& done) {
    for (int rounds = 0; !done(); ++rounds) {
      if (rounds > 3000) FAIL("a call is not answered");
      run_for(20ms);
      for (auto& step : std::exchange(steps, {}))
        if (!step()) steps.push_back(std::move(step));
    }
  }
  void run_with_faults() {
    ensemble().disturb(3s);
    run_until(
        [this, end = ensemble().world().now() + 3s] { return ensemble().world().now() > end; });
    REQUIRE(ensemble().heal());
  }

  std::vector<std::function<bool()>> steps;  ///< Each returns true when it has run.
};

/// Five members share a double barrier for three parties. Some withdraw, and some lose their
/// session with their server.
class barrier_workload {
public:
  explicit barrier_workload(std::uint64_t seed) : test_(seed), random_(seed) {
    for (std::uint32_t member = 0; member < 5; ++member)
      enter(member);
    test_.run_with_faults();
    test_.run_until([this, goal = latest() + 2] { return latest() >= goal; });
  }

private:
  struct generation {
    std::size_t entered = 0, left = 0;
    bool withdrawn = false;
    std::set<std::uint32_t> working;  ///< Members that have entered and not begun to leave.
    std::set<bool> outcomes;
  };

  [[nodiscard]] std::int64_t latest() const { return seen_.empty() ? 0 : seen_.rbegin()->first; }

  template <class Action>
  void later(Action action) {
    test_.steps.emplace_back([this, action] { return random_.chance(1, 2) && action(); });
  }

  void enter(std::uint32_t member) {
    later([=, this] {
      const auto server = member % 3 + 1;
      if (!test_.ensemble().client(server).connected()) return false;
      const call_settings how{test_.session(server), -1};
      test_.then(test_.enter(how, 3, std::to_string(member)), [=, this](const auto& reply) {
        if (reply.error == error_code::session_expired) return enter(member);
        auto& joined = seen_[reply->getGeneration()];
        CHECK(++joined.entered <= 3);
        joined.working.insert(member);
        later([=, this, number = reply->getGeneration()] { return end_work(member, how, number); });
      });
      return true;
    });
  }

  bool end_work(std::uint32_t member, const call_settings& how, std::int64_t number) {
    const auto name = std::to_string(member);
    seen_[number].working.erase(member);
    if (random_.chance(1, 8)) {
      seen_[number].withdrawn = true;
      test_.then(
          test_.start(&methods::withdrawRequest, how, [&](auto params) { params.setMember(name); }),
          [=, this](const auto& /*reply*/) { enter(member); });
      return true;
    }
    test_.then(test_.leave(how, number, name), [=, this](const auto& reply) {
      if (reply.error != error_code::session_expired) check_end(seen_[number], reply->getBroken());
      enter(member);
    });
    return true;
  }

  static void check_end(generation& ended, bool broken) {
    ended.outcomes.insert(broken);
    CHECK(ended.outcomes.size() == 1);
    if (++ended.left == 3) CHECK_FALSE(broken);
    if (broken) return;
    CHECK(ended.entered == 3);
    CHECK(ended.working.empty());
    CHECK_FALSE(ended.withdrawn);
  }

  world test_;
  troupe::prng random_;
  std::map<std::int64_t, generation> seen_;
};

/// Clients add, reserve and compare-and-set, each with one call in flight.
class counter_workload {
public:
  explicit counter_workload(std::uint64_t seed) : test_(seed), random_(seed) {
    test_.finish(test_.start(&methods::setCounterRequest, {}, [&](auto params) {
      params.setEncoding(static_cast<troupe::api::synchronization::Encoding>(1 + seed % 3));
    }));
    for (int clients = 0; clients < 3; ++clients)
      next();
    test_.run_with_faults();
    stopped_ = true;
    test_.run_until([this] { return test_.steps.empty(); });
  }

  void check() {
    REQUIRE_FALSE(history_.empty());
    std::ranges::sort(history_);
    std::int64_t sum = 0;
    for (const auto& [before, after] : history_) {
      REQUIRE(before == sum);
      sum = after;
    }
    CHECK(test_.run(&methods::getCounterRequest)->getValue() == sum);
  }

private:
  void record(std::int64_t before, std::int64_t after) {
    if (before != after) history_.emplace_back(before, after);
    latest_ = after;
    next();
  }

  void next() {
    if (stopped_) return;
    const auto amount = static_cast<std::int64_t>(1 + random_.below(1000));
    const auto choice = random_.below(3);
    if (choice == 0)
      return test_.then(
          test_.start(&methods::addRequest, {}, [&](auto params) { params.setDelta(amount); }),
          [=, this](const auto& reply) { record(reply->getValue() - amount, reply->getValue()); });
    if (choice == 1)
      return test_.then(
          test_.start(&methods::reserveRequest, {}, [&](auto params) { params.setCount(amount); }),
          [this](const auto& reply) { record(reply->getFirst() - 1, reply->getLast()); });
    test_.then(test_.start(&methods::compareAndSetRequest, {},
                           [&](auto params) {
                             params.setExpected(latest_);
                             params.setValue(latest_ + amount);
                           }),
               [=, this](const auto& reply) {
                 record(reply->getPrevious(),
                        reply->getPrevious() + (reply->getSwapped() ? amount : 0));
               });
  }

  world test_;
  troupe::prng random_;
  bool stopped_ = false;
  std::int64_t latest_ = 0;
  std::vector<std::pair<std::int64_t, std::int64_t>> history_;  ///< Values before and after.
};

TEST_CASE("each encoding returns what it has stored, and rejects other data") {
  troupe::prng random{1};
  for (const auto format : {encoding::ascii, encoding::i32be, encoding::i64be}) {
    const auto range = range_of(format);
    for (int i = 0; i < 100; ++i) {
      const auto above = static_cast<std::int64_t>(random.below(1U << 30U)) * (i % 2);
      CHECK(decode(encode(range.min + above, format), format) == range.min + above);
      CHECK(decode(encode(range.max - above, format), format) == range.max - above);
    }
    CHECK(decode("", format) == 0);
    CHECK_FALSE(decode("1.5", format));
    CHECK_FALSE(decode("9223372036854775808", format));
  }
  CHECK(encode(-2, encoding::i32be) == "\xff\xff\xff\xfe");
}

TEST_CASE("a sum outside the bounds fails, saturates or wraps") {
  const bounds all;
  CHECK(add_within(8, 2, {1, 10}, overflow::error) == 10);
  CHECK_FALSE(add_within(8, 3, {1, 10}, overflow::error));
  CHECK(add_within(8, -30, {1, 10}, overflow::saturate) == 1);
  CHECK(add_within(8, 23, {1, 10}, overflow::wrap) == 1);
  CHECK(add_within(8, -28, {1, 10}, overflow::wrap) == 10);
  CHECK_FALSE(add_within(all.max, 1, all, overflow::error));
  CHECK(add_within(all.max, 1, all, overflow::wrap) == all.min);
}

TEST_CASE("a bucket keeps fractions of tokens, and gains nothing from a clock that goes back") {
  token_bucket bucket{.rate = 3, .period_ms = 1000, .burst = 5};
  CHECK(bucket.time_of(1) == 334);
  int taken = 0;
  for (std::int64_t now_ms = 1; now_ms <= 10'000; ++now_ms) {
    bucket.refill(now_ms - 500);
    bucket.refill(now_ms);
    taken += bucket.take(1) ? 1 : 0;
  }
  CHECK(taken == 30);
  bucket.refill(std::int64_t{1} << 62U);
  CHECK(bucket.available() == 5);
}

TEST_CASE("a bucket starts again if its stored time is far ahead", "[clock]") {
  token_bucket bucket{.rate = 1, .period_ms = 1000, .burst = 1, .updated_ms = 2'592'000'000};
  bucket.refill(1000);
  CHECK(bucket.take(1));
  CHECK(bucket.time_of(1) == 2000);
}

TEST_CASE("a rate limit counts elapsed time", "[simulation][clock]") {
  const auto step = GENERATE(as<troupe::milliseconds>{}, -45s, 720h);
  world test;
  REQUIRE(test.set_rate(1, 100).error == error_code::ok);
  REQUIRE(test.finish(test.acquire(100))->getGranted());
  const auto waiting = test.acquire(100, -1);
  test.step_calendar(step);
  CHECK_FALSE(test.is_answered(waiting));
  test.run_for(32s);
  REQUIRE(test.is_answered(waiting));
  CHECK(test.finish(waiting)->getGranted());
}

TEST_CASE("a waiter passes a barrier that was removed and set again", "[simulation]") {
  world test;
  test.run(&methods::setBarrierRequest);
  const auto instance = test.run(&methods::waitBarrierRequest)->getInstance();
  const auto wait = [&] {
    return test.start(&methods::waitBarrierRequest, {.wait_ms = -1},
                      [&](auto params) { params.setInstance(instance); });
  };
  const auto waiting = wait();
  test.ensemble().crash(test.ensemble().leader().value());
  test.run_for(5s);
  CHECK_FALSE(test.is_answered(waiting));
  CHECK(test.run(&methods::removeBarrierRequest)->getRemoved());
  CHECK(test.run(&methods::setBarrierRequest)->getCreated());
  CHECK(test.finish(waiting)->getOpen());
  CHECK(test.finish(wait())->getOpen());
}

TEST_CASE("a member that dies breaks its own generation only", "[simulation]") {
  world test;
  const call_settings first{test.session(1), -1}, second{test.session(2), -1},
      late{test.session(3), -1};
  CHECK_FALSE(test.finish(test.enter({first.session}, 2))->getEntered());
  CHECK(test.finish(test.enter(second, 3)).error == error_code::bad_arguments);
  CHECK(test.finish(test.enter(second, 2))->getGeneration() == 1);
  const auto entering = test.enter(late, 2);
  const auto leaving = test.leave(first, 1);
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(leaving));
  REQUIRE(test.ensemble().client(2).close());
  CHECK(test.finish(leaving)->getBroken());
  CHECK_FALSE(test.is_answered(entering));
  CHECK(test.finish(test.enter(first, 2))->getGeneration() == 2);
  CHECK(test.finish(entering)->getGeneration() == 2);
  CHECK(test.finish(test.leave(first, 1))->getBroken());
  CHECK(test.run(&methods::getDoubleBarrierRequest)->getMembers() == 2);
  test.leave(late, 2);
  CHECK_FALSE(test.finish(test.leave(first, 2))->getBroken());
}

TEST_CASE("a stale ready admits no member, and a short-lived one is not missed", "[simulation]") {
  world test;
  const call_settings member{test.session(1)};
  auto& zookeeper = test.ensemble().client(2);
  test.finish(test.enter(member, 2));
  test.finish(test.start(&methods::withdrawRequest, member, [](auto /*params*/) {}));
  REQUIRE(zookeeper.create(barrier_path + "/ready") == error_code::ok);
  CHECK_FALSE(test.finish(test.enter(member, 2))->getEntered());
  REQUIRE(zookeeper.create(barrier_path + "/0123") == error_code::ok);
  REQUIRE(zookeeper.create(barrier_path + "/ready") == error_code::ok);
  REQUIRE(zookeeper.remove(barrier_path + "/ready") == error_code::ok);
  CHECK(test.finish(test.enter({member.session, -1}, 2))->getGeneration() == 1);
  CHECK_FALSE(test.finish(test.leave(member, 1))->getLeft());
  REQUIRE(zookeeper.remove(barrier_path + "/0123") == error_code::ok);
  CHECK_FALSE(test.finish(test.leave({member.session, -1}, 1))->getBroken());
}

TEST_CASE("one transaction starts the largest generation, and one ends it", "[simulation]") {
  world test{1, ", max_parties: 1000"};
  const call_settings members{test.session(1)}, last{test.session(2), -1};
  for (int member = 1; member < 1000; ++member) {
    const auto entering = test.enter(members, 1000, std::to_string(member));
    if (member % 111 == 0) CHECK_FALSE(test.finish(entering)->getEntered());
  }
  CHECK(test.finish(test.enter(last, 1000))->getEntered());
  const auto leaving = test.leave(last, 1);
  REQUIRE(test.ensemble().client(1).close());
  CHECK(test.finish(leaving)->getBroken());
}

TEST_CASE("generations are exact, and all members agree on their outcome, whatever fails",
          "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    const barrier_workload checked{seed};
  }
}

TEST_CASE("a counter equals the sum of its history, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    counter_workload{seed}.check();
  }
}

TEST_CASE("a latch counts each call once, and a bucket keeps its rate, whatever fails",
          "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    world test{seed};
    test.finish(
        test.start(&methods::createLatchRequest, {}, [](auto params) { params.setCount(12); }));
    const auto waiting =
        test.start(&methods::waitLatchRequest, {.wait_ms = -1}, [](auto /*params*/) {});
    const auto begun = test.ensemble().world().now();
    REQUIRE(test.set_rate(8, 2).error == error_code::ok);
    std::int64_t granted = 0;
    std::set<std::int64_t> counts;
    for (int client = 0; client < 12; ++client)
      test.then(test.acquire(2, -1), [&](const auto& reply) {
        CHECK(reply->getGranted());
        granted += 2;
        CHECK(test.ensemble().world().now() - begun >= (granted - 2) * 125ms);
        CHECK_FALSE(test.is_answered(waiting));
        test.then(test.start(&methods::countDownRequest, {}, [](auto /*params*/) {}),
                  [&](const auto& counted) { counts.insert(counted->getCount()); });
      });
    test.run_with_faults();
    test.run_until([&] { return test.steps.empty(); });
    CHECK(counts.size() == 12);
    CHECK(test.finish(waiting)->getCount() == 0);
  }
}

TEST_CASE("waiting calls get their tokens oldest first, whatever their size", "[simulation]") {
  world test;
  test.set_rate(5, 5);
  test.finish(test.acquire(5));
  std::vector<int> order;
  for (int number = 0; number < 12; ++number)
    test.then(test.acquire(number % 4 == 1 ? 5 : 1, -1),
              [&, number](const auto& /*reply*/) { order.push_back(number); });
  test.run_until([&] {
    if (order.size() < 11) REQUIRE_FALSE(test.finish(test.acquire(1))->getGranted());
    return test.steps.empty();
  });
  CHECK(std::ranges::is_sorted(order));
}

TEST_CASE("calls that are cancelled or time out hold no tokens back", "[simulation]") {
  world test;
  test.set_rate(5, 1000);
  test.finish(test.acquire(1000));
  const bool cancelled = GENERATE(false, true);
  const auto first = test.acquire(1000, cancelled ? -1 : 2000);
  const auto second = test.acquire(1000, cancelled ? -1 : 2000);
  const auto small = test.acquire(1, -1);
  test.run_for(1900ms);
  CHECK_FALSE(test.is_answered(small));
  if (cancelled) {
    test.cancel(first);
    test.cancel(second);
  }
  test.run_for(1200ms);
  CHECK(test.is_answered(small));
  CHECK(test.finish(test.acquire(1))->getGranted());
}

TEST_CASE("a cancelled call does not slow down the line behind it", "[simulation]") {
  world test;
  test.set_rate(20, 3);
  test.finish(test.acquire(3));
  const auto cancelled = test.acquire(2, -1);
  for (int number = 0; number < 39; ++number)
    test.acquire(1, -1);
  const auto last = test.acquire(1, -1);
  test.cancel(cancelled);
  test.run_for(4s);
  CHECK(test.is_answered(last));
}

TEST_CASE("a waiting acquire follows a change of the limit", "[simulation]") {
  world test;
  test.set_rate(1, 1000);
  CHECK(test.finish(test.acquire(1000))->getGranted());
  CHECK(test.finish(test.acquire(1000))->getRetryAfterMs() > 999'000);
  const auto first = test.acquire(1000, -1), second = test.acquire(1000, -1);
  test.set_rate(1000, 1000);
  CHECK(test.finish(first)->getGranted());
  CHECK(test.run(&methods::deleteRateLimitRequest).error == error_code::ok);
  CHECK(test.finish(second).error == error_code::no_node);
}

TEST_CASE("a rate limit goes with its znode, also during a leader change", "[simulation]") {
  world test{1, ", max_objects: 1"};
  const bool loses_leader = GENERATE(false, true);
  test.set_rate(1, 1000);
  test.finish(test.acquire(1000));
  const auto waiting = test.acquire(1000, -1);
  const auto leader = test.ensemble().leader().value();
  REQUIRE(test.ensemble().client(leader).remove("/sync/rate-limits/x") == error_code::ok);
  if (loses_leader) test.ensemble().crash(leader);
  CHECK(test.finish(waiting).error == error_code::no_node);
  const auto other = test.call(&methods::setRateLimitRequest, {}, [](auto params) {
    params.setName("y");
    params.getLimit().setRate(1);
    params.getLimit().setPeriodMs(1000);
  });
  CHECK(other.error == error_code::ok);
}

TEST_CASE("a double barrier goes with its znode, unless it is broken", "[simulation]") {
  world test;
  const call_settings member{test.session(1)};
  const bool is_running = GENERATE(false, true);
  test.finish(test.enter(member, 1));
  auto& client = test.ensemble().client(2);
  const auto own = barrier_path + "/native-" + troupe::to_string(member.session) + "-";
  const auto ended = is_running ? client.remove(own) : test.finish(test.leave(member, 1)).error;
  REQUIRE(ended == error_code::ok);
  test.run_for(1s);
  REQUIRE(client.remove(barrier_path) == error_code::ok);
  test.run_for(1s);
  const auto left = test.finish(test.leave(member, 1));
  CHECK((is_running ? left->getBroken() : left.error == error_code::no_node));
}

}  // namespace
}  // namespace synchronization
