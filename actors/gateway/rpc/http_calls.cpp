#include "actors/gateway/rpc/http_calls.hpp"

#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::rpc {
namespace {

class ignored_batch final : public pending_batch {
public:
  void done(std::unique_ptr<pending_batch>) override {}
};

role::api::reply reply_of(std::uint64_t number, role::recipe::answered&& answer) {
  return {number, answer.error, std::move(answer.why),    std::move(answer.about),
          false,  answer.zxid,  std::move(answer.results)};
}

class http_sink final : public recipe_sink {
public:
  http_sink(role::api::client client, std::uint64_t number, api_admission::ticket ticket,
            std::unique_ptr<temporary_session> session)
      : client_(std::move(client)), number_(number), ticket_(std::move(ticket)),
        session_(std::move(session)) {}

  void answered(role::recipe::answered&& answer, std::uint64_t /*generation*/) override {
    client_.send(reply_of(number_, std::move(answer)));
  }
  /// `end_http_calls` reports the end of the session at once.
  [[nodiscard]] bool keep_session() override {
    if (session_) session_->touch();
    return true;
  }

private:
  const role::api::client client_;
  const std::uint64_t number_;
  const api_admission::ticket ticket_;
  const std::unique_ptr<temporary_session> session_;
};

class accompanying_sink final : public recipe_sink {
public:
  explicit accompanying_sink(std::function<void(role::api::reply&&)> done)
      : done_(std::move(done)) {}

  void answered(role::recipe::answered&& answer, std::uint64_t /*generation*/) override {
    done_(reply_of(0, std::move(answer)));
  }

private:
  const std::function<void(role::api::reply&&)> done_;
};

call_origin http_origin(role::api::request_key key) {
  return {caller_kind::http, key.component, key.number};
}

bool is_http_call(const call_record& call) { return call.origin.kind == caller_kind::http; }

void start_call(call_router& router, role::api::request& request, identities caller,
                session_id session, std::unique_ptr<recipe_sink> sink, std::uint64_t arrival,
                std::optional<open_resume> resume) {
  auto& call = std::get<role::api::call>(request.action);
  if (call.params.size() > most_recipe_bytes) {
    role::recipe::answered refusal;
    refusal.error = error_code::limit_exceeded;
    refusal.why = "the parameters exceed the limit for a recipe call; send less";
    refusal.about = {call.mount, most_recipe_bytes, call.params.size()};
    return sink->answered(std::move(refusal), 0);
  }
  role::recipe::call attempt{.from = {},
                             .interface_id = call.interface_id,
                             .method = call.method,
                             .params = std::move(call.params),
                             .session = session,
                             .who = std::move(caller),
                             .request_id = call.request_id,
                             .scope = call.scope,
                             .arrival = arrival,
                             .is_privileged = request.is_local_admin,
                             .is_repeated = call.is_repeated};
  router.start(http_origin(request.key), std::move(call.mount), {}, std::move(attempt),
               std::move(sink), request.certificate_ids, std::move(resume));
}

}  // namespace

temporary_session::~temporary_session() {
  std::vector<operation> batch(1);
  batch.front().what = write_op{close_session_op{close_cause::client}};
  desk_.submit(member_, std::move(batch), std::make_unique<ignored_batch>());
  desk_.release(member_);
}

void temporary_session::touch() {
  if (desk_.serving()) desk_.touch(member_);
}

void start_http_call(call_router& router, role::api::request& request, api_admission::ticket ticket,
                     session_id session, std::unique_ptr<temporary_session> temporary,
                     std::uint64_t arrival) {
  auto caller = ticket.caller();
  auto sink = std::make_unique<http_sink>(std::move(request.from), request.key.number,
                                          std::move(ticket), std::move(temporary));
  start_call(router, request, std::move(caller), session, std::move(sink), arrival, std::nullopt);
}

void start_accompanying_call(call_router& router, role::api::request& request, identities caller,
                             std::uint64_t arrival, std::function<void(role::api::reply&&)> done) {
  TROUPE_CHECK(request.session && !request.session->password.empty(),
               "the leader checks the session only of a call that has a password");
  start_call(router, request, std::move(caller), request.session->session,
             std::make_unique<accompanying_sink>(std::move(done)), arrival,
             open_resume{request.session->password});
}

void report_resume(call_router& router, role::api::request_key key, bool is_granted) {
  router.resume_answered(router.calls().number_of(http_origin(key)), is_granted);
}

void cancel_http_call(call_router& router, role::api::request_key key) {
  router.withdraw(router.calls().number_of(http_origin(key)));
}

void end_http_calls(call_router& router, const role::tree::output& output) {
  if (!router.calls().has_http_sessions()) return;
  for (const auto& item : output.items) {
    const auto* ended = std::get_if<role::tree::session_ended>(&item);
    if (!ended) continue;
    for (const auto number : router.calls().http_calls_in(ended->session)) {
      // Only the leader's answer tells whether such a call has taken effect.
      if (const auto* call = router.calls().find(number); call && call->resume) continue;
      router.expire(number);
      router.withdraw(number);
    }
  }
}

void end_http_calls(call_router& router, const gateways::access_change& change) {
  constexpr auto loss = gateways::access_loss::login;
  const auto has_lost_login = [&](const call_record& call) {
    return is_http_call(call) && change.loss_of(call.caller) == loss;
  };
  for (const auto number : router.calls().select(has_lost_login)) {
    router.fail(number, error_code::operation_timeout,
                formatted("the call may have taken effect before it was ended: {}",
                          gateways::to_string(loss)));
    router.withdraw(number);
  }
}

void abort_http_calls(call_router& router, const std::string& reason) {
  for (const auto number : router.calls().select(is_http_call)) {
    router.fail(number, error_code::operation_timeout, reason);
    router.forget(number);
  }
}

}  // namespace troupe::rpc
