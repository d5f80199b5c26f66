// HTTP requests on a follower: their admission, and the one record of each recipe call.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>

#include "actors/gateway/rpc/api_host.hpp"
#include "actors/gateway/rpc/http_calls.hpp"

using namespace troupe;

namespace {

struct stopped_clock final : sdk::clock {
  [[nodiscard]] monotonic_time now() const override { return {}; }
  [[nodiscard]] wall_time wall() const override { return {}; }
};

struct audit_lines final : sdk::auditor {
  void record(audit_record line) override { lines.push_back(std::move(line)); }
  std::string method_name(const std::string&, std::uint64_t, std::uint16_t) override {
    return "put";
  }
  std::vector<audit_record> lines;
};

/// Member 1, whose leader is member 2.
struct api_follower {
  api_follower() {
    role::broadcast::serving_changed state;
    state.serving = state.writable = true;
    state.server = {1};
    sessions.on(state);
    router.link_up(server_id{2}, 5);
    router.leader_is(server_id{2}, false);
  }
  ~api_follower() { host.abort_all("the test has ended"); }

  void call(std::uint64_t number, bool temporary_session = false) {
    role::api::request request;
    // The host treats a request without a client as cancelled.
    request.from = role::api::client{caf::actor_cast<caf::strong_actor_ptr>(http_client.ptr())};
    request.key = {1, number};
    request.address = "10.0.0.7";
    request.action = role::api::call{"/queues", 1, 0, params, number, temporary_session};
    request.bytes = params.size();
    request.certificate_ids = {"serial"};
    host.on(request);
  }
  /// Answers the one request for a session with session 7.
  void grant_session() {
    role::tree::session_reply reply;
    reply.sequence = sessions.take_turn().opens.sessions.at(0).origin.sequence;
    reply.session = {7};
    role::tree::output output;
    output.items.emplace_back(reply);
    sessions.on(output);
  }
  bool closes_session() {
    const auto writes = sessions.take_turn().writes.requests;
    return writes.size() == 1 && writes[0].session == session_id{7} &&
           std::holds_alternative<close_session_op>(writes[0].op);
  }
  [[nodiscard]] const rpc::remote_call& first_call() const {
    return std::get<rpc::remote_call>(sent.at(0));
  }
  void answer(error_code error) {
    router.received(server_id{2}, rpc::remote_answer{{first_call().number, error, {}, {}, {}}, 9});
  }
  [[nodiscard]] bool is_empty() const { return host.idle() && router.calls().own_calls() == 0; }

  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor http_client{system};
  const blob params{std::string_view{"12345678"}};
  std::vector<rpc::recipe_message> sent;
  std::shared_ptr<audit_lines> audit = std::make_shared<audit_lines>();
  stopped_clock time;
  rpc::link_limits limits;
  rpc::desk sessions{{}, 1, [] { /* The test takes the turns. */ }};
  rpc::call_router router{{[] { return role::recipe::caller{}; },
                           [this](server_id, std::uint64_t, const rpc::recipe_message& message) {
                             sent.push_back(message);
                           },
                           [] { /* No test waits for a retry. */ }, [] { return std::uint64_t{1}; },
                           [] { return monotonic_time{}; }},
                          audit};
  rpc::session_admin admin{sessions, limits, time, {}, {}, nullptr};
  rpc::api_host host{sessions, router, limits, admin};
};

}  // namespace

TEST_CASE("HTTP calls: a call shares its parameters, and is audited once without certificate ids") {
  api_follower follower;
  follower.call(1);
  CHECK(follower.first_call().params.view().data() == follower.params.view().data());
  CHECK((follower.host.size() == 1 && follower.audit->lines.empty()));
  follower.answer(error_code::no_auth);
  CHECK(follower.is_empty());
  REQUIRE(follower.audit->lines.size() == 1);
  const auto& line = follower.audit->lines[0];
  CHECK((line.protocol == audit_protocol::http && line.error == error_code::no_auth));
  CHECK(line.caller->size() + 1 == follower.first_call().who->size());
}

TEST_CASE("HTTP calls: a cancellation reaches only the current leader") {
  api_follower follower;
  follower.call(1);
  follower.host.on(role::api::cancel{{1, 1}});
  follower.router.link_up(server_id{3}, 6);
  follower.router.leader_is(server_id{3}, false);
  REQUIRE(follower.sent.size() == 3);
  CHECK(std::holds_alternative<rpc::remote_cancel>(follower.sent[1]));
  CHECK(std::holds_alternative<rpc::remote_forget>(follower.sent[2]));
  CHECK(follower.is_empty());
  CHECK(follower.audit->lines.at(0).error == error_code::operation_timeout);
}

TEST_CASE("HTTP calls: a member that stops serving cancels nothing") {
  api_follower follower;
  follower.call(1);
  follower.host.abort_all("this member has no leader");
  REQUIRE(follower.sent.size() == 2);
  CHECK(std::holds_alternative<rpc::remote_forget>(follower.sent[1]));
  CHECK(follower.is_empty());
}

TEST_CASE("HTTP calls: a temporary session lives exactly as long as its call") {
  api_follower follower;
  follower.call(1, true);
  CHECK((follower.host.size() == 1 && follower.router.calls().own_calls() == 0));
  SECTION("the client leaves before the session exists") {
    follower.host.on(role::api::cancel{{1, 1}});
    follower.grant_session();
    CHECK(follower.sent.empty());
  }
  SECTION("the call is answered") {
    follower.grant_session();
    CHECK(follower.first_call().session == session_id{7});
    CHECK_FALSE(follower.closes_session());
    follower.answer(error_code::ok);
  }
  SECTION("the session ends") {
    follower.grant_session();
    role::tree::output output;
    output.items.emplace_back(role::tree::session_ended{{7}, close_cause::expired});
    rpc::end_http_calls(follower.router, output);
    CHECK(follower.audit->lines.at(0).error == error_code::operation_timeout);
  }
  CHECK(follower.closes_session());
  CHECK(follower.is_empty());
}

TEST_CASE("HTTP admission: a call counts against the limits until it ends") {
  api_follower follower;
  if (GENERATE(false, true))
    follower.limits.outstanding_operations = 1;
  else
    follower.limits.held_bytes = 2 * follower.params.size();
  follower.call(1);
  follower.call(2);
  CHECK(follower.sent.size() == 1);
  follower.answer(error_code::ok);
  follower.call(3);
  CHECK(follower.sent.size() == 2);
}

TEST_CASE("HTTP admission: without a login, a client lists the mounts but renews no session") {
  rpc::link_limits limits;
  limits.logins.require_authentication = true;
  rpc::api_admission admission{limits};
  role::api::request request;
  request.address = "10.0.0.7";
  request.session = role::api::session_token{{7}, {}, "password"};
  request.action = role::api::keep_alive{};
  const auto refused = admission.admit(request, *access_policy::none());
  CHECK(std::get<role::api::reply>(refused).error == error_code::auth_failed);
  request.action = role::api::list_mounts{};
  const auto admitted = admission.admit(request, *access_policy::none());
  CHECK(std::holds_alternative<rpc::api_admission::ticket>(admitted));
  CHECK((!request.session && admission.requests() == 1));
}
