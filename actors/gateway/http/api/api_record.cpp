#include "actors/gateway/http/api/api_record.hpp"

#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/gateway/http/api/access_routes.hpp"
#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/routes.hpp"
#include "actors/gateway/http/api/watch_events.hpp"
#include "actors/gateway/http/console/assets.hpp"
#include "actors/gateway/http/page_record.hpp"

namespace troupe::http {
namespace {

/// How long the host may take, in addition to the time that a call asks to wait.
constexpr std::chrono::seconds host_timeout{10};
/// A silent watch sends a comment this often, so that both ends notice a dead connection.
constexpr std::chrono::seconds heartbeat_interval{10};
/// The server reads and discards this much of a refused body. Many clients read the response only
/// after they have sent the whole request.
constexpr std::size_t max_discarded_bytes = 64 << 20;

}  // namespace

api_record::api_record(connection_parts& connection, request_head& head, target&& requested)
    : request_record(connection, head, std::move(requested)), api_(*gateway_.api),
      declared_bytes_(head.body_bytes), expects_continue_(head.expects_continue) {
  if (request_.method == "HEAD") request_.method = "GET";
  if (head.has_content_coding && declared_bytes_ != 0) {
    body_error_ = std::make_unique<api_error>(
        api_error{415, "unsupported_media_type",
                  "the server decodes no Content-Encoding; send the body uncompressed, or omit "
                  "that header to store compressed bytes in a znode"});
  }
}

api_record::~api_record() noexcept { cancel_call(); }

// ---------------------------------------------------------------- the body

void api_record::route() {
  if (declared_bytes_) check_body_size(*declared_bytes_);
  if (declared_bytes_ == 0 || (body_error_ && expects_continue_)) return dispatch();
  if (expects_continue_) connection_.socket.text() += "HTTP/1.1 100 Continue\r\n\r\n";
  enter(request_state::receiving, gateway_.request_timeout);
}

void api_record::check_body_size(std::uint64_t size) {
  const auto limit = api_.settings.limits.body_bytes;
  if (size <= limit || body_error_) return;
  body_error_ = std::make_unique<api_error>(
      api_error{413,
                "limit_exceeded",
                "the body exceeds max_body_bytes; send less, or raise that option of gateway.http",
                {},
                limit,
                size});
}

void api_record::on_body(std::string_view data, bool is_complete) {
  const bool was_small = received_bytes_ <= sdk::large_payload_bytes;
  received_bytes_ += data.size();
  check_body_size(received_bytes_);
  if (!body_error_) request_.body += data;
  has_all_input_ = is_complete || (body_error_ && received_bytes_ > max_discarded_bytes);
  if (was_small && received_bytes_ > sdk::large_payload_bytes) return reserve_room();
  if (has_all_input_) continue_body();
}

/// The socket is not read while the body waits, so TCP slows the client down.
void api_record::reserve_room() {
  if (body_error_) return continue_body();
  // The path tells apart clients that share a host or a proxy.
  room_.emplace(api_.input, connection_.identity.address() + request_.target.path,
                declared_bytes_.value_or(api_.settings.limits.body_bytes),
                [this] { resumption_ = later([this] { take_room(); }); });
  if (room_->is_granted()) return take_room();
  enter(request_state::awaiting_room, gateway_.request_timeout);
}

/// Also runs when the time to wait for room is over.
void api_record::take_room() {
  resumption_.reset();
  if (room_->is_granted()) {
    request_.body.reserve(room_->bytes());
  } else {
    body_error_ = std::make_unique<api_error>(
        api_error{429,
                  "throttled",
                  "the bodies of the requests in progress fill their share of max_held_bytes; "
                  "send fewer large requests at a time",
                  {},
                  api_.settings.max_held_bytes,
                  room_->bytes()});
    room_.reset();
  }
  continue_body();
}

void api_record::continue_body() {
  if (!has_all_input_) return enter(request_state::receiving, gateway_.request_timeout);
  pace(request_state::pacing_body, room_ && !body_error_ ? request_.body.size() : 0,
       &api_record::dispatch);
}

void api_record::pace(request_state waiting, std::size_t bytes, void (api_record::*next)()) {
  if (bytes < sdk::large_payload_bytes) return (this->*next)();
  enter(waiting);
  connection_.timeout.clear();
  // `next` may destroy the promise, which KJ forbids inside the promise's own callback.
  admission_ = api_.pacer.admit(bytes)
                   .then([this, next] { resumption_ = later([this, next] { (this->*next)(); }); })
                   .eagerlyEvaluate(nullptr);
}

// ---------------------------------------------------------------- the call

void api_record::dispatch() {
  if (body_error_) {
    close_after_response();
    return fail(*body_error_);
  }
  const auto& path = request_.target.path;
  // The console's files are public. They load behind any proxy, and can then show an error.
  if (is_at_or_below(path, "/ui")) request_.headers.origin.reset();
  if (auto refusal = gateway_.access.guard_origin(request_)) return fail(*std::move(refusal));
  if (is_console_asset(path)) return respond(console_asset(request_));
  request_.caller = connection_.identity.identify(request_.headers);
  check_retry_header(request_.headers);
  if (path == "/v1/identity") {
    const auto& access = gateway_.access;
    return respond(identity_response(request_, *access.state().policy, access.requires_admin(),
                                     access.is_admin(request_.caller)));
  }
  if (!gateway_.recipes) {
    throw api_error{501, "unimplemented",
                    "the API needs a gateway.rpc component; add one to the deployment"};
  }
  if (recipe_catalog::serves(request_)) {
    if (!api_.recipes.lacks_component(request_)) return plan_recipe_route();
    role::api::request message;
    message.action = role::api::list_mounts{};
    return call_host(request_state::awaiting_mounts, std::move(message));
  }
  if (is_access_route(path))
    return execute(plan_access(request_, gateway_.ports.entropy.secret(token_entropy_bytes)));
  execute(plan_request(request_, api_.settings.limits));
}

void api_record::plan_recipe_route() {
  execute(api_.recipes.plan(request_, gateway_.ports.entropy.number()));
}

void api_record::execute(api_plan plan) {
  plan_ = std::move(plan);
  if (plan_.administrative) connection_.identity.require_admin(request_);
  is_watch_ = std::holds_alternative<role::api::watch>(plan_.action);
  if (is_watch_ || plan_.wait.count() > 0) {
    place_ = std::make_unique<waiting_requests::place>(
        api_.waiting, request_, plan_, [this](role::api::reply error) {
          eviction_ = later([this, reply = std::move(error)]() mutable { conclude(reply); });
        });
  }
  const auto& program = request_.headers.user_agent;
  const bool is_local_admin =
      (plan_.administrative || std::holds_alternative<role::api::call>(plan_.action)) &&
      connection_.identity.has_loopback_privileges();
  call_host(request_state::awaiting_host, {{},
                                           {},
                                           connection_.identity.address(),
                                           request_.caller.digest,
                                           session_of(request_.headers),
                                           std::move(plan_.action),
                                           request_.body.size() + request_.target.path.size(),
                                           request_.caller.verified,
                                           request_.caller.certificate_ids,
                                           program ? shown_client_name(*program) : std::string{},
                                           is_local_admin});
}

void api_record::call_host(request_state waiting, role::api::request message) {
  TROUPE_CHECK(open_call_ == 0, "a request has one call at a time");
  open_call_ = new_token();
  message.from = role::api::client{gateway_.self};
  message.key = {gateway_.component, open_call_};
  role::api::host{gateway_.recipes.pointer()}.send(std::move(message));
  enter(waiting, host_timeout + plan_.wait);
}

void api_record::cancel_call() {
  if (open_call_ == 0) return;
  role::api::host{gateway_.recipes.pointer()}.send(
      role::api::cancel{{gateway_.component, std::exchange(open_call_, 0)}});
}

void api_record::on_reply(role::api::reply& reply) {
  TROUPE_CHECK(reply.number == open_call_, "the host replies to the open call");
  // The host keeps a watch until it is cancelled.
  if (!is_watch_) open_call_ = 0;
  conclude(reply);
}

void api_record::conclude(role::api::reply& reply) {
  if (is_responding(state())) {
    TROUPE_CHECK(is_watch_, "only a watch responds before its call has ended");
    if (!last_event_.empty()) return;
    last_event_ =
        formatted("event: error\ndata: {}\n\n", problem_json(error_of(reply, plan_.path)));
    if (state() == request_state::awaiting_output) send_events();
    return;
  }
  drop_token();
  check_reply(reply);
  if (state() == request_state::awaiting_mounts) {
    // A reason says why the server can have no recipes.
    if (!reply.reason.empty()) throw api_error{501, "unimplemented", reply.reason};
    api_.recipes.update(std::get<std::vector<role::recipe::mounted>>(reply.value));
    return plan_recipe_route();
  }
  if (plan_.render_sessions)
    return ask_zookeeper_clients(std::get<role::api::session_report>(std::move(reply.value)));
  auto response = plan_.render(reply);
  if (reply.zxid != zxid{})
    response.headers.emplace_back("Troupe-Zxid", std::to_string(reply.zxid.value));
  respond(std::move(response));
}

void api_record::check_reply(const role::api::reply& reply) const {
  if (reply.error == error_code::ok) return;
  auto error = error_of(reply, plan_.path);
  const bool leader_lacks_recipe =
      reply.error == error_code::no_node && !plan_.mount.empty() && reply.about.path == plan_.mount;
  if (leader_lacks_recipe) error.code = "unknown_recipe";
  throw api_error{std::move(error)};
}

/// For a privileged caller, the command runs even if `four_letter_words` disables it.
void api_record::ask_zookeeper_clients(role::api::session_report report) {
  if (!gateway_.admin) return respond(plan_.render_sessions(report, {}));
  target watches{"/commands/watches", {}};
  if (report.privileged) watches.arguments.emplace_back(for_metrics, "");
  sessions_ = std::make_unique<role::api::session_report>(std::move(report));
  send_command(watches);
  enter(request_state::awaiting_page, page_timeout);
}

void api_record::on_page(page& made) {
  if (state() == request_state::awaiting_page)
    respond(plan_.render_sessions(*sessions_, {std::move(made.body)}));
}

void api_record::on_timeout() {
  switch (state()) {
  case request_state::receiving:
    if (!body_error_) {
      body_error_ = std::make_unique<api_error>(
          api_error{408, "request_timeout",
                    "the body has stalled, or arrives too slowly for request_timeout; retry, or "
                    "raise that option of gateway.http"});
    }
    return dispatch();
  case request_state::awaiting_room:
    return take_room();
  case request_state::awaiting_page:
    // The sessions are worth showing even if the ZooKeeper gateway is stuck.
    return respond(plan_.render_sessions(*sessions_, {}));
  case request_state::awaiting_output:
    return send_part(": keepalive\n\n", false);
  default:
    TROUPE_CHECK(open_call_ != 0, "no other state without a call has a deadline");
    return fail(error_of(error_code::operation_timeout, plan_.path));
  }
}

void api_record::on_stop() {
  if (!is_watch_) return;
  role::api::reply stopping{open_call_, error_code::not_leader,
                            "this member is stopping; retry later, or use another member"};
  conclude(stopping);
}

// ---------------------------------------------------------------- the response

void api_record::fail(api_error error) {
  connection_.identity.explain_denial(error);
  if (request_.headers.retry && request_.headers.idempotency_key && request_.method != "GET")
    note_unsettled_repetition(error);
  auto response = problem_response(std::move(error), request_.caller.has_credentials());
  if (response.status == 401 && request_.headers.requested_with) {
    std::erase_if(response.headers, [](const auto& header) {
      return std::string_view{header.first} == "WWW-Authenticate";
    });
    response.headers.emplace_back("WWW-Authenticate", script_challenge);
  } else if (const auto* bearer = gateway_.access.bearer_challenge();
             bearer && response.status == 401) {
    response.headers.emplace_back("WWW-Authenticate", bearer);
  }
  respond(std::move(response));
}

void api_record::respond(api_response response) {
  drop_token();
  cancel_call();
  place_.reset();
  eviction_.reset();
  is_watch_ = false;
  const auto encode = [&response] { return response.encode(response.source); };
  shared_payload large;
  if (response.source.size() >= sdk::large_payload_bytes)
    large = api_.encodings.get(request_.target.path, response.source, encode);
  else if (response.encode)
    response.body = encode();
  if (response.body.size() >= sdk::large_payload_bytes)
    large = std::make_shared<payload>(payload{std::move(response.body)});
  if (!send_head(response, large ? large->text.size() : response.body.size())) return finish();
  if (!large) return send_part(std::move(response.body), true);
  unsent().push({std::move(large)});
  if (state() != request_state::aborted) send_batch();
}

output_budget::queue& api_record::unsent() {
  if (!unsent_) unsent_ = std::make_unique<output_budget::queue>(api_.output, [this] { abort(); });
  return *unsent_;
}

/// Encodes at once, so that a slow client holds only shared and counted memory.
void api_record::on_changes(const role::api::changes& changes) {
  TROUPE_CHECK(is_watch_, "only a watch gets changes");
  if (!last_event_.empty()) return;
  const bool is_first = state() == request_state::awaiting_host;
  // Without this header, nginx holds events back until its buffer is full.
  if (is_first &&
      !send_head({200, {}, "text/event-stream", {{"X-Accel-Buffering", "no"}}}, std::nullopt))
    return finish();
  unsent().push(change_events(changes, plan_, api_.encodings));
  unacknowledged_.push(std::size_t{changes.bytes});
  if (state() == request_state::awaiting_host || state() == request_state::awaiting_output)
    send_events();
}

void api_record::send_events() {
  if (!unsent_->empty()) return send_batch();
  if (!last_event_.empty()) return send_part(last_event_, true);
  enter(request_state::awaiting_output, heartbeat_interval);
}

void api_record::send_batch() {
  // Only fan-out is paced. Delaying a payload with one receiver would cost memory.
  std::size_t reused_bytes = 0;
  for (const auto& item : unsent_->front())
    if (item->reused) reused_bytes += item->text.size();
  pace(request_state::pacing_output, reused_bytes, &api_record::write_batch);
}

void api_record::write_batch() {
  std::size_t bytes = 0;
  for (const auto& item : unsent_->front())
    bytes += item->text.size();
  begin_part(bytes);
  for (const auto& item : unsent_->front())
    connection_.socket.borrow(item->text);
  writes_batch_ = true;
  end_part(!is_watch_);
}

void api_record::on_written() {
  if (std::exchange(writes_batch_, false)) {
    unsent_->pop();
    if (const auto bytes = unacknowledged_.pop(); bytes > 0) {
      role::api::host{gateway_.recipes.pointer()}.send(
          role::api::changes_sent{{gateway_.component, open_call_}, bytes});
    }
  }
  send_events();
}

}  // namespace troupe::http
