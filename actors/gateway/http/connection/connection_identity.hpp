/// Decides which address and identities the requests of one connection have.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <troupe/base/traffic_meter.hpp>
#include <troupe/sdk/listener.hpp>

#include "actors/gateway/http/access/access_control.hpp"

namespace troupe::http {

class connection_identity {
public:
  /// `incoming` must still have its stream, and this object must not outlive that stream.
  connection_identity(const access_control& access, const sdk::accepted_connection& incoming);

  /// Forgets the previous request. With `is_proxied`, a loopback address is that of a proxy.
  void begin_request(bool is_proxied);
  /// The request's token is unknown, and the member could not sync with a leader.
  void mark_unconfirmed() noexcept { client_.is_unconfirmed = true; }
  /// Takes a loopback address away from the request, if that address alone would make it an
  /// administrator and its socket belongs to no local administrator.
  void check_admin_address();
  /// False while administrators must log in.
  [[nodiscard]] bool has_loopback_privileges() {
    return !access_.requires_admin() && is_local_admin();
  }
  /// Prepares `explain_denial` for a request that could use those privileges.
  void note_missing_privileges();

  /// Throws `api_error` for invalid credentials.
  api_caller identify(const api_headers& headers);
  /// Throws `api_error` unless the caller may use an administrative route of the API.
  void require_admin(const api_request& request);
  /// Returns the identities for the page of a recipe, null for another page, or the refusal.
  [[nodiscard]] result<identities, api_error> admit_to_page(const api_request& request);
  /// Adds to an error with status 401 or 403 why the request lacks loopback privileges.
  void explain_denial(api_error& error) const;

  /// Charges traffic to the current request. The first call also counts that request.
  void report(traffic_meter& meter, monotonic_time now, std::size_t received, std::size_t sent);
  [[nodiscard]] bool is_reported() const noexcept { return is_reported_; }

  [[nodiscard]] const std::string& address() const noexcept { return client_.address; }
  /// Null until `identify` has succeeded for the current request.
  [[nodiscard]] const identities& caller() const noexcept { return caller_; }
  [[nodiscard]] bool has_withdrawn_token() const { return access_.has_withdrawn_token(client_); }

private:
  [[nodiscard]] bool is_local_admin();
  /// Sets `lost_privilege` and returns true if a loopback client is no local administrator.
  bool note_other_user();

  const access_control& access_;
  const sdk::peer_name peer_;
  const bool is_loopback_;
  const int descriptor_;    ///< Negative in the simulator.
  client_identity client_;  ///< It has the address of `peer_` unless a proxy may be behind that.
  session_id session_;      ///< The session that the current request names, or zero.
  identities caller_;
  std::optional<gateways::local_peer> local_;  ///< Set by the first request that needs it.
  bool is_reported_ = true;                    ///< `troupe top` counts the current request.
};

}  // namespace troupe::http
