#include "actors/gateway/http/connection/request_record.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/connection/responses.hpp"

namespace troupe::http {
namespace {

/// How long a request with an unknown token waits for the leader's policy.
constexpr std::chrono::seconds sync_timeout{3};

/// Reads Authorization in any form that a route accepts.
bool needs_policy_sync(const access_control& access, std::string_view raw_target,
                       const api_headers& headers) {
  if (!headers.authorization) return false;
  api_headers credentials;
  credentials.authorization = headers.authorization;
  translate_digest_authorization(credentials);
  return access.needs_sync(raw_target, credentials);
}

}  // namespace

request_record::request_record(connection_parts& connection, request_head& head, target&& requested)
    : connection_(connection), gateway_(connection.gateway),
      request_{std::move(head.method), std::move(requested), std::move(head.headers), {}},
      is_head_(request_.method == "HEAD"), is_http_1_0_(head.is_http_1_0),
      is_last_(head.is_last()) {}

request_record::~request_record() { drop_token(); }

void request_record::start(std::string_view raw_target) {
  if (!gateway_.policy_source || !needs_policy_sync(gateway_.access, raw_target, request_.headers))
    return begin_route();
  gateway_.policy_source.send(
      role::access::sync{role::access::follower{gateway_.self}, new_token()});
  enter(request_state::syncing, sync_timeout);
}

void request_record::on_synced(bool succeeded) {
  if (state_ != request_state::syncing) return;
  drop_token();
  if (!succeeded) connection_.identity.mark_unconfirmed();
  begin_route();
}

void request_record::begin_route() {
  connection_.identity.check_admin_address();
  route();
  TROUPE_CHECK(state_ > request_state::syncing, "a route responds, or waits for something");
}

void request_record::on_invalid_body(const parse_error& error) {
  status_ = error.status;
  is_last_ = true;
  connection_.socket.text() += closing_response(error, gateway_.date());
  finish();
}

void request_record::expire() {
  if (state_ == request_state::writing || is_final(state_)) return abort();
  apply([this] { state_ == request_state::syncing ? on_synced(false) : on_timeout(); });
}

void request_record::fail(api_error error) { send_page(error_page(error.status, error.detail)); }

void request_record::fail_internally(const kj::Maybe<kj::Exception>& failure) {
  if (status_ != 0) return abort();
  is_last_ = true;
  KJ_IF_MAYBE (cause, failure) send_page(error_page(500, cause->getDescription().cStr()));
}

void request_record::enter(request_state next) {
  TROUPE_CHECK(may_follow(state_, next), "a request follows the table of transitions");
  TROUPE_CHECK(token_ != 0 || !awaits_message(next), "an awaited message can find its request");
  TROUPE_CHECK(next == request_state::aborted || is_responding(next) == (status_ != 0),
               "a request is responding exactly when the head of its response is queued");
  state_ = next;
  if (is_final(next)) drop_token();
}

void request_record::enter(request_state next, nanoseconds timeout) {
  enter(next);
  connection_.timeout.set(timeout);
}

void request_record::abort() {
  enter(request_state::aborted);
  closing_ = later([] {});
}

sdk::timer request_record::later(std::function<void()> handler) {
  return gateway_.ports.timers.after(nanoseconds{0},
                                     [this, step = std::move(handler)] { deliver(step); });
}

std::uint64_t request_record::new_token() {
  drop_token();
  return token_ = gateway_.requests.add(*this);
}

void request_record::drop_token() {
  if (token_ != 0) gateway_.requests.remove(std::exchange(token_, 0));
}

void request_record::send_command(const target& command) {
  constexpr std::string_view prefix = "/commands/";
  gateway_.admin.send(
      role::admin::command{role::admin::asker{gateway_.self}, new_token(),
                           command.path.substr(std::min(prefix.size(), command.path.size())),
                           command.arguments, gateway_.max_list_entries});
}

std::string& request_record::begin_head(unsigned status, const char* reason,
                                        std::optional<std::uint64_t> body_bytes) {
  TROUPE_CHECK(status_ == 0, "a request has one response");
  status_ = status;
  auto& out = connection_.socket.text();
  framing_ = append_head(
      out, {status, reason, body_bytes, gateway_.date(), is_head_, is_http_1_0_, is_last_});
  return out;
}

bool request_record::send_head(const api_response& response,
                               std::optional<std::uint64_t> body_bytes) {
  auto& out = begin_head(response.status, status_text(response.status), body_bytes);
  append_api_fields(out, response,
                    gateway_.api ? gateway_.api->settings.proxy.prefix : std::string_view{});
  return framing_ != body_framing::none;
}

void request_record::begin_part(std::size_t bytes) {
  TROUPE_CHECK(framing_ != body_framing::none, "only a response with a body has parts");
  if (framing_ == body_framing::chunks) append_chunk_size(connection_.socket.text(), bytes);
}

void request_record::end_part(bool is_last_part) {
  if (framing_ == body_framing::chunks)
    connection_.socket.borrow(is_last_part ? "\r\n0\r\n\r\n" : "\r\n");
  enter(is_last_part ? request_state::finishing : request_state::writing, gateway_.request_timeout);
}

void request_record::send_part(std::string text, bool is_last_part) {
  part_ = std::move(text);
  begin_part(part_.size());
  connection_.socket.borrow(part_);
  end_part(is_last_part);
}

void request_record::finish() { enter(request_state::finishing, gateway_.request_timeout); }

void request_record::send_page(page shown) {
  auto& out = begin_head(shown.status, reason_phrase(shown.status), shown.body.size());
  append_page_fields(out, shown, gateway_.access.bearer_challenge());
  if (framing_ == body_framing::none) return finish();
  send_part(std::move(shown.body), true);
}

}  // namespace troupe::http
