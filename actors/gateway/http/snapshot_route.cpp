#include "actors/gateway/http/snapshot_route.hpp"

#include <algorithm>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/match.h>

#include "actors/gateway/http/api/headers.hpp"

namespace troupe::http {
namespace {

/// The time for a snapshot to be written, or for a chunk to be read from the disk.
constexpr auto backup_reply_timeout = 15 * kj::MINUTES;

unsigned backup_status(error_code error, bool has_credentials) {
  switch (error) {
  case error_code::no_auth:
  case error_code::auth_failed:
    return has_credentials ? 403 : 401;
  case error_code::throttled:
    return 429;
  case error_code::unimplemented:
    return 501;
  default:
    return 503;
  }
}

}  // namespace

struct snapshot_route::download {
  std::shared_ptr<const role::backup::file> file;
  kj::Own<kj::AsyncOutputStream> output;
  std::uint64_t sent = 0;
};

bool is_snapshot_path(std::string_view path) noexcept {
  return path == "/commands/snapshot" || path == "/commands/snap";
}

void translate_digest_authorization(api_headers& headers) {
  const std::string scheme = "digest ";
  if (headers.authorization && headers.authorization->starts_with(scheme))
    headers.authorization =
        "Basic " + absl::Base64Escape(headers.authorization->substr(scheme.size()));
}

kj::Promise<void> snapshot_route::serve(api_connection& connection, const api_request& request,
                                        const page_sender& send_error) {
  if (!settings_.gateway) {
    return send_error(
        error_page(501, "a backup needs a gateway.rpc component; add one to the deployment"));
  }
  // As in the API, a foreign web page must not use the address of a local browser.
  bool trusts_loopback = settings_.allowed_hosts.has_value();
  try {
    if (settings_.allowed_hosts) check_origin(request, *settings_.allowed_hosts);
  } catch (const api_error&) {
    trusts_loopback = false;
  }
  const bool is_streaming = std::ranges::none_of(request.target.arguments, [](const auto& one) {
    return one.first == "streaming" && absl::EqualsIgnoreCase(one.second, "false");
  });
  const auto token = next_token_++;
  settings_.gateway.send(role::backup::request{settings_.self, token, connection.peer_address(),
                                               request.caller.digest, request.caller.verified,
                                               trusts_loopback});
  return await_reply(token).then(
      [this, &connection, send_error, is_streaming, is_head = request.method == "HEAD",
       has_credentials = request.caller.has_credentials()](role::backup::reply&& reply) {
        if (reply.error == error_code::ok)
          return respond(connection, std::move(reply), is_streaming, is_head);
        api_error error{backup_status(reply.error, has_credentials), {}, reply.reason};
        connection.explain_denial(error);
        return send_error(error_page(error.status, error.detail));
      });
}

kj::Promise<void> snapshot_route::respond(api_connection& connection, role::backup::reply&& opened,
                                          bool is_streaming, bool is_head) {
  static constexpr std::string_view document = "{\"command\":\"snapshot\",\"error\":null}\n";
  auto owned = kj::heap<download>();
  auto& state = *owned;
  state.file = std::move(opened.file);
  auto headers = connection.new_headers();
  headers.set(kj::HttpHeaderId::CONTENT_TYPE,
              kj::StringPtr{is_streaming ? "application/octet-stream" : "application/json"});
  headers.add("Cache-Control", "no-store");
  headers.add("last_zxid", kj::str(state.file->at.value));
  headers.add("snapshot_size", kj::str(state.file->size));
  const std::uint64_t size = is_streaming ? state.file->size : document.size();
  state.output = connection.send_head(200, "OK", headers, size);
  if (is_head) return kj::READY_NOW;
  if (is_streaming) return send_chunks(state).attach(kj::mv(owned));
  state.file.reset();
  return timer_.timeoutAfter(io_timeout(), state.output->write(document.data(), document.size()))
      .attach(kj::mv(owned));
}

/// A failure closes the connection, so the client sees a body that is shorter than announced.
kj::Promise<void> snapshot_route::send_chunks(download& state) {
  if (state.sent >= state.file->size) return kj::READY_NOW;
  const auto token = next_token_++;
  state.file->read_next(settings_.self, token);
  return await_reply(token).then([this, &state](role::backup::reply&& reply) -> kj::Promise<void> {
    if (reply.error != error_code::ok)
      return kj::Exception{kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__};
    const auto bytes = reply.chunk.view();
    state.sent += bytes.size();
    return timer_.timeoutAfter(io_timeout(), state.output->write(bytes.data(), bytes.size()))
        .attach(std::move(reply.chunk))
        .then([this, &state] { return send_chunks(state); });
  });
}

kj::Promise<role::backup::reply> snapshot_route::await_reply(std::uint64_t token) {
  auto pair = kj::newPromiseAndFulfiller<role::backup::reply>();
  waiting_.emplace(token, kj::mv(pair.fulfiller));
  return pair.promise
      .exclusiveJoin(timer_.afterDelay(backup_reply_timeout).then([] {
        return role::backup::reply{
            0, error_code::operation_timeout,
            "the snapshot took too long; check the server's disk and load, and retry"};
      }))
      .attach(kj::defer([this, token] { waiting_.erase(token); }));
}

void snapshot_route::on(role::backup::reply& message) {
  const auto found = waiting_.find(message.token);
  if (found != waiting_.end()) found->second->fulfill(std::move(message));
}

}  // namespace troupe::http
