/// Each condition under which an HTTP request accompanies its session's resume, in whole members.
#include <catch2/catch.hpp>

#include <chrono>
#include <cmath>
#include <set>
#include <string>

#include "test/simulation/resumes/session_ensemble.hpp"

namespace troupe::test::resumes {
namespace {

constexpr milliseconds one_way_delay{40};

/// An ensemble in which only the links of one member are slow. That member is a follower or the
/// observer, and has opened a session.
class distant_member {
public:
  explicit distant_member(bool is_observer, const ensemble_options& options = {})
      : ensemble(1, options), leader(ensemble.members().leader().value()),
        home(is_observer ? observer : leader % (observer - 1) + 1) {
    for (std::uint32_t other = 1; other <= member_count; ++other)
      if (other != home) network().delay(ensemble.host(home), ensemble.host(other), one_way_delay);
    ensemble.members().run_for(milliseconds{1000});  // The leader raises the feature level.
    reopen();
  }

  void reopen() {
    token = ensemble.call(home, open_request(milliseconds{10'000})).json().at("token");
  }
  api_request next(action kind) { return request_for(kind, "r" + std::to_string(++count_), token); }
  testing::sim_network& network() { return ensemble.members().world().network(); }

  /// Returns how often a successful request waits for the slow link. The commit does not use it.
  long round_trips(const api_request& request) {
    ensemble.members().run_for(5 * one_way_delay);
    const auto began = ensemble.members().world().now();
    const auto response = ensemble.call(home, request);
    const std::chrono::duration<double> elapsed = ensemble.members().world().now() - began;
    INFO(response.body);
    REQUIRE(response.ok());
    return std::lround(elapsed / (2 * one_way_delay));
  }

  session_ensemble ensemble;
  const std::uint32_t leader;
  const std::uint32_t home;
  std::string token;

private:
  std::size_t count_ = 0;
};

constexpr action all_actions[] = {action::write, action::keyed_write, action::call, action::read};

}  // namespace

TEST_CASE("simulation: a request waits for its resume only if a condition fails", "[simulation]") {
  distant_member member{GENERATE(false, true)};
  for (const auto kind : all_actions) {
    CAPTURE(static_cast<int>(kind));
    member.reopen();
    CHECK(member.round_trips(member.next(kind)) == 1);

    REQUIRE(member.ensemble.call(member.leader, member.next(action::read)).ok());
    CHECK(member.round_trips(member.next(kind)) == 2);
    CHECK(member.round_trips(member.next(kind)) == 1);

    member.token.replace(member.token.find(".10000."), 7, ".20000.");
    CHECK(member.round_trips(member.next(kind)) == 2);
    CHECK(member.round_trips(member.next(kind)) == 1);
  }
}

TEST_CASE("simulation: a request with a refused resume has no effect", "[simulation]") {
  distant_member member{GENERATE(false, true), {.is_restored = true}};
  const auto is_refused = [&](const api_request& request) {
    return member.ensemble.call(member.home, request).code() == "session_expired";
  };
  for (const auto kind : all_actions) {
    CAPTURE(static_cast<int>(kind));
    member.reopen();
    auto request = member.next(kind);
    request.session = with_wrong_password(request.session);
    CHECK(is_refused(request));

    request = member.next(kind);
    request.last_zxid = member.ensemble.lost_zxid();
    CHECK(is_refused(request));

    // The distant member still knows the session when the request arrives.
    member.reopen();
    REQUIRE(member.ensemble.call(member.leader, close_request(member.token)).ok());
    CHECK(is_refused(member.next(kind)));
  }
  CHECK(member.ensemble.effects().empty());
}

TEST_CASE("simulation: a request that took effect is not reported as expired", "[simulation]") {
  const auto kind = GENERATE(action::write, action::call);
  const bool is_closed = GENERATE(false, true);
  distant_member member{false};
  auto& ensemble = member.ensemble;
  member.network().cut(ensemble.host(member.leader), ensemble.host(member.home));
  auto pending = ensemble.send(member.home, member.next(kind)).eagerlyEvaluate(nullptr);
  ensemble.members().run_for(3 * one_way_delay);
  if (is_closed) REQUIRE(ensemble.call(member.leader, close_request(member.token)).ok());
  ensemble.members().crash(member.leader);
  const auto response = ensemble.await(kj::mv(pending));
  CHECK(response.code() == (is_closed ? "outcome_unknown" : ""));
  member.network().heal(ensemble.host(member.leader), ensemble.host(member.home));
  REQUIRE(ensemble.members().heal());
  CHECK(ensemble.effects() == std::set<std::string>{"r1"});
}

}  // namespace troupe::test::resumes
