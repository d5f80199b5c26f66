/// `await_runs`: the waiters' sets alone, and the calls in whole servers.

#include <catch2/catch.hpp>

#include <random>

#include "methods/waiter_sets.hpp"
#include "world.hpp"

namespace scheduler_tests::awaiting {
namespace {

using namespace scheduler;
using namespace std::chrono_literals;
using troupe::error_code;

troupe::identities login(const std::string& scheme, const std::string& id) {
  return std::make_shared<const std::vector<troupe::identity>>(1, troupe::identity{scheme, id});
}

await_request::addition added_run(std::size_t number) {
  const auto run = "k-" + std::to_string(number);
  return {{"j", run, run}};
}

/// Adds runs until a limit refuses one, and returns their number.
std::size_t fill_share(waiter_sets& sets, const troupe::identities& caller,
                       const std::string& waiter) {
  for (std::size_t count = 0;; ++count) {
    const auto update = sets.apply({waiter, 0, count == 0, {}, {added_run(count)}}, caller, {});
    if (!update.exceeded.empty()) return count;
    REQUIRE(update.waiter != 0);
  }
}

TEST_CASE("one client's waits leave room for other clients, and an idle waiter expires",
          "[await]") {
  waiter_sets sets{{.runs = 1'000, .bytes = 1 << 20}};
  const auto greedy = login("ip", "10.0.0.1");
  CHECK(fill_share(sets, greedy, "a") == 1'000);
  CHECK(fill_share(sets, greedy, "b") < 300);
  CHECK(fill_share(sets, greedy, "c") == 0);
  CHECK(sets.waiter_count() == 2);
  CHECK(fill_share(sets, login("ip", "10.0.0.2"), "d") > 500);

  // A client at its limit can still wait, and can begin again.
  const auto waiting = sets.apply({"a"}, greedy, {}).waiter;
  REQUIRE(waiting != 0);
  sets.set_call(waiting, waiting_call{1});
  CHECK(sets.apply({"b", 1, true}, greedy, {}).waiter != 0);

  sets.expire(troupe::monotonic_time{} + waiter_sets::idle_lifetime - 1ms);
  CHECK(sets.waiter_count() == 3);
  sets.expire(troupe::monotonic_time{} + waiter_sets::idle_lifetime);
  CHECK(sets.waiter_count() == 1);
  CHECK(sets.run_count() == 1'000);
}

TEST_CASE("a waiter belongs to a login, at any address", "[await]") {
  waiter_sets sets;
  const auto ann = sets.apply({"w", 0, true, {}, {added_run(1)}}, login("user", "ann"), {}).waiter;
  CHECK(sets.apply({"w"}, login("user", "bob"), {}).waiter == 0);
  const auto anonymous = sets.apply({"w", 9, true}, login("ip", "10.0.0.1"), {}).waiter;
  CHECK(anonymous != ann);
  CHECK(sets.apply({"w"}, login("ip", "10.0.0.2"), {}).waiter == anonymous);
  CHECK(sets.due(ann, 9).size() == 1);
}

TEST_CASE("reordered and repeated calls lose no run that the client still waits for", "[await]") {
  for (std::uint32_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    std::set<awaited_name> wanted;
    std::vector<await_request> requests;
    for (std::uint64_t serial = 1; serial <= 12; ++serial) {
      await_request request{"w", serial, random() % 6 == 0};
      if (request.reset) wanted.clear();
      const auto run = added_run(random() % 3);
      if (wanted.insert(run.name).second) {
        request.add.push_back(run);
      } else {
        wanted.erase(run.name);
        request.remove.push_back(run.name);
      }
      requests.insert(requests.end(), 1 + random() % 2, request);
    }
    std::ranges::shuffle(requests, random);
    waiter_sets sets;
    const auto waiter = sets.apply({"w", 0, true}, {}, {}).waiter;
    for (const auto& request : requests)
      REQUIRE(sets.apply(request, {}, {}).waiter == waiter);
    auto held = sets.due(waiter, 9);
    std::ranges::sort(held);
    CHECK(std::ranges::includes(held, wanted));
    sets.erase(waiter);  // This checks that all memory is accounted for.
  }
}

TEST_CASE("only the runs that have changed are due, also if they change during a read", "[await]") {
  waiter_sets sets;
  const auto waiter =
      sets.apply({"w", 0, true, {}, {added_run(1), added_run(2), added_run(3)}}, {}, {}).waiter;
  const auto read = sets.due(waiter, 9);
  const auto began = sets.marks();
  sets.mark("j", "k-2");
  sets.note_active(waiter, read, began);
  CHECK(sets.due(waiter, 9) == std::vector{added_run(2).name});
  sets.mark("j", "");
  CHECK(sets.due(waiter, 9).size() == 3);
}

/// Three distant members, two active runs, and a client whose call waits for the first run.
struct waiting_client : simulated::world {
  static constexpr troupe::nanoseconds one_way = 20ms;
  static constexpr std::uint16_t cancel_run = 2, rerun = 3, delete_job = 10, delete_run = 11;

  waiting_client() : world(1, 3, ", rebalance: 0s, protect: false") {
    for (std::uint32_t member = 1; member <= 3; ++member) {
      ensemble.world().network().delay(ensemble.server(member).host(),
                                       ensemble.server(member % 3 + 1).host(), one_way);
    }
    job_definition job;
    job.name = "j";
    job.tasks = {simulated::sim_task("t")};
    define(job);
    start("j", "1");
    start("j", "2");
    REQUIRE(change({.add = {"k-1"}, .reset = true}).empty());
    begin_waiting();
  }

  void settle() { ensemble.run_for(20 * one_way); }

  std::uint64_t send(await_params params) {
    params.serial = ++serial;
    return calls.await_runs(leader(), params);
  }

  void begin_waiting(std::vector<std::string> remove = {}) {
    waiting = send({.remove = std::move(remove), .timeout_ms = 60'000});
    settle();
  }

  error_code error_of(std::uint64_t call, troupe::nanoseconds limit = 5s) {
    REQUIRE(ensemble.run_until([&] { return host.find(call) != nullptr; }, limit));
    return host.find(call)->error;
  }

  std::string reply(std::uint64_t call, troupe::nanoseconds limit = 5s) {
    REQUIRE(error_of(call, limit) == error_code::ok);
    return calls.awaited(call);
  }

  std::string change(await_params params) { return reply(send(std::move(params))); }

  std::uint64_t begin_control(std::uint16_t action, const std::string& run) {
    return calls.control(leader(), {1}, 0, action, {"j", run, {}});
  }

  void control(std::uint16_t action, const std::string& run) {
    REQUIRE(error_of(begin_control(action, run)) == error_code::ok);
  }

  std::uint64_t serial = 0, waiting = 0;
};

TEST_CASE_METHOD(waiting_client, "the decision that ends a run also answers the waiting call",
                 "[simulation][await]") {
  const auto began = ensemble.world().now();
  begin_control(cancel_run, "k-1");
  CHECK(reply(waiting) == "k-1 cancelled\n");
  CHECK((ensemble.world().now() - began) / (2 * one_way) == 1);

  begin_waiting();
  CHECK(reply(waiting) == "k-1 cancelled\n");
  control(rerun, "k-1");
  begin_waiting();
  CHECK_FALSE(host.ended(waiting));

  const auto worker = leader() % 3 + 1;
  REQUIRE(ensemble.run_until([&] {
    work(worker);
    return host.ended(waiting);
  }));
  CHECK(reply(waiting) == "k-1 succeeded w" + std::to_string(worker) + "\n");
  begin_waiting({"k-1"});
  CHECK(reply(waiting, 61s).empty());
}

TEST_CASE_METHOD(waiting_client, "a call without a wait changes the set of the waiting call",
                 "[simulation][await]") {
  CHECK(change({.add = {"k-2", "k-missing", "not a run"}, .remove = {"k-1"}}) ==
        "k-missing\nnot a run\n");
  control(cancel_run, "k-1");
  settle();
  REQUIRE_FALSE(host.ended(waiting));
  control(cancel_run, "k-2");
  CHECK(reply(waiting) == "k-2 cancelled\n");
}

TEST_CASE_METHOD(waiting_client, "the waiting call with the higher serial stays",
                 "[simulation][await]") {
  const auto first = waiting;
  begin_waiting();
  CHECK(reply(first).empty());
  CHECK(reply(calls.await_runs(leader(), {.remove = {"k-1"}, .timeout_ms = -1})).empty());
  control(cancel_run, "k-1");
  CHECK(reply(waiting) == "k-1 cancelled\n");
}

TEST_CASE_METHOD(waiting_client, "an end that no call has received is returned to the next call",
                 "[simulation][await]") {
  begin_control(cancel_run, "k-1");
  ensemble.run_for(one_way);  // The decision has prepared the answer, and has not committed.
  host.forget(waiting);
  begin_waiting();
  CHECK(reply(waiting) == "k-1 cancelled\n");
}

TEST_CASE_METHOD(waiting_client, "a wait ends when its run is deleted or quarantined",
                 "[simulation][await]") {
  SECTION("a deleted run") { control(delete_run, "k-1"); }
  SECTION("a deleted job") { control(delete_job, ""); }
  SECTION("a corrupt run") {
    auto& client = ensemble.client(leader());
    REQUIRE(client.open(30s));
    REQUIRE(client.set("/tasks/runs/j/k-1", "garbage") == error_code::ok);
    REQUIRE(client.create("/tasks/workers/w", "jobs: *", troupe::node_kind::ephemeral) ==
            error_code::ok);
  }
  CHECK(reply(waiting) == "k-1\n");
}

TEST_CASE_METHOD(waiting_client, "an end that its leader cannot commit is not reported",
                 "[simulation][await]") {
  const auto deposed = leader();
  ensemble.isolate(deposed);
  calls.control(deposed, {1}, 0, cancel_run, {"j", "k-1", {}});
  CHECK(error_of(waiting, 60s) != error_code::ok);
  REQUIRE(ensemble.run_until([&] { return ensemble.leader().value_or(deposed) != deposed; }));
  REQUIRE(ensemble.heal());
  settle();
  begin_waiting();
  CHECK(reply(waiting) == "unknown waiter\n");
  CHECK(change({.add = {"k-1"}, .timeout_ms = -1, .reset = true}).empty());
}

TEST_CASE_METHOD(waiting_client, "more ended runs than one reply holds arrive in several",
                 "[simulation][await]") {
  std::vector<std::string> missing;
  for (int i = 0; i < 150; ++i)
    missing.push_back("k-missing-" + std::to_string(i));
  CHECK(std::ranges::count(change({.add = missing}), '\n') == 100);
  CHECK(std::ranges::count(reply(waiting), '\n') == 100);
  begin_waiting({missing.begin(), missing.begin() + 100});
  CHECK(reply(waiting).starts_with("k-missing-100\n"));
  CHECK(error_of(send({.add = std::vector<std::string>(1'001, "k-1")})) ==
        error_code::bad_arguments);
}

}  // namespace
}  // namespace scheduler_tests::awaiting
