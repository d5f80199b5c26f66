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

class runner_world : private decider {
public:
  virtual ~runner_world() = default;

  /// Attempts are numbered from 1. Those with the same request id have the same key.
  void arrive(std::uint64_t request_id, std::int64_t timeout_ms = without_end,
              identities caller = {}) {
    auto& call = calls.add({{}, ++arrivals_, 0, 1, 0, {}, session_id{7}, std::move(caller)});
    calls.start(call);
    runner.begin(call.id, 0, timeout_ms, call_key{retry_scope::session, 7, request_id, 0});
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
  leader::call_table calls{[] { return wall_time{}; }};
  leader::call_responder responder{
      calls, {}, [this](const auto&, const role::recipe::answered& answer) { note(answer); }};
  call_runner runner{calls, responder, *this, [this](const leader::open_call& call) {
                       events_.push_back(std::to_string(call.id) + " runs as " +
                                         std::to_string(call.progress.runner));
                     }};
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

}  // namespace troupe::sdk::typed
