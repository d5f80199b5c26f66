/// One durable entity in a pure core, with the default timeouts and a virtual clock.
#include <catch2/catch.hpp>

#include <string>
#include <utility>

#include "plugins/group/client/core/router.hpp"

namespace troupe::groups::routing::wake_tests {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t first_alarm = 10;

/// The key's actor is running, has answered all requests, and has the alarm `first_alarm`.
struct host final : effects {
  host() {
    see_grant(false);
    const auto first = request();
    core.on_loaded(stored_operation, "eve", {first_alarm, first_alarm});
    answer(first);
    REQUIRE(take() == "load spawn request");
  }

  /// Returns the outputs since the last call.
  std::string take() { return std::exchange(outputs, {}); }
  void see_grant(bool is_revoked) { core.on_group({1, {{1, "ann"}}, {{1, 1, is_revoked}}, true}); }
  void pass(duration period) {
    for (const auto end = now + period; now < end; core.on_tick())
      core.set_time(now += 100ms);
  }
  request_id request(actor_ref sender = nullptr) {
    core.on_request(++last_id, "eve", sender);
    return last_id;
  }
  void answer(request_id id) { REQUIRE(core.on_answer(id, true)); }
  void fire(std::uint64_t alarm = first_alarm) {
    core.on_alarm(last_wake = ++last_id, "eve", alarm);
  }
  void answer_probe() { core.on_mailbox_probed(probe_operation, "eve"); }
  request_id begin_wake() {
    fire();
    answer_probe();
    answer_probe();
    REQUIRE(take() == "probe probe wake");
    return last_wake;
  }
  void save(bool changes_alarm) { core.on_save(++last_id, this, changes_alarm); }
  void commit(std::uint64_t alarm) { core.on_written(stored_operation, "eve", {20, alarm}, {}); }

  void note(const std::string& output) { outputs += (outputs.empty() ? "" : " ") + output; }
  spawn_outcome spawn_actor(const std::string&, partition_grant, std::string) override {
    note("spawn");
    return {this};
  }
  void stop_actor(actor_ref, bool kills) override { note(kills ? "kill" : "exit"); }
  void deliver(request_id id, actor_ref) override { note(id == last_wake ? "wake" : "request"); }
  void probe_mailbox(operation_id operation, const std::string&, actor_ref) override {
    probe_operation = operation;
    note("probe");
  }
  void reject(request_id, failure reason, const std::string&) override {
    note(reason == failure::returned ? "drop" : "fail");
  }
  void release_partition(partition_grant) override { note("release"); }
  void load(operation_id operation, const std::string&, std::uint64_t) override {
    stored_operation = operation;
    note("load");
  }
  void write(operation_id operation, const std::string&, std::uint64_t, std::uint64_t,
             std::optional<request_id> id) override {
    stored_operation = operation;
    if (!id) note("end_alarm");
  }
  void finish_save(request_id, const std::string&) override {}
  void take_alarms(const std::vector<partition_grant>&) override {}
  void forward(request_id, member_id, std::uint64_t, forward_terms) override {}
  void connect(member_id, const std::string&) override {}
  void probe(member_id) override {}

  router core{{1, 10'000, 120s, 30s, 10s, true, 32}, *this};
  duration now{0};
  request_id last_id = 0, last_wake = 0;
  operation_id stored_operation = 0, probe_operation = 0;
  std::string outputs;
};

}  // namespace

TEST_CASE("entities: a waiting wake") {
  host ann;
  ann.request();  // It is never answered.
  ann.fire();
  ann.pass(800ms);
  REQUIRE(ann.take() == "request probe");

  SECTION("waits for no answer, and holds up calls only until its delivery") {
    ann.request(&ann);
    ann.answer_probe();
    ann.answer_probe();
    CHECK(ann.take() == "probe wake request");
  }
  SECTION("is dropped if a message behind the first probe replaces the alarm") {
    ann.answer_probe();
    ann.save(true);
    ann.answer_probe();
    ann.commit(20);
    CHECK(ann.take() == "probe drop");
  }
  SECTION("waits for a slow save, and for the handler of its answer") {
    ann.save(false);
    ann.answer_probe();
    ann.pass(20s);
    ann.commit(first_alarm);
    ann.save(true);
    ann.answer_probe();
    ann.commit(0);
    CHECK(ann.take() == "probe drop");
  }
  SECTION("reaches an actor that never stops saving") {
    ann.save(false);
    while (ann.outputs.find("wake") == std::string::npos) {
      REQUIRE(ann.now < 5s);
      ann.answer_probe();
      ann.save(false);
      ann.pass(100ms);
      ann.commit(first_alarm);
    }
  }
  SECTION("gives way to calls while its actor passivates") {
    ann.core.on_passivate(&ann);
    ann.request(&ann);
    ann.answer_probe();
    CHECK(ann.take() == "request");
  }
  SECTION("is left to the partition's next owner") {
    ann.request(&ann);
    ann.see_grant(true);
    ann.answer_probe();
    CHECK(ann.take() == "drop request");
  }
  SECTION("puts no second probe into the mailbox of a stuck actor") {
    ann.pass(30s);
    ann.fire();
    CHECK(ann.take() == "fail fail");
    for (int probe = 0; probe < 3; ++probe)
      ann.answer_probe();
    CHECK(ann.take() == "probe probe wake");
  }
}

TEST_CASE("entities: an overdue wake") {
  host ann;
  const auto wake = ann.begin_wake();
  ann.pass(40s);
  ann.fire();
  REQUIRE(ann.take() == "fail drop");

  SECTION("ends its alarm with its answer") {
    ann.core.on_late_answer(wake, true);
    CHECK(ann.take() == "end_alarm");
  }
  SECTION("repeats after an error") {
    ann.core.on_late_answer(wake, false);
    ann.begin_wake();
  }
  SECTION("delays the next alarm's wake, but no request") {
    ann.save(true);
    ann.commit(20);
    ann.fire(20);
    ann.request();
    CHECK(ann.take() == "request");
    ann.core.on_late_answer(wake, true);
    ann.answer_probe();
    ann.answer_probe();
    CHECK(ann.take() == "probe probe wake");
  }
  SECTION("keeps its actor from being idle, but not for ever") {
    ann.pass(250s);
    CHECK(ann.take().empty());
    ann.pass(10s);
    ann.fire();
    ann.core.on_actor_end(&ann, {});
    ann.fire();
    CHECK(ann.take() == "exit drop load");
  }
  SECTION("delays a handover until its answer") {
    ann.see_grant(true);
    ann.pass(9s);
    ann.core.on_late_answer(wake, true);
    ann.commit(0);
    ann.core.on_actor_end(&ann, {});
    CHECK(ann.take() == "end_alarm exit release");
  }
  SECTION("delays a handover by at most stop_timeout, and its key is then stuck") {
    ann.see_grant(true);
    ann.pass(12s);
    CHECK(ann.take() == "kill release");
    CHECK(ann.core.stuck_keys() == std::vector<std::string>{"eve"});
    ann.core.on_actor_end(&ann, {});
    CHECK(ann.core.stuck_keys().empty());
  }
}

}  // namespace troupe::groups::routing::wake_tests
