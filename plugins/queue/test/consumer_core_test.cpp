#include "client/consumer_core.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include <troupe/base/text.hpp>

namespace troupe::queues {
namespace {

using namespace std::chrono_literals;
using lines = std::vector<std::string>;

std::string describe(const take& call) {
  return (call.wait > 0ms ? "wait " : "take ") + std::to_string(call.max) +
         (call.acks.empty() ? "" : " acks " + joined(call.acks, " "));
}
std::string describe(const ack& call) { return "ack " + joined(call.receipts, " "); }
std::string describe(const nack& call) {
  return "nack " + call.receipt + " " + std::to_string(call.delay.count());
}
std::string describe(const release& call) { return "release " + joined(call.receipts, " "); }
std::string describe(const extend_many& call) {
  return "extend_many " + joined(call.receipts, " ");
}

/// A message's id, data and receipt are all one letter. `step` returns the effects as text, and a
/// test names a call by that text.
struct driven_core {
  explicit driven_core(consumer_rules rules) : core(std::move(rules)) { core.session_opened(); }

  lines step(milliseconds passed = 0ms) {
    now = now + passed;
    const auto effects = core.advance(now);
    lines seen;
    for (const auto& job : effects.starts) {
      jobs[job.input.data] = job.id;
      seen.push_back("start " + job.input.data);
    }
    for (const auto& [name, id] : jobs)
      if (std::ranges::count(effects.aborts, id) != 0) seen.push_back("abort " + name);
    for (const auto& notice : effects.notices) {
      const lines kinds{"stale ", "returned ", "dead "};
      seen.push_back(kinds.at(static_cast<std::size_t>(notice.what)) + notice.message_id);
    }
    for (const auto& call : effects.calls) {
      seen.push_back(std::visit([](const auto& params) { return describe(params); }, call.params));
      calls[seen.back()] = call.id;
    }
    return seen;
  }

  lines answer(const std::string& call, consumer_core::answer results) {
    core.answered(calls.at(call), std::move(results), now);
    return step();
  }
  /// A capital letter is a marked message.
  lines deliver(const std::string& call, const std::string& letters, lines stale = {}) {
    take_result taken{.stale = std::move(stale)};
    for (const char letter : letters) {
      const std::string name(1, letter);
      taken.messages.push_back(
          {.id = name, .data = name, .receipt = name, .deliveries = 3, .alone = letter < 'a'});
    }
    return answer(call, taken);
  }
  lines refuse(const std::string& call, client::fault kind) {
    REQUIRE(core.refused(calls.at(call), {kind}, now));
    return step();
  }
  lines finish(const std::string& name) {
    core.handled(jobs.at(name));
    return step();
  }
  /// Answers the first take, and returns the effects.
  lines begin(const std::string& letters) {
    const auto first = step();
    REQUIRE(first.size() == 1);
    return deliver(first.front(), letters);
  }

  consumer_core core;
  monotonic_time now{1h};
  std::map<std::string, consumer_core::job_id> jobs;
  std::map<std::string, consumer_core::call_id> calls;
};

}  // namespace

TEST_CASE("consumer: an ack travels in the next take, which waits only at an empty queue") {
  driven_core one{{}};
  CHECK(one.begin("a") == lines{"start a"});
  CHECK(one.finish("a") == lines{"take 1 acks a"});
  CHECK(one.deliver("take 1 acks a", "b") == lines{"start b"});
  CHECK(one.finish("b") == lines{"take 1 acks b"});
  CHECK(one.deliver("take 1 acks b", "", {"b"}) == lines{"stale b", "wait 1"});
  CHECK_FALSE(one.core.deadline());
}

TEST_CASE("consumer: a waiting take holds back no ack") {
  driven_core one{{.concurrency = 3}};
  CHECK(one.begin("ab") == lines{"start a", "start b", "take 1"});
  CHECK(one.finish("a").empty());
  CHECK(one.deliver("take 1", "") == lines{"take 2 acks a"});
  CHECK(one.deliver("take 2 acks a", "") == lines{"wait 2"});
  CHECK(one.finish("b") == lines{"ack b"});
}

TEST_CASE("consumer: prefetched messages run in order, and one call serves them all") {
  driven_core one{{.concurrency = 2, .prefetch = 2}};
  CHECK(one.begin("abcd") == lines{"start a", "start b"});
  CHECK(one.finish("b") == lines{"start c"});
  CHECK(one.finish("a") == lines{"start d", "take 2 acks b a"});
}

TEST_CASE("consumer: a slow job delays an earlier ack only briefly") {
  driven_core one{{.prefetch = 2}};
  one.begin("abc");
  CHECK(one.finish("a") == lines{"start b"});
  CHECK(one.core.deadline() == one.now + consumer_core::max_ack_delay);
  CHECK(one.step(consumer_core::max_ack_delay) == lines{"ack a"});
}

TEST_CASE("consumer: prefetched messages keep their visibility, and a stale one never starts") {
  driven_core one{{.prefetch = 2, .visibility = 4s}};
  one.begin("abc");
  CHECK(one.step(1s) == lines{"extend_many a b c"});
  CHECK(one.answer("extend_many a b c", extend_many_result{{"a", "b"}}) ==
        lines{"abort a", "stale a", "stale b"});
  CHECK(one.finish("a") == lines{"start c", "take 2"});
}

TEST_CASE("consumer: after a pause, a prefetched message starts only if it is still held") {
  driven_core one{{.prefetch = 1, .visibility = 4s}};
  one.begin("ab");
  one.core.handled(one.jobs.at("a"));
  CHECK(one.step(2s) == lines{"extend_many b"});
  CHECK(one.answer("extend_many b", extend_many_result{}) == lines{"start b", "take 1 acks a"});
}

TEST_CASE("consumer: a hung job traps no prefetched message") {
  driven_core one{{.prefetch = 2, .visibility = 10min}};
  CHECK(one.begin("abc") == lines{"start a"});
  CHECK(one.core.deadline() == one.now + consumer_core::max_stall);
  CHECK(one.step(consumer_core::max_stall - 1ms).empty());
  CHECK(one.step(1ms) == lines{"release b c"});
  CHECK(one.answer("release b c", release_result{}).empty());
  // Prefetching resumes after the first job that ends in time.
  CHECK(one.finish("a") == lines{"take 1 acks a"});
  CHECK(one.deliver("take 1 acks a", "b") == lines{"start b"});
  CHECK(one.finish("b") == lines{"take 3 acks b"});
}

TEST_CASE("consumer: a drain releases what has not started, also from a late take") {
  driven_core one{{.prefetch = 3}};
  one.begin("ab");
  CHECK(one.finish("a") == lines{"start b", "take 3 acks a"});
  one.core.drain();
  CHECK(one.finish("b") == lines{"ack b"});
  one.answer("ack b", ack_result{});
  CHECK(one.deliver("take 3 acks a", "cd") == lines{"release c d"});
  CHECK_FALSE(one.core.is_done());
  CHECK(one.answer("release c d", release_result{}).empty());
  CHECK(one.core.is_done());
}

TEST_CASE("consumer: a drain waits for an immediate take, and not for a waiting one") {
  driven_core busy{{}}, idle{{}};
  busy.step();
  busy.core.drain();
  CHECK_FALSE(busy.core.is_done());
  idle.step();
  CHECK(idle.deliver("take 1", "") == lines{"wait 1"});
  idle.core.drain();
  CHECK(idle.core.is_done());
}

TEST_CASE("consumer: a marked message runs when the server has all other outcomes") {
  driven_core one{{.concurrency = 4, .prefetch = 1}};
  CHECK(one.begin("a") == lines{"start a", "take 4"});
  CHECK(one.deliver("take 4", "P").empty());
  CHECK(one.finish("a") == lines{"ack a"});
  CHECK(one.answer("ack a", ack_result{}) == lines{"start P"});
  CHECK(one.step().empty());
  CHECK(one.finish("P") == lines{"take 5 acks P"});
}

TEST_CASE("consumer: the backoff doubles from a second to at most five minutes") {
  CHECK(backoff_delay(1, 0) == 1s);
  CHECK(backoff_delay(1, 250) == 1250ms);
  CHECK(backoff_delay(1, 251) == 1s);
  CHECK(backoff_delay(2, 0) == 2s);
  CHECK(backoff_delay(8, 0) == 128s);
  CHECK(backoff_delay(9, 0) == 4min);
  CHECK(backoff_delay(UINT32_MAX, 60'000) == 5min);
  CHECK(backoff_delay(UINT32_MAX, 60'001) == 4min);
}

TEST_CASE("consumer: a failed message backs off, unless the caller has set a delay") {
  const auto [delay, call] = GENERATE(table<std::optional<milliseconds>, std::string>(
      {{std::nullopt, "nack a 4007"}, {1000ms, "nack a 1000"}, {0ms, "nack a 0"}}));
  driven_core one{{.retry_delay = delay}};
  one.begin("a");
  one.core.failed(one.jobs.at("a"), "no stock", 7);
  CHECK(one.step() == lines{call});
  CHECK(one.answer(call, nack_result{.dead = true}) == lines{"dead a", "take 1"});
}

TEST_CASE("consumer: it takes no message beyond its last job") {
  driven_core one{{.prefetch = 10, .max_jobs = 3}};
  CHECK(one.begin("a") == lines{"start a", "take 2"});
  CHECK(one.deliver("take 2", "bc").empty());
  CHECK(one.finish("a") == lines{"start b"});
  CHECK(one.finish("b") == lines{"start c", "ack a b"});
}

TEST_CASE("consumer: the acks of a refused take go alone") {
  driven_core one{{}};
  one.begin("a");
  one.finish("a");
  CHECK(one.refuse("take 1 acks a", client::fault::throttled) == lines{"ack a"});
  CHECK(one.answer("ack a", ack_result{}) == lines{"take 1"});
}

TEST_CASE("consumer: a full quota becomes an error only after the acks have arrived") {
  driven_core one{{.prefetch = 2}};
  one.begin("ab");
  one.finish("a");
  CHECK(one.refuse("take 2 acks a", client::fault::quota_exceeded) == lines{"ack a"});
  CHECK(one.answer("ack a", ack_result{}) == lines{"take 2"});
  CHECK_FALSE(one.core.refused(one.calls.at("take 2"), {client::fault::quota_exceeded}, one.now));
  CHECK(one.finish("b") == lines{"ack b"});
  one.core.repeat(one.calls.at("take 2"));
  CHECK(one.step() == lines{"take 2"});
}

TEST_CASE("consumer: a take asks for as many messages as the link delivers in time") {
  consumer_core core{{.concurrency = 1000}};
  core.session_opened();
  monotonic_time now{1h};
  consumer_core::call_id id = 0;
  const auto next_take = [&] {
    const auto last = core.advance(now).calls.back();
    id = last.id;
    return std::get<take>(last.params);
  };
  const auto max_after = [&](std::size_t count, std::size_t bytes, milliseconds duration) {
    now = now + duration;
    const message each{.data = std::string(bytes, 'x')};
    core.answered(id, take_result{.messages = std::vector<message>(count, each)}, now);
    return next_take().max;
  };
  CHECK(next_take().max == 16);
  CHECK(max_after(16, 10'000, 1s) == 32);
  CHECK(max_after(32, 10'000, 2s) == 32);
  CHECK(max_after(32, 10'000, 8s) == 8);
  CHECK(max_after(8, 100, 8s) == 16);  // A slow server is no reason for smaller batches.
  CHECK(max_after(2, 500'000, 20s) == 1);
  CHECK(max_after(1, 100, 1s) == 2);
  CHECK(max_after(0, 0, 10s) == 2);
  CHECK_FALSE(core.refused(id, {client::fault::no_answer}, now));
  core.repeat(id);
  const auto after_failure = next_take();
  CHECK(after_failure.max == 1);
  CHECK(after_failure.wait == 10s);  // Without a limit, no take would fail.
}

TEST_CASE("consumer: the loss of a session") {
  driven_core one{{.prefetch = 2}};
  one.begin("abc");
  one.finish("a");
  CHECK(one.step(consumer_core::max_ack_delay) == lines{"ack a"});
  one.core.session_lost();
  CHECK(one.answer("ack a", ack_result{}).empty());

  SECTION("moves its messages to the next session") {
    CHECK(one.finish("b").empty());
    one.core.session_opened();
    CHECK(one.step() == lines{"extend_many c"});
    CHECK(one.answer("extend_many c", extend_many_result{}) == lines{"start c", "take 2 acks a b"});
  }
  SECTION("keeps a drain waiting, because finished work is unreported") {
    one.core.drain();
    one.finish("b");
    CHECK_FALSE(one.core.is_done());
  }
  SECTION("ends all deliveries if the driver abandons them") {
    one.core.abandon_messages();
    CHECK(one.step() == lines{"abort b"});
    one.core.session_opened();
    CHECK(one.finish("b") == lines{"take 3"});
  }
}

TEST_CASE("consumer: a stopped consumer does not wait for a session only to return messages") {
  driven_core one{{.prefetch = 1}};
  one.begin("ab");
  one.core.drain();
  one.core.stopped(one.jobs.at("a"));
  CHECK(one.step() == lines{"nack a 0", "release b"});
  CHECK_FALSE(one.core.is_done());
  one.core.session_lost();
  CHECK(one.core.is_done());
}

}  // namespace troupe::queues
