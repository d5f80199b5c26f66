/// Every attempt of the start that has created a run learns that, and no other start does.
/// retention_test.cpp has the runs in the history.
#include <catch2/catch.hpp>

#include "core/runs/start_id.hpp"

#include "backlog_desk.hpp"
#include "world.hpp"

namespace scheduler_tests {
namespace {

run_request start_with_id(const std::string& key, std::uint64_t start_id, duration delay = 0) {
  return {.job = "j", .inputs = {.key = key, .start_id = start_id}, .delay = delay};
}

TEST_CASE("start ids: a run knows its start wherever it is", "[start_id]") {
  backlog_desk desk{1};
  desk.tree.ensemble_level = {troupe::min_level};  // Other starts then get the cancelled run too.
  const bool has_ids = GENERATE(true, false);      // Runs from below level 8 have none.
  const std::vector starts{start_with_id("active", 1), start_with_id("in:line", 2),
                           start_with_id("booked", 3, 60'000), start_with_id("cancelled", 4)};
  for (auto start : starts) {
    if (!has_ids) start.inputs.start_id = no_start_id;
    REQUIRE(desk.start(start).begun);
  }
  const auto check_starts = [&] {
    for (const auto& start : starts) {
      CAPTURE(start.inputs.key);
      CHECK(desk.start(start).begun == has_ids);
      CHECK_FALSE(desk.start(start_with_id(start.inputs.key, start.inputs.start_id + 1)).begun);
      CHECK_FALSE(desk.start(start_with_id(start.inputs.key, no_start_id)).begun);
      const auto recalled = desk.decide([&](book& with) { return recall_start(with, start); });
      CHECK((recalled && recalled->begun) == has_ids);
    }
  };
  REQUIRE(desk.trigger().backlog.size() == 3);
  check_starts();
  desk.decide([](book& with) { cancel_all(with, "j", "k-cancelled"); });
  desk.pass(60'000);
  desk.ring();
  check_starts();
  CHECK(desk.execute(10).size() == 3);
  check_starts();
  CHECK(desk.execute(10).empty());
}

TEST_CASE("start ids: a run without one is new for no later start", "[start_id]") {
  backlog_desk desk;
  REQUIRE(desk.start(start_with_id("a", no_start_id)).begun);
  CHECK_FALSE(desk.start(start_with_id("a", no_start_id)).begun);
}

TEST_CASE("start ids: a repeated start reports the default parameters again", "[start_id]") {
  backlog_desk desk;
  desk.definition.parameters = "all";
  desk.define();
  for (const std::uint64_t id : {1U, 1U, 2U})
    CHECK(desk.start(start_with_id("a", id)).used_default == (id == 1));
}

}  // namespace

namespace simulated {
namespace {

struct start_world : world {
  start_world() : world(1, 1, "", "max_retry_bytes: 256KiB") { define(job("j", {sim_task("a")})); }

  bool is_new(const call_origin& origin, const std::string& key) {
    const auto answer = ask([&](std::uint32_t at) { return calls.start_as(at, origin, key); });
    INFO(answer.why);
    REQUIRE(answer.error == error_code::ok);
    return scheduler_caller::has_started(answer.results);
  }
  troupe::role::recipe::answered attempt(const call_origin& origin, const std::string& key) {
    const auto call = calls.start_as(leader(), origin, key);
    REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
    return *host.find(call);
  }
};

TEST_CASE("start ids: only a portable request id names a start in another session", "[start_id]") {
  start_world servers;
  const troupe::session_id first{1}, second{2};
  REQUIRE(servers.is_new({first, 1}, "native"));
  CHECK_FALSE(servers.is_new({second, 1}, "native"));

  const auto id = portable_request_id(5, 0);
  REQUIRE(servers.is_new({.session = first, .http_id = id}, "http"));
  CHECK_FALSE(servers.is_new({.session = second, .http_id = id}, "http"));

  REQUIRE(servers.is_new({first, portable_request_id(6, 0)}, "portable"));
  CHECK(servers.is_new({first, portable_request_id(6, 1)}, "portable"));
  CHECK(servers.is_new({second, portable_request_id(6, 130)}, "portable"));
  CHECK_FALSE(servers.is_new({second, portable_request_id(7, 0)}, "portable"));
}

TEST_CASE("start ids: the run answers a retry whose result was evicted", "[start_id]") {
  start_world servers;
  const bool is_http = GENERATE(false, true);
  CAPTURE(is_http);
  auto& client = servers.ensemble.client(1);
  REQUIRE(client.open(40s));  // The server keeps results only for an open session.
  const auto origin = [&](std::uint64_t id) {
    return is_http ? call_origin{.http_id = id} : call_origin{client.session(), id};
  };
  REQUIRE(servers.is_new(origin(1), "a"));
  REQUIRE_FALSE(servers.is_new(origin(2), "a"));
  // A stored result makes the server refuse its id for another key.
  for (std::uint64_t id = 3; servers.attempt(origin(2), "b").error == error_code::key_reused;
       ++id) {
    REQUIRE(id < 5'000);
    servers.is_new(origin(id), "a");
  }
  const auto gone = servers.attempt(origin(1), "b");
  REQUIRE(gone.about.result_gone);
  CHECK_FALSE(servers.run(1, "j", "k-b"));
  CHECK(servers.attempt(origin(1), "a").error == error_code::ok);
  CHECK(scheduler_caller::has_started(servers.attempt(origin(1), "a").results));
  CHECK_FALSE(scheduler_caller::has_started(servers.attempt(origin(2), "a").results));
}

}  // namespace
}  // namespace simulated
}  // namespace scheduler_tests
