#include "actors/gateway/http/connection/connection_identity.hpp"

#include <cstdint>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::http {

connection_identity::connection_identity(const access_control& access,
                                         const sdk::accepted_connection& incoming)
    : access_(access), peer_(incoming.peer),
      is_loopback_(gateways::is_loopback_address(peer_.address)),
      descriptor_(incoming.stream->getFd().orDefault(-1)),
      client_{.address = peer_.address,
              .certificate_subject = incoming.subject(),
              .certificate_ids = incoming.certificate_ids()} {}

void connection_identity::begin_request(bool is_proxied) {
  // Any client can forge X-Forwarded-For, so the address behind a local proxy is unknown.
  client_.address =
      is_loopback_ && is_proxied ? gateways::unknown_address : std::string_view{peer_.address};
  client_.is_unconfirmed = false;
  client_.file_token.reset();
  client_.lost_privilege.clear();
  session_ = {};
  caller_.reset();
  is_reported_ = false;
}

void connection_identity::check_admin_address() {
  if (is_loopback_ && access_.is_admin_address(peer_.address) && note_other_user())
    client_.address = gateways::unknown_address;
}

void connection_identity::note_missing_privileges() {
  if (!access_.requires_admin()) note_other_user();
}

bool connection_identity::is_local_admin() {
  if (!gateways::is_loopback_address(client_.address)) return false;
  if (!local_ || !local_->is_known()) local_.emplace(descriptor_, peer_);
  return access_.is_local_admin(*local_);
}

bool connection_identity::note_other_user() {
  if (!gateways::is_loopback_address(client_.address) || is_local_admin()) return false;
  client_.lost_privilege = "loopback privileges need a socket of root, the server's user or a user "
                           "in node.local_admins";
  if (local_) client_.lost_privilege += "; " + local_->describe();
  return true;
}

api_caller connection_identity::identify(const api_headers& headers) {
  auto identified = access_.identify(client_, headers);
  caller_ = identified.all;
  if (headers.session) {
    std::string_view token = *headers.session;
    session_.value = take_number<std::uint64_t>(token).value_or(0);
  }
  return identified;
}

void connection_identity::require_admin(const api_request& request) {
  note_missing_privileges();
  if (auto error = access_.guard_page(client_, request)) throw api_error{*std::move(error)};
}

result<identities, api_error> connection_identity::admit_to_page(const api_request& request) {
  if (is_recipe_page(request.target.path)) return access_.recipe_caller(client_, request);
  if (auto error = access_.guard_page(client_, request)) return *std::move(error);
  return identities{};
}

void connection_identity::explain_denial(api_error& error) const {
  if ((error.status == 401 || error.status == 403) && !client_.lost_privilege.empty())
    error.detail += ". Note: " + client_.lost_privilege;
}

void connection_identity::report(traffic_meter& meter, monotonic_time now, std::size_t received,
                                 std::size_t sent) {
  const auto requests = std::exchange(is_reported_, true) ? 0U : 1U;
  meter.add(now, {requests, received, sent}, client_.address, session_, caller_);
}

}  // namespace troupe::http
