// The transitions of typed calls. The test takes the place of the tree, and ends each decision.
#include <catch2/catch.hpp>

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/sdk/typed/call_runner.hpp"
#include "test/support/loop_world.hpp"

namespace troupe::sdk::typed {
namespace {

using call_events = std::vector<std::string>;

constexpr std::int64_t without_end = -1;

struct attempt_options {
  identities who = {};
  std::uint64_t stamp = 0;
  bool is_cancelled = false;
  bool is_repeated = false;
  bool is_read_only = false;
};

class runner_world : private decider {
public:
  virtual ~runner_world() = default;

  /// Attempts are numbered from 1. Those with the same request id have the same key.
  void arrive(std::uint64_t request_id, std::int64_t timeout_ms = without_end,
              identities caller = {}) {
    arrive({.who = std::move(caller)}, request_id, timeout_ms);
  }
  void arrive(const attempt_options& options, std::uint64_t request_id, std::int64_t timeout_ms) {
    role::recipe::call message{{}, ++arrivals_, 0, 1, 0, {}, session_id{7}, options.who};
    message.arrival = options.stamp;
    message.is_cancelled = options.is_cancelled;
    message.is_repeated = options.is_repeated;
    auto& call = calls.add(std::move(message));
    calls.start(call);
    runner.begin(call.id, 0, timeout_ms, call_key{retry_scope::session, 7, request_id, 0},
                 options.is_read_only);
  }
  void finish(std::uint64_t id, const run_result& result) {
    runner.finished(id, {error_code::ok, {}, {}, &result});
  }
  static run_result took(std::string_view message) {
    return {.results = blob{message}, .changed = true, .keeps_results = true};
  }
  static run_result waits() {
    return {.results = blob{std::string_view{"empty"}},
            .waits_for = txn::wait{"/q", wake::one_per_child}};
  }
  /// Parks a new call for each request id from 1 to `count`.
  void park_calls(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id) {
      arrive(id);
      finish(id, waits());
    }
    events_.clear();
  }
  void put() { runner.changed({event_kind::node_created, "/q/message", {}}); }
  void pass_second() { world_.time.afterDelay(1 * kj::SECONDS).wait(world_.scope); }
  call_events take_events() { return std::exchange(events_, {}); }

private:
  void decide(std::string, work, completion) override { throw std::logic_error{"not a task"}; }
  timer start_timer(nanoseconds delay, std::function<void()> callback) override {
    return world_.timers.after(delay, std::move(callback));
  }
  sdk::ports& ports() override { return world_.ports; }
  void note(const role::recipe::answered& answer) {
    const std::string_view text =
        answer.error == error_code::ok ? answer.results.view() : to_string(answer.error);
    events_.push_back(std::to_string(answer.call) + " gets " + std::string{text});
  }

  test::loop_world world_;
  call_events events_;
  std::uint64_t arrivals_ = 0;

public:
  wall_time elapsed{1};
  leader::call_table calls{[this] { return elapsed; }};
  leader::call_responder responder{
      calls, {}, [this](const auto&, const role::recipe::answered& answer) { note(answer); }};
  call_runner runner{calls, responder, *this, [this](const leader::open_call& call) {
                       events_.push_back(std::to_string(call.id) + " runs as " +
                                         std::to_string(call.progress.runner));
                     }};
};

/// Calls that wait with `wake::one`. A decision and its outcome are separate steps.
class line_world : public runner_world {
public:
  /// Returns the call's place. A stamp of zero is that of a member that sends none.
  std::shared_ptr<leader::line_place>
  arrive_at(std::uint64_t stamp, std::int64_t timeout_ms = without_end, identities caller = {}) {
    const auto id = places_.size() + 1;
    arrive({.who = std::move(caller), .stamp = stamp}, id, timeout_ms);
    return places_.emplace_back(calls.find(id)->progress.place);
  }
  static run_result waits_in_line(std::uint64_t amount = 1) {
    return {.results = blob{std::string_view{"nothing"}},
            .waits_for = txn::wait{"/q", wake::one, amount}};
  }
  /// Plays the decision of a call, as the tree's thread does.
  run_result play(std::uint64_t id, run_result result) {
    auto& place = *places_.at(id - 1);
    if (!place.begin_run()) return {.results = {}, .skipped = true};
    place.end_run(result.waits_for);
    return result;
  }
  void complete(std::uint64_t id, run_result result) { finish(id, play(id, std::move(result))); }
  void line_up(const std::vector<std::uint64_t>& stamps) {
    for (const auto stamp : stamps) {
      arrive_at(stamp);
      complete(places_.size(), waits_in_line());
    }
    take_events();
  }

private:
  std::vector<std::shared_ptr<leader::line_place>> places_;
};

}  // namespace

TEST_CASE_METHOD(runner_world, "call runner: a cancelled attempt and its retry get one outcome",
                 "[leader]") {
  arrive(1);
  runner.cancel(1);
  arrive(1);
  CHECK(take_events() == call_events{"1 runs as 1"});
  finish(1, took("a"));
  CHECK(take_events() == call_events{"1 gets a", "2 gets a"});
}

TEST_CASE_METHOD(runner_world, "call runner: a retry takes over the place of a forgotten attempt",
                 "[leader]") {
  park_calls(2);
  arrive(1);
  calls.end_attempt(1);
  finish(1, waits());
  put();
  finish(1, took("a"));
  CHECK(take_events() == call_events{"1 runs as 3", "1 runs as 3", "3 gets a"});
}

TEST_CASE_METHOD(runner_world, "call runner: a woken call that ends passes its change on",
                 "[leader]") {
  park_calls(4);
  runner.cancel(1);
  CHECK(take_events() == call_events{"1 gets empty"});
  put();
  calls.end_attempt(2);
  CHECK(take_events() == call_events{"2 runs as 2", "3 runs as 3"});
  finish(2, waits());
  finish(3, took("a"));
  CHECK(take_events() == call_events{"3 gets a"});
}

TEST_CASE_METHOD(runner_world, "call runner: one attempt's deadline ends the wait of all",
                 "[leader]") {
  arrive(1, 500);
  arrive(1);
  auto result = waits();
  SECTION("without an effect, the last results are the answer") {
    finish(1, result);
    pass_second();
    CHECK(take_events() == call_events{"1 runs as 1", "1 gets empty", "2 gets empty"});
  }
  SECTION("after an effect, a last run stores the results") {
    result.changed = result.keeps_results = true;
    finish(1, result);
    pass_second();
    CHECK(take_events() == call_events{"1 runs as 1", "1 runs as 2"});
    finish(1, took("stored"));
    CHECK(take_events() == call_events{"1 gets stored", "2 gets stored"});
  }
}

TEST_CASE_METHOD(runner_world, "call runner: an attempt's own error or stored result ends only it",
                 "[leader]") {
  for (int i = 0; i < 3; ++i)
    arrive(1);
  runner.finished(1, {error_code::session_expired, {}, {}, nullptr});
  finish(1, {.results = blob{std::string_view{"first"}}, .recalled = true});
  runner.finished(1, {error_code::no_node, {}, {}, nullptr});
  CHECK(take_events() == call_events{"1 runs as 1", "1 gets SESSIONEXPIRED", "1 runs as 3",
                                     "3 gets first", "1 runs as 2", "2 gets NONODE"});
}

TEST_CASE_METHOD(runner_world, "call runner: a change passes a waiter whose login is revoked",
                 "[leader]") {
  const std::string scheme{certificate_scheme};
  arrive(1, without_end, std::make_shared<const std::vector<identity>>(1, identity{scheme, "c"}));
  finish(1, waits());
  arrive(2);
  finish(2, waits());
  auto policy = std::make_shared<access_policy>();
  policy->set_revoked_certificates(
      1, std::make_shared<std::set<std::string>>(std::set{std::string{"c"}}));
  CHECK(responder.set_policy(policy).empty());
  put();
  CHECK(take_events() == call_events{"1 runs as 1", "2 runs as 2", "1 gets NOAUTH", "2 runs as 2"});
}

TEST_CASE_METHOD(runner_world, "call runner: the end of a term wakes no call", "[leader]") {
  park_calls(2);
  put();
  responder.refuse_all(error_code::throttled, "stopping");
  finish(1, took("a"));
  const std::string error{to_string(error_code::throttled)};
  CHECK(take_events() == call_events{"1 runs as 1", "1 gets " + error, "2 gets " + error});
}

TEST_CASE_METHOD(line_world,
                 "call runner: a line wakes by stamps, and stamps the calls without one",
                 "[leader]") {
  elapsed = {2};
  line_up({3000, 0, 1000});
  put();
  complete(3, took("a"));
  complete(2, took("b"));
  complete(1, waits_in_line());
  CHECK(take_events() ==
        call_events{"3 runs as 3", "3 gets a", "2 runs as 2", "2 gets b", "1 runs as 1"});
}

TEST_CASE_METHOD(line_world, "call runner: a queue's waiters wake by their stamps", "[leader]") {
  arrive_at(20);
  arrive_at(10);
  complete(1, waits());
  complete(2, waits());
  take_events();
  put();
  CHECK(take_events() == call_events{"2 runs as 2"});
}

TEST_CASE_METHOD(line_world, "call runner: a decision sees the line that the previous one has left",
                 "[leader]") {
  arrive_at(10);
  arrive_at(30);
  const auto between = arrive_at(20), before = arrive_at(5);
  play(1, waits_in_line(3));
  play(2, waits_in_line(4));
  CHECK(between->has_earlier_waiter("/q"));
  CHECK(between->amount_ahead("/q") == 3);
  CHECK(calls.last_place()->amount_ahead("/q") == 7);
  CHECK_FALSE(before->has_earlier_waiter("/q"));
  CHECK_FALSE(between->has_earlier_waiter("/other"));
  play(1, took("a"));
  CHECK_FALSE(between->has_earlier_waiter("/q"));
  play(2, waits());
  CHECK_FALSE(calls.last_place()->has_earlier_waiter("/q"));
}

TEST_CASE_METHOD(line_world, "call runner: the next call runs however the head ends", "[leader]") {
  arrive_at(10, 500);
  complete(1, waits_in_line());
  line_up({20, 30, 40});
  runner.cancel(3);
  CHECK(take_events() == call_events{"3 gets nothing"});
  SECTION("timeout") { pass_second(); }
  SECTION("cancellation") { runner.cancel(1); }
  SECTION("lost connection") { calls.end_attempt(1); }
  SECTION("refusal") {
    put();
    runner.finished(1, {error_code::session_expired, {}, {}, nullptr});
  }
  SECTION("another line") {
    put();
    complete(1, {.results = {}, .waits_for = txn::wait{"/other", wake::one}});
  }
  const auto events = take_events();
  REQUIRE_FALSE(events.empty());
  CHECK(events.back() == "2 runs as 2");
  complete(2, waits_in_line());
  CHECK(take_events().empty());
}

TEST_CASE_METHOD(line_world,
                 "call runner: a call runs again if the head leaves during its decision",
                 "[leader]") {
  line_up({10});
  const auto place = arrive_at(20);
  REQUIRE(place->begin_run());
  REQUIRE(place->has_earlier_waiter("/q"));
  const bool leaves_during_handler = GENERATE(true, false);
  if (leaves_during_handler) calls.end_attempt(1);
  place->end_run(waits_in_line().waits_for);
  if (!leaves_during_handler) calls.end_attempt(1);
  finish(2, waits_in_line());
  complete(2, waits_in_line());
  CHECK(take_events() == call_events{"2 runs as 2", "2 runs as 2"});
}

TEST_CASE_METHOD(line_world, "call runner: a displaced head gets the change that it has missed",
                 "[leader]") {
  line_up({20, 10});
  put();
  complete(2, waits_in_line());
  calls.end_attempt(2);
  CHECK(take_events() == call_events{"2 runs as 2", "1 runs as 1"});
}

TEST_CASE_METHOD(line_world, "call runner: callers that leave together get nothing", "[leader]") {
  line_up({10, 20, 30, 40, 50});
  for (std::uint64_t id = 1; id <= 4; ++id)
    calls.end_attempt(id);
  CHECK(take_events() == call_events{"2 runs as 2"});
  const auto result = play(2, took("a"));
  CHECK(result.skipped);
  finish(2, result);
  runner.cancel(5);
  complete(5, took("a"));
  CHECK(take_events() == call_events{"5 runs as 5", "5 gets nothing"});
}

TEST_CASE_METHOD(line_world, "call runner: a retry runs after its cancelled attempt was skipped",
                 "[leader]") {
  line_up({10});
  put();
  runner.cancel(1);
  arrive(1);
  complete(1, took("a"));
  complete(1, took("b"));
  CHECK(take_events() == call_events{"1 runs as 1", "1 gets nothing", "1 runs as 2", "2 gets b"});
}

TEST_CASE_METHOD(line_world, "call runner: a decision that outlasts its call enters no line",
                 "[leader]") {
  arrive_at(10);
  SECTION("forgotten") { calls.end_attempt(1); }
  SECTION("the term ends") { responder.refuse_all(error_code::not_leader, "retry"); }
  play(1, waits_in_line());
  CHECK_FALSE(calls.last_place()->has_earlier_waiter("/q"));
}

TEST_CASE_METHOD(line_world, "call runner: the turn passes a long line of revoked logins",
                 "[leader]") {
  constexpr std::uint64_t count = 20'000;
  const identity revoked{std::string{certificate_scheme}, "c"};
  line_up({1});
  for (std::uint64_t id = 2; id < count; ++id) {
    arrive_at(id, without_end, std::make_shared<const std::vector<identity>>(1, revoked));
    complete(id, waits_in_line());
  }
  line_up({count});
  auto policy = std::make_shared<access_policy>();
  policy->set_revoked_certificates(
      1, std::make_shared<std::set<std::string>>(std::set{std::string{"c"}}));
  CHECK(responder.set_policy(policy).empty());
  runner.cancel(1);
  CHECK(take_events().back() == "20000 runs as 20000");
}

TEST_CASE_METHOD(runner_world, "call runner: the repetition of a cancelled call does not run",
                 "[leader]") {
  arrive({.is_cancelled = true}, 1, without_end);
  CHECK(take_events() ==
        call_events{"1 gets " + std::string{to_string(error_code::operation_timeout)}});
}

TEST_CASE_METHOD(runner_world, "call runner: a repetition's wait ends with a last run", "[sdk]") {
  arrive({.is_repeated = true}, 1, 500);
  finish(1, waits());
  pass_second();
  CHECK(take_events() == call_events{"1 runs as 1", "1 runs as 1"});
  finish(1, {.results = blob{std::string_view{"empty"}}, .settles = true});
  CHECK(take_events() == call_events{"1 gets empty"});
}

TEST_CASE_METHOD(runner_world, "call runner: a repetition that joins a run needs another",
                 "[sdk]") {
  arrive(1);
  arrive({.is_repeated = true}, 1, without_end);
  finish(1, {.results = blob{std::string_view{"empty"}}});
  CHECK(take_events() == call_events{"1 runs as 1", "1 runs as 2"});
}

TEST_CASE_METHOD(runner_world, "call runner: the repetition of a query stores nothing", "[sdk]") {
  const attempt_options query{.is_repeated = true, .is_read_only = true};
  arrive(query, 1, 500);
  finish(1, waits());
  pass_second();
  CHECK(take_events() == call_events{"1 runs as 1", "1 gets empty"});

  arrive(query, 2, 0);
  runner.finished(2, {error_code::no_node, "no such queue", {}, nullptr});
  CHECK(take_events() == call_events{"2 runs as 2", "2 gets NONODE"});
}

TEST_CASE_METHOD(runner_world, "call runner: a repetition's refusal is stored first", "[sdk]") {
  arrive({.is_repeated = true}, 1, 0);
  runner.finished(1, {error_code::no_node, "no such queue", {}, nullptr});
  CHECK(take_events() == call_events{"1 runs as 1", "1 runs as 1"});
  finish(1, {.results = {}, .refuses = true});
  CHECK(take_events() == call_events{"1 gets NONODE"});

  arrive({.is_repeated = true}, 2, 0);
  runner.finished(2, {error_code::throttled, "busy", {}, nullptr});
  CHECK(take_events() ==
        call_events{"2 runs as 2", "2 gets " + std::string{to_string(error_code::throttled)}});
}

}  // namespace troupe::sdk::typed
