#include "actors/gateway/http/backup_record.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/page_record.hpp"

namespace troupe::http {
namespace {

/// The time for a snapshot to be written, or for a chunk to be read from the disk.
constexpr std::chrono::minutes backup_reply_timeout{15};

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

bool is_snapshot_path(std::string_view path) noexcept {
  return path == "/commands/snapshot" || path == "/commands/snap";
}

void backup_record::route() {
  auto& identity = connection_.identity;
  if (const auto admitted = guard_page(identity, request_); !admitted)
    return send_page(admitted.error());
  request_.caller = identity.identify(request_.headers);
  const auto host = role::backup::receiver<role::backup::request>(gateway_.recipes.pointer());
  if (!host) {
    return send_page(
        error_page(501, "a backup needs a gateway.rpc component; add one to the deployment"));
  }
  host.send(role::backup::request{role::backup::client{gateway_.self}, new_token(),
                                  identity.address(), request_.caller.digest,
                                  request_.caller.verified, is_local_admin()});
  enter(request_state::awaiting_backup, backup_reply_timeout);
}

/// A port without the API counts as one for monitoring, which may be behind a local proxy. As in
/// the API, a foreign web page must not use the address of a local browser.
bool backup_record::is_local_admin() const {
  return gateway_.api != nullptr && !gateway_.access.guard_origin(request_) &&
         connection_.identity.has_loopback_privileges();
}

void backup_record::on_backup(role::backup::reply& reply) {
  drop_token();
  if (reply.error != error_code::ok) return refuse(reply.error, std::move(reply.reason));
  if (state() == request_state::awaiting_backup) return begin_download(std::move(reply.file));
  chunk_ = std::move(reply.chunk);
  sent_bytes_ += chunk_.size();
  begin_part(chunk_.size());
  connection_.socket.borrow(chunk_.view());
  end_part(sent_bytes_ >= file_->size);
}

void backup_record::on_timeout() {
  refuse(error_code::operation_timeout,
         "the snapshot took too long; check the server's disk and load, and retry");
}

void backup_record::refuse(error_code code, std::string reason) {
  if (file_) return abort();
  api_error error{backup_status(code, request_.caller.has_credentials()), {}, std::move(reason)};
  connection_.identity.explain_denial(error);
  fail(std::move(error));
}

void backup_record::begin_download(std::shared_ptr<const role::backup::file> opened) {
  const std::string document = "{\"command\":\"snapshot\",\"error\":null}\n";
  const bool is_streaming = std::ranges::none_of(request_.target.arguments, [](const auto& pair) {
    return pair.first == "streaming" && is_token(pair.second, "false");
  });
  const api_response head{200,
                          {},
                          is_streaming ? "application/octet-stream" : "application/json",
                          {{"last_zxid", std::to_string(opened->at.value)},
                           {"snapshot_size", std::to_string(opened->size)}}};
  const std::uint64_t size = is_streaming ? opened->size : document.size();
  if (!send_head(head, size) || size == 0) return finish();
  if (!is_streaming) return send_part(document, true);
  file_ = std::move(opened);
  request_chunk();
}

void backup_record::request_chunk() {
  chunk_ = {};
  file_->read_next(role::backup::client{gateway_.self}, new_token());
  enter(request_state::awaiting_output, backup_reply_timeout);
}

}  // namespace troupe::http
