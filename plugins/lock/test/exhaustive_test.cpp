/// Every order of the events of two parties with two attempts each, for each kind of lock.

#include <catch2/catch.hpp>

#include <iostream>
#include <map>
#include <string>

#include <troupe/base/check.hpp>

#include "support/call_model.hpp"

using namespace locks;
using namespace locks::test;

namespace {

acquire_ask request_for(std::vector<wanted_lock> wanted) { return {std::move(wanted), {}, 0, ""}; }

acquire_ask request_as(claim_kind kind, std::int32_t priority = 0) {
  return request_for({{"/locks/a", kind, {priority}}});
}

std::map<std::string, call_scenario> kinds_of_lock() {
  using enum claim_kind;
  const permits_ask permit{"/locks/s", 1, 1, {}, 0, ""};
  return {
      {"exclusive", {{request_as(mutex), request_as(mutex)}}},
      {"reader and writer", {{request_as(read), request_as(write)}}},
      {"two readers", {{request_as(read), request_as(read)}, true}},
      {"election", {{request_as(leader), request_as(leader)}}},
      {"election with priorities", {{request_as(leader, 1), request_as(leader, 2)}}},
      {"two locks", {{request_for({{"/locks/a"}, {"/locks/b"}}), request_as(mutex)}}},
      {"semaphore", {{permit, permit}}},
  };
}

void check_all_orders(int max_disruptions) {
  troupe::enable_audits();
  for (auto [name, scenario] : kinds_of_lock()) {
    scenario.max_disruptions = max_disruptions;
    scenario.max_faults = 1;
    for (const bool detached : {true, false}) {
      CAPTURE(name, detached);
      scenario.detached = detached;
      const auto result = test::explore(scenario);
      std::cout << name << (detached ? ", by token: " : ", with leases: ") << result.states
                << " states\n"
                << std::flush;
      INFO(result.violation);
      CHECK(result.violation.empty());
      CHECK(result.call_states.contains(call_state::discarding));
      CHECK(result.call_states.contains(call_state::withdrawing) != scenario.compatible);
    }
  }
}

TEST_CASE("no order of events with one disruption breaks a guarantee", "[exhaustive]") {
  check_all_orders(1);
}

// Each attempt can end by one disruption, and one more is the fault.
TEST_CASE("no order of events breaks a guarantee", "[.][all_orders]") { check_all_orders(5); }

TEST_CASE("planted bug: a cancelled attempt removes the claim of its retry", "[exhaustive]") {
  for (auto [name, scenario] : kinds_of_lock()) {
    CAPTURE(name);
    scenario.detached = true;
    scenario.max_disruptions = 1;
    scenario.bug = call_tracker::planted_bug::separate_attempts;
    CHECK_THAT(test::explore(scenario).violation, Catch::StartsWith("a grant is lost"));
  }
}

}  // namespace
