/// Finds the identities of HTTP requests, and guards the administrative routes.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/roles/access.hpp>
#include <troupe/sdk/auditor.hpp>
#include <troupe/sdk/disk.hpp>
#include <troupe/sdk/options.hpp>

#include "actors/gateway/http/access/token_table.hpp"
#include "actors/gateway/http/api/message.hpp"
#include "actors/gateway/sessions/admin_policy.hpp"

namespace troupe::http {

/// What a connection contributes to the identities of its requests.
struct client_identity {
  std::string address;
  /// The subject of the client's verified certificate; empty without one.
  std::string certificate_subject = {};
  /// The identities of the connection's last recorded login, which is not recorded again.
  identities audited = {};
  /// The current request's token is unknown, and the member could not sync with a leader.
  bool is_unconfirmed = false;
  std::vector<std::string> certificate_ids = {};  ///< See `tls::engine::peer_certificate_ids`.
  /// The line of `tokens_file` that authenticated the current request, if one did.
  std::optional<token_table::entry> file_token = {};
  /// Why the current request has lost a privilege of its loopback address; empty if it has not.
  std::string lost_privilege = {};
};

/// The options that `access_control` reads, and their check.
std::vector<sdk::option_spec> access_options();
std::vector<sdk::option_problem> check_access_options(const sdk::option_values& values);

/// Whether `path` belongs to the API or the console.
[[nodiscard]] bool is_api_path(std::string_view path) noexcept;
/// Whether the gateway has no page of its own at `path`, which may then be below a recipe's mount.
bool is_recipe_page(std::string_view path);

/// The challenge for a request with X-Requested-With. `Basic` would open the browser's own prompt.
inline constexpr const char* script_challenge = R"(Bearer realm="troupe")";

class access_control {
public:
  /// `options` have passed `check_access_options`. `audit` and `listed` may be null.
  access_control(const sdk::option_values& options, std::shared_ptr<sdk::auditor> audit,
                 std::shared_ptr<const local_admins> listed);

  /// Loads `tokens_file`, if it is set. Without its `contents`, this reads the file, and blocks.
  [[nodiscard]] std::optional<failure>
  load_tokens(sdk::disk& disk, std::optional<result<std::string>> contents = std::nullopt);

  void use(role::access::changed state);
  [[nodiscard]] const role::access::changed& state() const noexcept { return state_; }

  /// Whether the member must catch up with the leader before `identify` judges the request.
  [[nodiscard]] bool needs_sync(std::string_view url, const api_headers& headers) const;

  /// Collects all identities of a request, and records the login.
  /// @throws api_error with status 401 for a malformed header or an invalid token, and with 503 if
  /// `client.is_unconfirmed`.
  api_caller identify(client_identity& client, const api_headers& headers) const;

  /// Returns the refusal of a request that a foreign web page may have made a browser send.
  [[nodiscard]] std::optional<api_error> guard_origin(const api_request& request) const;

  /// Returns the reason why the caller may not use a page outside the API, if there is one. Every
  /// page but health and metrics is administrative.
  [[nodiscard]] std::optional<api_error> guard_page(client_identity& client,
                                                    const api_request& request) const;

  /// Returns the identities for the page of a recipe, which checks their permissions. Beside the
  /// callers that `guard_page` admits, those with a certificate or a token may ask, and all while
  /// access control is on.
  [[nodiscard]] result<identities, api_error> recipe_caller(client_identity& client,
                                                            const api_request& request) const;

  /// Whether the client's current request has a token that `tokens_file` no longer accepts.
  [[nodiscard]] bool has_withdrawn_token(const client_identity& client) const {
    return client.file_token && !tokens_.contains(*client.file_token);
  }

  /// Whether `guard_page` admits the caller. Records nothing.
  [[nodiscard]] bool is_admin(const api_caller& caller) const;

  [[nodiscard]] bool is_local_admin(const gateways::local_peer& peer) const {
    return peer.is_admin(local_admins_.get());
  }
  /// Whether this loopback address alone may make a caller an administrator or a super user.
  [[nodiscard]] bool is_admin_address(const std::string& address) const;

  /// The value of WWW-Authenticate for bearer tokens; null if there are no tokens.
  [[nodiscard]] const char* bearer_challenge() const noexcept {
    return tokens_.empty() && state_.policy->users().empty() ? nullptr : script_challenge;
  }
  [[nodiscard]] const std::vector<identity>& admins() const noexcept { return policy_.admins(); }
  [[nodiscard]] bool requires_admin() const noexcept { return policy_.requires_admin(); }
  [[nodiscard]] bool serves_all_commands() const noexcept { return serves_all_commands_; }

private:
  [[nodiscard]] std::optional<api_error> guard_admin_route(const api_request& request) const;
  void add_authorization(api_caller& caller, client_identity& client,
                         const api_headers& headers) const;
  [[nodiscard]] std::optional<identity_set> with_super(const api_caller& caller) const;
  [[nodiscard]] std::optional<api_error>
  identify_for_page(client_identity& client, const api_request& request, api_caller& caller) const;
  [[nodiscard]] std::optional<api_error> require_admin(const api_request& request,
                                                       const api_caller& caller,
                                                       std::optional<api_error> error) const;
  void record_login(client_identity& client, const api_caller& caller, const char* method) const;

  std::string tokens_file_;  ///< Empty if the option is not set.
  bool serves_admin_routes_;
  bool serves_all_commands_;
  bool serves_commands_for_any_host_;
  std::vector<std::string> allowed_hosts_;
  std::string public_origin_;  ///< Empty without the option `public_url`.
  std::shared_ptr<sdk::auditor> audit_;
  role::access::changed state_;
  gateways::admin_policy policy_;
  token_table tokens_;
  std::shared_ptr<const local_admins> local_admins_;
};

}  // namespace troupe::http
