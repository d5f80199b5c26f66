/// Deadlocks among calls that declare what they hold. Each claim is of a party of its own.

#include <catch2/catch.hpp>

#include <map>
#include <string>
#include <vector>

#include "core/wait_graph.hpp"

using namespace locks;

namespace {

class nested_calls {
public:
  /// Returns the path of the holder's znode.
  std::string hold(const std::string& path, claim_kind kind = claim_kind::write) {
    holders_[path].push_back({new_claim(kind), {1}, {1}});
    return below(path, holders_[path].back().name);
  }
  std::string hold_permit() {
    leases_.push_back(lease_prefix(how, claim_id(new_party(), 1)) + "0000000001");
    return below(layout_of(how, "/s").leases, leases_.back());
  }
  /// Both return the call that has to fail, or 0. The calls are numbered from 1.
  call_number wait(const std::string& path, const std::vector<std::string>& holding,
                   claim_kind kind = claim_kind::write) {
    graph.waits(++calls_, new_party(), path, new_claim(kind));
    graph.holds(path, how, holders_[path]);
    graph.nests(calls_, how, holding);
    return victim(path);
  }
  call_number wait_for_permit(std::int32_t total, const std::vector<std::string>& holding) {
    const auto place = static_cast<std::int32_t>(++calls_);
    graph.waits_for_permits(calls_, new_party(), {"/s", std::to_string(place), place, 1});
    graph.permits("/s", how, total, leases_);
    graph.nests(calls_, how, holding);
    return victim("/s");
  }
  call_number victim(const std::string& path) const {
    step_budget steps;
    const auto cycle = graph.find(path, 0, steps);
    return cycle ? cycle->youngest : 0;
  }

  static constexpr auto how = dialect::curator;
  wait_graph graph;

private:
  party new_party() { return {{1}, std::to_string(++parties_)}; }
  std::string new_claim(claim_kind kind) {
    return claim_prefix(how, kind, claim_id(new_party(), 1)) + "0000000001";
  }

  std::map<std::string, std::vector<holder>> holders_;
  std::vector<std::string> leases_;
  call_number calls_ = 0;
  int parties_ = 0;
};

}  // namespace

TEST_CASE("nesting: the call that closes a cycle fails", "[rings]") {
  nested_calls calls;
  const auto a = calls.hold("/a"), b = calls.hold("/b"), c = calls.hold("/c");
  CHECK(calls.wait("/b", {a}) == 0);
  CHECK(calls.wait("/c", {b}) == 0);
  CHECK(calls.wait("/a", {c}) == 3);
  // A newer call that only waits for the cycle is not its victim.
  CHECK(calls.wait("/a", {calls.hold("/d")}) == 3);
  calls.graph.forget(3);
  CHECK(calls.victim("/a") == 0);
}

TEST_CASE("nesting: a call waits for its own lock, unless that is lost", "[rings]") {
  nested_calls calls;
  CHECK(calls.wait("/a", {calls.hold("/a")}) == 1);
  calls.graph.holds("/a", nested_calls::how, {});
  CHECK(calls.victim("/a") == 0);
}

TEST_CASE("nesting: a call that declares nothing is part of no cycle", "[rings]") {
  nested_calls calls;
  const auto a = calls.hold("/a");
  calls.hold("/b");
  CHECK(calls.wait("/a", {}) == 0);
  CHECK(calls.wait("/b", {a}) == 0);
}

TEST_CASE("nesting: a reader does not wait for a reader, but a writer does", "[rings]") {
  nested_calls calls;
  const auto reader = calls.hold("/a", claim_kind::read);
  CHECK(calls.wait("/a", {}) == 0);
  CHECK(calls.wait("/a", {reader}, claim_kind::read) == 0);
  calls.graph.forget(2);
  CHECK(calls.wait("/a", {reader}) == 3);
}

TEST_CASE("nesting: permits are lacking only when all their holders are stuck", "[rings]") {
  nested_calls calls;
  const auto first = calls.hold_permit(), second = calls.hold_permit();
  CHECK(calls.wait_for_permit(2, {first}) == 0);
  SECTION("both ask for another permit") { CHECK(calls.wait_for_permit(2, {second}) == 2); }
  SECTION("the other holder waits for a lock that will be released") {
    const auto a = calls.hold("/a");
    CHECK(calls.wait("/a", {second}) == 0);
    CHECK(calls.wait_for_permit(2, {a}) == 3);
  }
}
