/// The slots for watches and waiting calls are shared fairly.

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include <troupe/sdk/recent_refusals.hpp>

#include "actors/gateway/http/core/waiting_slots.hpp"

namespace troupe::http {
namespace {

struct six_waiting_slots {
  /// Takes slots until one is refused, and returns their number.
  int take_all(const std::string& client, const std::string& group) {
    int taken = 0;
    while (taken < 100) {
      const auto name = client + group + std::to_string(taken + 1);
      if (!slots.take({client, group}, 6, [this, name] { evicted.push_back(name); })) break;
      ++taken;
    }
    return taken;
  }

  waiting_slots slots;
  std::vector<std::string> evicted;
};

TEST_CASE_METHOD(six_waiting_slots, "waiting slots: the largest client's newest make room") {
  CHECK(take_all("a", "") == 6);
  CHECK(evicted.empty());
  CHECK(take_all("b", "") == 3);
  CHECK(evicted == std::vector<std::string>{"a6", "a5", "a4"});
  CHECK(take_all("a", "") == 0);
  CHECK(take_all("c", "") == 2);
  CHECK(slots.size() == 6);
}

TEST_CASE_METHOD(six_waiting_slots, "waiting slots: groups share only their client's slots") {
  take_all("a", "x");
  take_all("b", "x");
  evicted.clear();
  CHECK(take_all("a", "y") == 1);
  CHECK(take_all("a", "z") == 1);
  CHECK(take_all("a", "w") == 0);
  CHECK(evicted == std::vector<std::string>{"ax3", "ax2"});
}

TEST_CASE_METHOD(six_waiting_slots, "waiting slots: a released slot is free, and only once") {
  const auto first = slots.take({"a", ""}, 1, [] { FAIL("a sole slot was evicted"); });
  REQUIRE(first);
  CHECK_FALSE(slots.take({"b", ""}, 1, [] {}));
  slots.release(*first);
  CHECK(take_all("b", "") == 6);
  slots.release(*first);
  CHECK(slots.size() == 6);
}

TEST_CASE("waiting slots: a refusal is recent for five minutes") {
  const auto at = [](int seconds) { return monotonic_time{std::chrono::seconds{seconds}}; };
  sdk::recent_refusals recent;
  recent.add(at(0), "a", 2);
  recent.add(at(100), "b");
  CHECK(recent.count(at(290)) == 3);
  recent.add(at(300), "c");
  CHECK(recent.count(at(300)) == 2);
  CHECK(recent.last_client() == "c");
  CHECK(recent.count(at(600)) == 0);
}

}  // namespace
}  // namespace troupe::http
