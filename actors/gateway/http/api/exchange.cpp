#include "actors/gateway/http/api/exchange.hpp"

#include <strings.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/fifo.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/gateway/http/api/access_routes.hpp"
#include "actors/gateway/http/api/body_reader.hpp"
#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/routes.hpp"
#include "actors/gateway/http/api/watch_events.hpp"
#include "actors/gateway/http/console/assets.hpp"

namespace troupe::http {
namespace {

/// How long the host may take, in addition to the time that a call asks to wait.
constexpr std::chrono::seconds host_timeout{10};
/// A silent watch sends a comment this often, so that both ends notice a dead connection.
constexpr std::chrono::seconds heartbeat_interval{10};
/// Enough for the events of the largest transaction.
constexpr std::size_t max_cached_bytes = 16 << 20;

constexpr std::pair<std::string_view, std::optional<std::string> api_headers::*> header_fields[] = {
    {"Host", &api_headers::host},
    {"Origin", &api_headers::origin},
    {"Content-Type", &api_headers::content_type},
    {"Authorization", &api_headers::authorization},
    {"Troupe-Session", &api_headers::session},
    {"Idempotency-Key", &api_headers::idempotency_key},
    {"Troupe-Retry", &api_headers::retry},
    {"If-Match", &api_headers::if_match},
    {"If-None-Match", &api_headers::if_none_match},
    {"Content-Range", &api_headers::content_range},
    {"Accept", &api_headers::accept},
    {"X-Requested-With", &api_headers::requested_with},
    {"User-Agent", &api_headers::user_agent},
    {"Last-Event-ID", &api_headers::last_event_id}};

bool is_header(kj::StringPtr name, std::string_view known) {
  return name.size() == known.size() && strncasecmp(name.cStr(), known.data(), known.size()) == 0;
}

/// Owns the state of one request, from its body to the end of its response.
class api_exchange {
public:
  api_exchange(api_context& context, api_connection& connection, kj::AsyncInputStream& body)
      : context_(context), connection_(connection), body_(body),
        reader_(context, connection, body, request_) {}
  api_exchange(const api_exchange&) = delete;
  api_exchange& operator=(const api_exchange&) = delete;

  kj::Promise<void> run(kj::HttpMethod method, target requested, const kj::HttpHeaders& headers) {
    is_head_ = method == kj::HttpMethod::HEAD;
    request_.method = is_head_ ? "GET" : kj::str(method).cStr();
    request_.target = std::move(requested);
    const bool expects_continue = read_headers(headers);
    const auto length = body_.tryGetLength();
    KJ_IF_MAYBE (declared, length) {
      if (*declared == 0) return dispatch();
    }
    return reader_.read(expects_continue).then([this] { return dispatch(); });
  }

private:
  kj::Timer& timer() { return context_.ports.kj_timer; }
  kj::Duration io_timeout() const { return context_.settings.io_timeout.count() * kj::NANOSECONDS; }

  /// Returns whether the client waits for status 100.
  bool read_headers(const kj::HttpHeaders& headers) {
    bool expects_continue = false;
    request_.headers = read_api_headers(headers);
    headers.forEach([&](kj::StringPtr name, kj::StringPtr) {
      if (is_header(name, "Expect")) expects_continue = !connection_.is_http_1_0();
    });
    return expects_continue;
  }

  /// Runs a step, and turns its `api_error` into the response.
  template <class Step>
  kj::Promise<void> guarded(Step step) {
    try {
      return step();
    } catch (api_error& error) {
      return fail(std::move(error));
    }
  }

  kj::Promise<void> fail(api_error error) {
    connection_.explain_denial(error);
    auto response = problem_response(std::move(error), request_.caller.has_credentials());
    if (response.status == 401 && request_.headers.requested_with) {
      std::erase_if(response.headers, [](const auto& header) {
        return std::string_view{header.first} == "WWW-Authenticate";
      });
      response.headers.emplace_back("WWW-Authenticate", script_challenge);
    } else if (response.status == 401 && context_.bearer_challenge) {
      response.headers.emplace_back("WWW-Authenticate", context_.bearer_challenge);
    }
    return respond(std::move(response));
  }

  kj::Promise<void> dispatch() {
    connection_.body_received();
    if (reader_.error) {
      connection_.close_after_response();
      return fail(*std::move(reader_.error));
    }
    return guarded([this] {
      // The console's files are public. They load behind any proxy, and can then show an error.
      if (is_at_or_below(request_.target.path, "/ui")) request_.headers.origin.reset();
      check_origin(request_, context_.settings.allowed_hosts, context_.settings.proxy.origin);
      if (is_console_asset(request_.target.path)) return respond(console_asset(request_));
      request_.caller = connection_.identify(request_.headers);
      if (request_.target.path == "/v1/identity") {
        const auto& access = connection_.access();
        return respond(
            identity_response(request_, access.requires_admin(), access.is_admin(request_.caller)));
      }
      if (!context_.host.has_host()) {
        throw api_error{501, "unimplemented",
                        "the API needs a gateway.rpc component; add one to the deployment"};
      }
      if (recipe_catalog::serves(request_)) return dispatch_to_recipes();
      if (is_access_route(request_.target.path))
        return execute(plan_access(request_, context_.ports.entropy.secret(token_entropy_bytes)));
      return execute(plan_request(request_, context_.settings.limits));
    });
  }

  kj::Promise<void> dispatch_to_recipes() {
    const auto run = [this] {
      return execute(context_.recipes.plan(request_, context_.ports.entropy.number()));
    };
    if (!context_.recipes.lacks_component(request_)) return run();
    role::api::request request;
    request.action = role::api::list_mounts{};
    return call_host(std::move(request)).then([this, run] {
      return guarded([&] {
        context_.recipes.update(
            std::get<std::vector<role::recipe::mounted>>(successful_reply().value));
        return run();
      });
    });
  }

  kj::Promise<void> execute(api_plan plan) {
    plan_ = std::move(plan);
    if (plan_.administrative) connection_.require_admin(request_);
    const bool is_watch = std::holds_alternative<role::api::watch>(plan_.action);
    if (is_watch || plan_.wait.count() > 0) {
      place_.emplace(context_.waiting, request_, plan_, [this](role::api::reply error) {
        if (call_) call_->abort(std::move(error));
      });
    }
    auto done = call_host({{},
                           {},
                           connection_.peer_address(),
                           request_.caller.digest,
                           session_of(request_.headers),
                           std::move(plan_.action),
                           request_.body.size() + request_.target.path.size(),
                           request_.caller.verified,
                           request_.caller.certificate_ids,
                           shown_client_name(request_.headers.user_agent.value_or(""))})
                    .then([this] { return guarded([this] { return finish(); }); });
    if (is_watch) call_->on_changes = [this](const auto& changes) { queue_events(changes); };
    if (!place_) return done;
    return done.exclusiveJoin(connection_.when_closed().then([]() -> kj::Promise<void> {
      return kj::Exception{kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__};
    }));
  }

  /// Resolves when the host has answered, or when the time is over.
  kj::Promise<void> call_host(role::api::request request) {
    call_.emplace(context_.host, std::move(request));
    return call_->ready(context_.ports.timers, host_timeout + plan_.wait);
  }

  const role::api::reply& successful_reply() const {
    if (!call_->reply) throw error_of(error_code::operation_timeout, plan_.path);
    const auto& reply = *call_->reply;
    if (reply.error == error_code::ok) return reply;
    auto error = error_of(reply, plan_.path);
    const bool leader_lacks_recipe = reply.error == error_code::no_node && !plan_.mount.empty() &&
                                     reply.about.path == plan_.mount;
    if (leader_lacks_recipe) error.code = "unknown_recipe";
    throw api_error{std::move(error)};
  }

  kj::Promise<void> finish() {
    if (unsent_) {
      // Without this header, nginx holds events back until its buffer is full.
      send_head({200, {}, "text/event-stream", {{"X-Accel-Buffering", "no"}}}, nullptr);
      if (is_head_) return kj::READY_NOW;
      return send_events();
    }
    const auto& reply = successful_reply();
    if (plan_.render_sessions) {
      const auto& report = std::get<role::api::session_report>(reply.value);
      return connection_.ask_zookeeper_clients(report.privileged)
          .then([this, &report](const zookeeper_clients& clients) {
            return respond(plan_.render_sessions(report, clients));
          });
    }
    auto response = plan_.render(reply);
    if (reply.zxid != zxid{})
      response.headers.emplace_back("Troupe-Zxid", std::to_string(reply.zxid.value));
    return respond(std::move(response));
  }

  /// Encodes at once, so that a slow client holds only shared and counted memory.
  void queue_events(const role::api::changes& changes) {
    if (!unsent_) unsent_.emplace(context_.output);
    unsent_->push(change_events(changes, plan_, context_.encodings));
    unacknowledged_.push(std::size_t{changes.bytes});
  }

  kj::Promise<void> send_events() {
    if (unsent_->has_next()) {
      return send_batch().then([this] {
        call_->acknowledge(unacknowledged_.pop());
        return send_events();
      });
    }
    if (call_->reply) {
      const auto problem = problem_json(error_of(*call_->reply, plan_.path));
      return write("event: error\ndata: " + problem + "\n\n");
    }
    return call_->ready(context_.ports.timers, heartbeat_interval)
        .then([this]() -> kj::Promise<void> {
          if (call_->reply || unsent_->has_next()) return send_events();
          return write(": keepalive\n\n").then([this] { return send_events(); });
        });
  }

  void send_head(const api_response& response, kj::Maybe<std::uint64_t> size) {
    auto headers = connection_.new_headers();
    if (response.status != 204) headers.set(kj::HttpHeaderId::CONTENT_TYPE, response.media_type);
    headers.add("Cache-Control", response.cache_control);
    for (const auto& [name, value] : response.headers)
      headers.add(name, kj::StringPtr{value.c_str(), value.size()});
    if (!response.location.empty()) {
      const auto& prefix = context_.settings.proxy.prefix;
      headers.add("Location", kj::str(prefix.c_str(), response.location.c_str()));
    }
    output_ = connection_.send_head(response.status, status_text(response.status), headers, size);
  }

  kj::Promise<void> respond(api_response response) {
    call_.reset();
    place_.reset();
    const auto encode = [&response] { return response.encode(response.source); };
    if (response.source.size() >= sdk::large_payload_bytes)
      return respond_large(response,
                           context_.encodings.get(request_.target.path, response.source, encode));
    auto body = response.encode ? encode() : std::move(response.body);
    if (body.size() >= sdk::large_payload_bytes)
      return respond_large(response, std::make_shared<payload>(payload{std::move(body)}));
    send_head(response, body.size());
    if (is_head_ || body.empty()) return kj::READY_NOW;
    return write(std::move(body));
  }

  kj::Promise<void> respond_large(const api_response& head, const shared_payload& body) {
    send_head(head, body->text.size());
    if (is_head_) return kj::READY_NOW;
    unsent_.emplace(context_.output).push({body});
    return send_batch();
  }

  kj::Promise<void> send_batch() {
    return unsent_->send_next([this](const output_budget::batch& payloads) {
      auto chunks = kj::heapArrayBuilder<kj::ArrayPtr<const kj::byte>>(payloads.size());
      // Only fan-out is paced. Delaying a payload with one receiver would cost memory.
      std::size_t reused_bytes = 0;
      for (const auto& item : payloads) {
        chunks.add(kj::arrayPtr(item->text.c_str(), item->text.size()).asBytes());
        if (item->reused) reused_bytes += item->text.size();
      }
      return context_.pacer.admit(reused_bytes).then([this, all = chunks.finish()]() mutable {
        auto written = output_->write(all.asPtr());
        return timer().timeoutAfter(io_timeout(), written.attach(kj::mv(all)));
      });
    });
  }

  kj::Promise<void> write(std::string bytes) {
    sending_ = std::move(bytes);
    return timer().timeoutAfter(io_timeout(), output_->write(sending_.data(), sending_.size()));
  }

  api_context& context_;
  api_connection& connection_;
  kj::AsyncInputStream& body_;
  api_request request_;
  bool is_head_ = false;
  body_reader reader_;
  api_plan plan_;
  std::optional<host_calls::call> call_;
  std::optional<waiting_requests::place> place_;  ///< Of a watch, or of a call that may wait.
  std::string sending_;                           ///< The bytes of a small write in progress.
  kj::Own<kj::AsyncOutputStream> output_;
  std::optional<output_budget::queue> unsent_;  ///< Set for an open watch or a large response.
  fifo<std::size_t> unacknowledged_;  ///< `changes::bytes` of each batch of events in `unsent_`.
};

}  // namespace

api_context::api_context(api_settings configured, sdk::ports& system, host_calls calls,
                         const char* challenge, sdk::metrics& metrics)
    : settings(std::move(configured)), ports(system), host(std::move(calls)),
      bearer_challenge(challenge), waiting(settings.max_waiting, ports, metrics),
      pacer(ports.timers),
      encodings(ports.timers, std::min(settings.max_held_bytes / 4, max_cached_bytes),
                metrics.counter("troupe_http_payloads_shared_total",
                                "Events and large responses that reused an earlier encoding.")),
      input(settings.max_held_bytes / 2),
      output(settings.max_held_bytes / 2,
             metrics.counter("troupe_http_slow_readers_closed_total",
                             "HTTP connections closed because unsent output exceeded its half of "
                             "max_held_bytes.")) {}

bool is_api_path(std::string_view path) noexcept {
  return is_at_or_below(path, "/v1") || is_at_or_below(path, "/ui");
}

api_headers read_api_headers(const kj::HttpHeaders& headers) {
  api_headers values;
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    std::string_view text{value.cStr(), value.size()};
    text = text.substr(0, text.find_last_not_of(" \t") + 1);
    for (const auto& [known, member] : header_fields) {
      if (!is_header(name, known)) continue;
      auto& field = values.*member;
      if (field)
        field->append(", ").append(text);
      else
        field.emplace(text);
    }
  });
  return values;
}

kj::Promise<void> serve_api(api_context& context, api_connection& connection, kj::HttpMethod method,
                            target requested, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body) {
  auto exchange = kj::heap<api_exchange>(context, connection, body);
  auto done = kj::evalNow([&] { return exchange->run(method, std::move(requested), headers); });
  return done.attach(kj::mv(exchange));
}

std::string closing_response(const api_error& error, const std::string& date) {
  const auto body = problem_json(error);
  return "HTTP/1.1 " + std::to_string(error.status) + " " + status_text(error.status) +
         "\r\nConnection: close\r\nDate: " + date +
         (error.status == 429 ? "\r\nRetry-After: 1" : "") +
         "\r\nContent-Type: application/problem+json\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

}  // namespace troupe::http
