#include "actors/gateway/http/connection/connection_identity.hpp"

#include <charconv>
#include <string_view>
#include <utility>

#include <troupe/sdk/sockets.hpp>

namespace troupe::http {
namespace {

/// The address of a client behind a local proxy. Any client can forge X-Forwarded-For.
constexpr std::string_view unknown_address = "0.0.0.0";

}  // namespace

connection_identity::connection_identity(const access_control& access,
                                         const sdk::accepted_connection& incoming)
    : access_(access), peer_(incoming.peer),
      is_loopback_(gateways::is_loopback_address(peer_.address)),
      descriptor_(incoming.stream->getFd().orDefault(-1)),
      client_{.address = peer_.address,
              .certificate_subject = incoming.subject(),
              .certificate_ids = incoming.certificate_ids()} {}

void connection_identity::begin_request(bool is_proxied) {
  client_.address = is_loopback_ && is_proxied ? unknown_address : std::string_view{peer_.address};
  client_.is_unconfirmed = false;
  client_.file_token.reset();
  client_.lost_privilege.clear();
  session_ = {};
  caller_.reset();
  is_reported_ = false;
}

void connection_identity::check_admin_address() {
  if (is_loopback_ && access_.is_admin_address(peer_.address)) check_socket_owner();
}

void connection_identity::check_loopback_privilege() {
  if (!access_.requires_admin()) check_socket_owner();
}

/// Any user of the machine can run a proxy, so a request loses its loopback address unless the
/// socket belongs to a local administrator. Only requests that could use a privilege come here: the
/// others keep the address for ACLs and the lists of clients.
void connection_identity::check_socket_owner() {
  if (!gateways::is_loopback_address(client_.address)) return;
  const auto user = sdk::peer_owner_of(descriptor_, peer_);
  if (user && *user && access_.is_local_admin(**user)) return;
  client_.address = unknown_address;
  auto& reason = client_.lost_privilege;
  reason = "over HTTP, the privileges of a loopback client need a socket of root, the server's "
           "user or a user in the option local_admins of gateway.http; ";
  if (!user)
    reason += user.error().message;
  else if (*user)
    reason += "this socket belongs to user id " + std::to_string(**user);
  else
    reason += "this socket is already closed";
}

api_caller connection_identity::identify(const api_headers& headers) {
  auto identified = access_.identify(client_, headers);
  caller_ = identified.all;
  if (const auto& token = headers.session)
    std::from_chars(token->data(), token->data() + token->size(), session_.value);
  return identified;
}

void connection_identity::require_admin(const api_request& request) {
  check_loopback_privilege();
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
