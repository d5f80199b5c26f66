/// The recipe on three simulated servers, beside the real queue and scheduler.
#include <catch2/catch.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/testing/recipe_contract.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "schemas/seats.capnp.h"
#include "seats.hpp"

namespace {

using namespace std::chrono_literals;
using seats_recipe::api::Problem;
using troupe::error_code;
using methods = seats_recipe::api::Seats::Client;

constexpr const char* plugins = "queue, scheduler";
constexpr const char* component = "type: recipe.seats, queue: expiries, job: remind";
constexpr const char* receivers =
    "  queues: { type: recipe.queue, mount: /troupe/queues, max_messages: 3 }\n"
    "  tasks: { type: recipe.scheduler, mount: /troupe/tasks }\n";
constexpr const char* job = R"({"job": {"name": "remind", "tasks": [{"name": "mail"}]}})";
constexpr auto long_ttl = 10min;

std::size_t occurrences(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

/// Has the pool `hall` with three seats, and the job.
struct world : troupe::testing::recipe_fixture {
  explicit world(std::uint64_t seed)
      : recipe_fixture(seed, seats_recipe::register_types, "/seats", component, receivers,
                       plugins) {
    call_json("tasks", "define_job", job);
    call_json("recipe", "open", R"({"pool": "hall", "capacity": 3})");
  }

  auto begin_hold(std::uint32_t count, std::chrono::milliseconds ttl = long_ttl) {
    return begin(&methods::holdRequest, {.wait_ms = -1}, [&](auto params) {
      params.setPool("hall");
      params.setCount(count);
      params.setTtlMs(static_cast<std::uint32_t>(ttl.count()));
    });
  }

  std::string hold(std::uint32_t count, std::chrono::milliseconds ttl = long_ttl) {
    return finish(begin_hold(count, ttl))->getHold().cStr();
  }

  template <class Method>
  auto call_for(Method method, const std::string& hold) {
    return call(method, {}, [&](auto params) {
      params.setPool("hall");
      params.setHold(hold);
    });
  }

  auto list() {
    return call(&methods::listRequest, {}, [](auto params) { params.setPool("hall"); });
  }

  std::size_t messages_about(const std::string& hold) {
    return occurrences(call_json("queues", "peek", R"({"queue": "expiries"})"), hold);
  }

  std::size_t runs_about(const std::string& hold) {
    const auto runs = call_json("tasks", "list_runs", R"({"job": "remind"})");
    return occurrences(runs, R"("key":")" + hold);
  }
};

}  // namespace

TEST_CASE("each method keeps the recipe contract", "[simulation]") {
  using enum troupe::testing::call_effect;
  const std::vector<troupe::testing::sample_call> samples{
      {"open", adds, R"({"pool": "hall", "capacity": 3})"},
      {"hold", adds, R"({"pool": "hall", "count": 1})"},
      {"hold", adds, R"({"pool": "hall", "count": 2})"},
      {"hold", waits, R"({"pool": "hall", "count": 1})"},
      {"list", reads, R"({"pool": "hall"})"},
      {"confirm", updates, R"({"pool": "hall", "hold": "${hold/hold}"})"},
      {"release", frees, R"({"pool": "hall", "hold": "${hold/hold}"})"},
  };
  const troupe::testing::recipe_contract contract{
      .add_types = seats_recipe::register_types,
      .plugins = plugins,
      .mount = "/seats",
      .component = component,
      .others = receivers,
      .samples = samples,
      .garbage = {"garbage", "hall/garbage"},
      .setup = {{"tasks", "define_job", job}},
  };
  CHECK(contract_violations(contract) == std::vector<std::string>{});
}

TEST_CASE("a small request does not overtake a large one", "[simulation]") {
  world test{1};
  const auto first = test.hold(2);
  const auto large = test.begin_hold(3);
  test.run_for(1s);
  const auto small = test.begin_hold(1);
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(small));
  test.call_for(&methods::releaseRequest, first);
  const std::string second = test.finish(large)->getHold().cStr();
  CHECK_FALSE(test.is_answered(small));
  test.call_for(&methods::releaseRequest, second);
  CHECK(test.finish(small)->hasHold());
  CHECK(test.finish(test.begin_hold(4)).error == error_code::limit_exceeded);
}

TEST_CASE("each expiry gives one message and one run, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    world test{seed};
    const auto confirmed = test.hold(1, 2s);
    test.call_for(&methods::confirmRequest, confirmed);
    test.ensemble().disturb(5s);
    const std::vector expiring{test.hold(2, 1s), test.hold(1, 1s), test.hold(2, 1s)};
    test.run_for(30s);
    for (const auto& hold : expiring) {
      CHECK(test.messages_about(hold) == 1);
      CHECK(test.runs_about(hold) == 1);
      const auto too_late = test.call_for(&methods::confirmRequest, hold);
      CHECK(too_late->getFailure().getCode() == Problem::NO_HOLD);
    }
    CHECK(test.messages_about(confirmed) == 0);
    CHECK(test.list()->getHolds().size() == 1);
  }
}

TEST_CASE("a full queue delays the message, but not the free seats", "[simulation]") {
  world test{1};
  for (int message = 0; message < 3; ++message)
    test.call_json("queues", "put", R"({"queue": "expiries", "data": "old"})");
  const auto expired = test.hold(3, 1s);
  CHECK_FALSE(test.hold(3).empty());
  test.run_for(1s);
  CHECK(test.runs_about(expired) == 0);
  test.call_json("queues", "purge", R"({"queue": "expiries"})");
  test.run_for(30s);
  CHECK(test.messages_about(expired) == 1);
  CHECK(test.runs_about(expired) == 1);
}

TEST_CASE("a list skips a corrupt hold", "[simulation]") {
  world test{1};
  const auto valid = test.hold(1);
  REQUIRE(test.ensemble().client(1).create("/seats/hall/0", "no record") == error_code::ok);
  const auto listed = test.list();
  REQUIRE(listed->getHolds().size() == 1);
  CHECK(listed->getHolds()[0].getHold() == valid.c_str());
}
