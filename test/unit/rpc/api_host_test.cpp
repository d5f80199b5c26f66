// HTTP requests on a follower: their admission, and the one record of each recipe call.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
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

using reply_errors = std::vector<error_code>;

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

/// Session 7 was opened here. Request 2 is in that session, and its resume is unanswered.
struct resuming_follower : api_follower {
  explicit resuming_follower(role::api::action action) {
    start(1, role::api::open_session{}, std::nullopt);
    grant_session();
    take_replies();
    start(2, std::move(action), role::api::session_token{{7}, {}, "password"});
    resume = sessions.take_turn().resumes.at(0);
  }

  void start(std::uint64_t number, role::api::action action,
             std::optional<role::api::session_token> token) {
    role::api::request request;
    request.from = role::api::client{caf::actor_cast<caf::strong_actor_ptr>(http_client.ptr())};
    request.key = {1, number};
    request.address = "10.0.0.7";
    request.session = std::move(token);
    request.action = std::move(action);
    host.on(request);
  }
  void notify() { sessions.on(role::session::resumed{resume.sequence, false, {}, {}, {}, true}); }
  void answer_resume(bool is_granted) {
    sessions.on(role::session::resumed{resume.sequence, is_granted, {7}, {}, "password"});
  }
  void answer_write(const write_request& request, error_code error) {
    role::tree::output output;
    output.items.emplace_back(
        role::tree::write_reply{request.origin.sequence, {}, {{error, {}, {}}}, false, {}});
    sessions.on(output);
  }
  std::vector<write_request> take_writes() { return sessions.take_turn().writes.requests; }
  reply_errors take_replies() {
    reply_errors all;
    for (bool has_more = true; has_more;) {
      http_client->receive([&](const role::api::reply& reply) { all.push_back(reply.error); },
                           caf::after(std::chrono::seconds{0}) >> [&] { has_more = false; });
    }
    return all;
  }

  role::session::resume resume;
};

role::api::action any_write(bool in_session = false) {
  return role::api::write{delete_op{"/a"}, 0, in_session};
}

role::api::action any_call() { return role::api::call{"/queues", 1, 0, {}}; }

struct ignored_opening final : rpc::opening_sink {
  void granted(rpc::granted_session&&) override {}
  void refused(rpc::problem&&) override {}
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

TEST_CASE("HTTP resumes: only actions that wait for the leader can accompany their resume") {
  const auto wants_notice = [](role::api::action action) {
    return resuming_follower{std::move(action)}.resume.wants_notice;
  };
  CHECK(wants_notice(any_write()));
  CHECK(wants_notice(any_call()));
  CHECK(wants_notice(role::api::read{get_data_op{"/a", false}, true}));
  CHECK_FALSE(wants_notice(role::api::read{get_data_op{"/a", false}, false}));
  CHECK_FALSE(wants_notice(role::api::write{close_session_op{}, 0, true}));
  CHECK_FALSE(wants_notice(role::api::watch{"/a", {}}));
}

TEST_CASE("HTTP resumes: a write follows its resume unless all conditions hold") {
  resuming_follower follower{any_write()};
  SECTION("the session has moved") { follower.admin.note_move({7}); }
  SECTION("the leader was lost") { follower.admin.assume_moves(); }
  SECTION("a native connection has the session") {
    rpc::session_wish wish;
    wish.link = 1;
    wish.resumes = {7};
    follower.sessions.open(std::move(wish), std::make_unique<ignored_opening>());
    const auto native = follower.sessions.take_turn().resumes.at(0);
    follower.sessions.on(role::session::resumed{native.sequence, true, {7}, {}, {}});
  }
  follower.notify();
  CHECK(follower.take_writes().empty());
  follower.answer_resume(true);
  CHECK(follower.take_writes().at(0).required_session == session_id{});
}

TEST_CASE("HTTP resumes: the reply to a write needs both answers, in either order") {
  using enum error_code;
  const bool is_resume_first = GENERATE(true, false);
  const auto reply_to = [&](error_code written, bool is_granted) {
    resuming_follower follower{any_write()};
    follower.notify();
    follower.notify();
    const auto writes = follower.take_writes();
    REQUIRE(writes.size() == 1);
    CHECK((writes[0].required_session == session_id{7} && !writes[0].session));
    is_resume_first ? follower.answer_resume(is_granted)
                    : follower.answer_write(writes[0], written);
    CHECK(follower.take_replies().empty());
    is_resume_first ? follower.answer_write(writes[0], written)
                    : follower.answer_resume(is_granted);
    CHECK((follower.is_empty() && follower.take_writes().empty()));
    return follower.take_replies();
  };
  CHECK(reply_to(ok, true) == reply_errors{ok});
  CHECK(reply_to(session_expired, false) == reply_errors{session_expired});
  CHECK(reply_to(session_moved, false) == reply_errors{session_expired});
  CHECK(reply_to(ok, false) == reply_errors{operation_timeout});
}

TEST_CASE("HTTP resumes: a write that finds its session moved is repeated after a new resume") {
  resuming_follower follower{any_write(true)};
  follower.notify();
  follower.answer_write(follower.take_writes().at(0), error_code::session_moved);
  follower.answer_resume(true);
  follower.resume = follower.sessions.take_turn().resumes.at(0);
  CHECK_FALSE(follower.resume.wants_notice);
  follower.answer_resume(true);
  CHECK(follower.take_writes().at(0).session == session_id{7});
  CHECK(follower.take_replies().empty());
}

TEST_CASE("HTTP resumes: a call is not repeated before its resume is granted") {
  resuming_follower follower{any_call()};
  follower.notify();
  CHECK(follower.first_call().session_password == "password");
  follower.router.link_up(server_id{3}, 6);
  follower.router.leader_is(server_id{3}, false);
  follower.router.tick();
  REQUIRE(follower.sent.size() == 2);
  CHECK(std::holds_alternative<rpc::remote_forget>(follower.sent[1]));
  SECTION("granted") {
    follower.answer_resume(true);
    CHECK(std::get<rpc::remote_call>(follower.sent.at(2)).session_password.empty());
  }
  SECTION("refused") {
    follower.answer_resume(false);
    CHECK(follower.sent.size() == 2);
    CHECK(follower.take_replies() == reply_errors{error_code::operation_timeout});
  }
}

TEST_CASE("HTTP resumes: a call whose session ends is cancelled, and waits for the leader") {
  resuming_follower follower{any_call()};
  follower.notify();
  role::tree::output output;
  output.items.emplace_back(role::tree::session_ended{{7}, close_cause::expired});
  rpc::end_http_calls(follower.router, output);
  follower.sessions.on(output);
  CHECK(std::holds_alternative<rpc::remote_cancel>(follower.sent.at(1)));
  CHECK(follower.take_replies().empty());
  const bool has_run = GENERATE(true, false);
  follower.answer(has_run ? error_code::ok : error_code::session_expired);
  CHECK(follower.take_replies() ==
        reply_errors{has_run ? error_code::operation_timeout : error_code::session_expired});
  CHECK(follower.is_empty());
}

TEST_CASE("HTTP resumes: a cancelled call frees its request when the resume is answered") {
  resuming_follower follower{any_call()};
  const bool is_granted = GENERATE(true, false);
  follower.notify();
  SECTION("the cancellation comes first") {
    follower.host.on(role::api::cancel{{1, 2}});
    CHECK(follower.host.size() == 1);
    follower.answer_resume(is_granted);
  }
  SECTION("the answer comes first") {
    follower.answer_resume(is_granted);
    follower.host.on(role::api::cancel{{1, 2}});
  }
  CHECK(std::holds_alternative<rpc::remote_forget>(follower.sent.back()));
  CHECK((follower.is_empty() && follower.take_replies().empty()));
}
