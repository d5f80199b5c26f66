#include "actors/gateway/http/http_client.hpp"

#include <strings.h>

#include <array>
#include <charconv>
#include <chrono>
#include <memory>
#include <utility>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include <troupe/sdk/sockets.hpp>

#include "actors/gateway/http/console/assets.hpp"

namespace troupe::http {
namespace {

using namespace std::chrono_literals;

/// Whether the client waits for the end of the connection, as old ones do.
bool asks_for_end(const kj::HttpHeaders& headers) {
  KJ_IF_MAYBE (value, headers.get(kj::HttpHeaderId::CONNECTION)) {
    for (const auto option : absl::StrSplit(value->cStr(), ','))
      if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(option), "close")) return true;
  }
  return false;
}

/// A proxy may have seen the end of such a request in another place (RFC 9112, section 6.1).
bool has_two_lengths(const kj::HttpHeaders& headers) {
  return headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr &&
         headers.get(kj::HttpHeaderId::CONTENT_LENGTH) != nullptr;
}

/// KJ does not report a request's version. It parses the request line in place, so the version
/// follows the target's terminating zero. The comparison stops at the end of the line.
bool has_version_1_0(kj::StringPtr url) {
  const char* version = url.end() + 1;
  while (*version == ' ' || *version == '\t')
    ++version;
  return strncasecmp(version, "HTTP/1.0", 8) == 0;
}

/// With its defaults, nginx adds no header, but speaks HTTP/1.0 and asks for the connection's end.
bool is_proxied(const kj::HttpHeaders& headers, bool is_http_1_0) {
  static constexpr std::array<std::string_view, 4> names{"Forwarded", "X-Forwarded-For",
                                                         "X-Real-IP", "Via"};
  bool found = is_http_1_0 && asks_for_end(headers);
  headers.forEach([&](kj::StringPtr name, kj::StringPtr) {
    for (const auto known : names) {
      if (name.size() == known.size() && strncasecmp(name.cStr(), known.data(), known.size()) == 0)
        found = true;
    }
  });
  return found;
}

/// The address of a client behind a local proxy. Any client can forge X-Forwarded-For.
constexpr const char* unknown_address = "0.0.0.0";

/// A body that ends with its connection. KJ would send chunks, which HTTP/1.0 lacks.
class unframed_body final : public kj::AsyncOutputStream {
public:
  unframed_body(kj::AsyncOutputStream& socket, kj::ForkedPromise<void>& head)
      : socket_(socket), head_(head) {}

  kj::Promise<void> write(const void* bytes, std::size_t size) override {
    return head_.addBranch().then([this, bytes, size] { return socket_.write(bytes, size); });
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> chunks) override {
    return head_.addBranch().then([this, chunks] { return socket_.write(chunks); });
  }
  kj::Promise<void> whenWriteDisconnected() override { return socket_.whenWriteDisconnected(); }

private:
  kj::AsyncOutputStream& socket_;
  kj::ForkedPromise<void>& head_;
};

/// Reads only the header Authorization, in any form that a route accepts.
api_headers authorization_of(const kj::HttpHeaders& headers) {
  api_headers values;
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    if (strcasecmp(name.cStr(), "Authorization") == 0) values.authorization = value.cStr();
  });
  translate_digest_authorization(values);
  return values;
}

/// How long an answer may take to be made. Longer than the overview waits for a component that does
/// not answer.
constexpr auto answer_timeout = 4 * kj::SECONDS;

}  // namespace

kj::Promise<void> send_page(page what, bool head, client_owner& owner,
                            kj::HttpService::Response& response) {
  auto headers = owner.new_headers(false);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, kj::str(what.media_type.c_str()));
  if (what.status == 405) headers.set(owner.allow_header(), kj::str("GET, HEAD"));
  if (what.location) headers.add("Location", what.location);
  if (what.status == 401 && what.for_script) {
    headers.add("WWW-Authenticate", script_challenge);
  } else if (what.status == 401) {
    headers.add("WWW-Authenticate", R"(Basic realm="troupe", charset="UTF-8")");
    if (const auto* bearer = owner.access().bearer_challenge())
      headers.add("WWW-Authenticate", bearer);
  }
  auto body = std::make_unique<std::string>(std::move(what.body));
  auto stream = response.send(what.status, reason_phrase(what.status), headers, body->size());
  if (head) return kj::READY_NOW;
  auto written = stream->write(body->data(), body->size());
  return written.attach(kj::mv(stream), std::move(body));
}

kj::Own<kj::AsyncIoStream> http_client::adopt(kj::Own<kj::AsyncIoStream> socket) {
  auto wrapped = kj::heap<client_socket>(
      kj::mv(socket), [this] { return asked_for_end_ && !in_request_; },
      [this](std::size_t received, std::size_t sent) { report_traffic(received, sent); },
      [this](const framing_error& error) { return reject(error); });
  socket_ = wrapped.get();
  return wrapped;
}

kj::Promise<void> http_client::request(kj::HttpMethod method, kj::StringPtr url,
                                       const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                       Response& response) {
  is_http_1_0_ = has_version_1_0(url);
  asked_for_end_ = asks_for_end(headers) || is_http_1_0_ || has_two_lengths(headers);
  const bool hides_address = gateways::is_loopback_address(peer_) &&
                             (owner_.is_behind_proxy() || is_proxied(headers, is_http_1_0_));
  identity_.address = hides_address ? std::string_view{unknown_address} : std::string_view{peer_};
  in_request_ = true;
  request_unreported_ = true;
  session_ = {};
  caller_.reset();
  identity_.file_token.reset();
  identity_.lost_privilege.clear();
  status_ = 0;
  response_ = &response;
  receiving_ = identity_.is_unconfirmed = false;
  auto after_sync = [this, method, url, &headers, &body](bool succeeded) {
    identity_.is_unconfirmed = !succeeded;
    return route(method, url, headers, body);
  };
  auto answer = owner_.access().needs_sync(url.cStr(), authorization_of(headers))
                    ? owner_.sync_policy().then(std::move(after_sync))
                    : route(method, url, headers, body);
  if (is_http_1_0_) answer = end_unframed(kj::mv(answer));
  return answer.attach(kj::defer([this] {
    sends_backup_ = false;
    unframed_head_.reset();
    in_request_ = false;
    if (request_unreported_) report_traffic(0, 0);
    silent_since_ = owner_.now();
    owner_.answered(*this, status_);
  }));
}

/// KJ knows nothing of an unframed response, and adds one of its own unless the client has gone.
kj::Promise<void> http_client::end_unframed(kj::Promise<void> answer) {
  return answer
      .then([this]() -> kj::Promise<void> {
        if (!unframed_head_) return kj::READY_NOW;
        return unframed_head_->addBranch().then(
            []() -> kj::Promise<void> { return disconnection(); });
      })
      .catch_([this](kj::Exception&& error) -> kj::Promise<void> {
        return unframed_head_ ? disconnection() : kj::mv(error);
      });
}

/// KJ reads a head only after the previous response, and a body before the current one.
kj::Promise<void> http_client::reject(const framing_error& error) {
  const bool is_answered = error.in_body && !in_request_;
  if (is_answered) return kj::READY_NOW;
  status_ = error.status;
  const auto* const code = error.status == 501 ? "unimplemented" : "bad_request";
  auto text = std::make_unique<std::string>(
      closing_response({error.status, code, error.reason}, owner_.date()));
  auto written = socket_->write(text->data(), text->size());
  return written.attach(std::move(text));
}

kj::Promise<void> http_client::route(kj::HttpMethod method, kj::StringPtr url,
                                     const kj::HttpHeaders& headers, kj::AsyncInputStream& body) {
  if (gateways::is_loopback_address(peer_) && access().is_admin_address(peer_))
    check_socket_owner();
  auto* const api = owner_.api();
  auto requested = api ? parse_target({url.cStr(), url.size()}) : std::nullopt;
  const bool for_api = requested && is_api_path(requested->path);
  receiving_ = for_api;
  return for_api ? serve_api(*api, *this, method, *std::move(requested), headers, body)
                 : serve_page(method, url, headers);
}

kj::Promise<void> http_client::serve_page(kj::HttpMethod method, kj::StringPtr url,
                                          const kj::HttpHeaders& headers) {
  const bool head = method == kj::HttpMethod::HEAD;
  identities caller;
  // `ask` rejects a target that does not parse.
  if (auto requested = parse_target({url.cStr(), url.size()})) {
    api_request request{
        kj::str(method).cStr(), *std::move(requested), read_api_headers(headers), {}};
    if (owner_.api() && is_browser_at_root(request))
      return send({302, "text/plain", "The console is at /ui/\n", "ui/"}, head, *response_);
    const bool is_snapshot = is_snapshot_path(request.target.path);
    if (is_snapshot) {
      translate_digest_authorization(request.headers);
      if (!access().requires_admin()) check_socket_owner();
    }
    std::optional<api_error> error;
    if (!is_recipe_page(request.target.path))
      error = owner_.access().guard_page(identity_, request);
    else if (const auto known = owner_.access().recipe_caller(identity_, request))
      caller = *known;
    else
      error = known.error();
    if (error) {
      explain_denial(*error);
      auto refusal = error_page(error->status, error->detail);
      refusal.for_script = request.headers.requested_with.has_value();
      return send(std::move(refusal), head, *response_);
    }
    if (is_snapshot && (head || method == kj::HttpMethod::GET)) {
      const auto send_error = [this, head](page refusal) {
        return send(std::move(refusal), head, *response_);
      };
      try {
        request.caller = identify(request.headers);
      } catch (const api_error& invalid) {
        return send_error(error_page(invalid.status, invalid.detail));
      }
      sends_backup_ = true;
      return owner_.snapshots().serve(*this, request, send_error);
    }
  }
  return owner_.timer()
      .timeoutAfter(answer_timeout, owner_.ask(method, url, std::move(caller)))
      .catch_([](kj::Exception&&) {
        return error_page(504, "timed out: a component did not answer; check /health and the log");
      })
      .then([this, head](page&& what) { return send(kj::mv(what), head, *response_); });
}

api_caller http_client::identify(const api_headers& headers) {
  auto caller = owner_.access().identify(identity_, headers);
  caller_ = caller.all;
  if (const auto& token = headers.session)
    std::from_chars(token->data(), token->data() + token->size(), session_.value);
  return caller;
}

void http_client::report_traffic(std::size_t received, std::size_t sent) {
  const auto requests = std::exchange(request_unreported_, false) ? 1U : 0U;
  owner_.traffic().add(owner_.now(), {requests, received, sent}, identity_.address, session_,
                       caller_);
}

/// Any user of the machine can run a proxy, so a request loses its loopback address unless the
/// socket belongs to a local administrator. Only requests that could use a privilege come here: the
/// others keep the address for ACLs and the lists of clients.
void http_client::check_socket_owner() {
  if (!gateways::is_loopback_address(identity_.address)) return;
  const auto user = sdk::peer_owner_of(socket_->accepted());
  if (user && *user && access().is_local_admin(**user)) return;
  identity_.address = unknown_address;
  auto& reason = identity_.lost_privilege;
  reason = "over HTTP, the privileges of a loopback client need a socket of root, the server's "
           "user or a user in the option local_admins of gateway.http; ";
  if (!user)
    reason += user.error().message;
  else if (*user)
    reason += "this socket belongs to user id " + std::to_string(**user);
  else
    reason += "this socket is already closed";
}

void http_client::explain_denial(api_error& error) const {
  if ((error.status == 401 || error.status == 403) && !identity_.lost_privilege.empty())
    error.detail += ". Note: " + identity_.lost_privilege;
}

void http_client::require_admin(const api_request& request) {
  if (!access().requires_admin()) check_socket_owner();
  if (auto error = owner_.access().guard_page(identity_, request))
    throw api_error{*std::move(error)};
}

kj::Promise<zookeeper_clients> http_client::ask_zookeeper_clients(bool privileged) {
  // The sessions are worth showing even if the ZooKeeper gateway is stuck.
  return owner_.ask_zookeeper_clients(privileged)
      .exclusiveJoin(
          owner_.timer().afterDelay(answer_timeout).then([] { return zookeeper_clients{}; }));
}

kj::Promise<void> http_client::send(page what, bool head, Response& response) {
  status_ = what.status;
  owner_.end_with_answer(asked_for_end_);  // the head is sent before this function ends
  KJ_DEFER(owner_.end_with_answer(false));
  return owner_.timer().timeoutAfter(send_timeout_.count() * kj::NANOSECONDS,
                                     send_page(std::move(what), head, owner_, response));
}

/// KJ has flushed the previous response by now, so these bytes cannot end up inside it.
kj::Promise<void> http_client::send_continue() {
  static constexpr std::string_view interim = "HTTP/1.1 100 Continue\r\n\r\n";
  return socket_->write(interim.data(), interim.size());
}

kj::Own<kj::AsyncOutputStream> http_client::send_head(unsigned status, const char* text,
                                                      const kj::HttpHeaders& headers,
                                                      kj::Maybe<std::uint64_t> size) {
  status_ = status;
  if (is_http_1_0_ && size == nullptr) {
    auto closing = headers.cloneShallow();
    closing.set(kj::HttpHeaderId::CONNECTION, "close");
    auto head = closing.serializeResponse(status, text);
    auto written = socket_->write(head.begin(), head.size());
    unframed_head_.emplace(written.attach(kj::mv(head)).fork());
    return kj::heap<unframed_body>(*socket_, *unframed_head_);
  }
  owner_.end_with_answer(asked_for_end_);
  KJ_DEFER(owner_.end_with_answer(false));
  return response_->send(status, text, headers, size);
}

}  // namespace troupe::http
