#include "actors/gateway/http/access/access_control.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <troupe/base/identity_set.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/file_option.hpp>

#include "actors/gateway/http/api/access_routes.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/public_url.hpp"
#include "actors/gateway/sessions/logins.hpp"

namespace troupe::http {
namespace {

constexpr const char* tokens_hint =
    "name a readable file with one `TOKEN SCHEME:ID` or `sha256:HEX SCHEME:ID` on each line; "
    "`openssl rand -hex 32` makes a token; a relative path starts at node.data_dir";

bool is_open_page(std::string_view path) {
  return path == "/health" || path == "/health/live" || path == "/health/ready" ||
         path == "/metrics" || path == "/metrics/zookeeper";
}

api_error no_admin_routes() {
  return {403, "no_auth",
          "this port does not serve this route: admin_routes is false; use another port, or set "
          "that option of gateway.http to true"};
}

/// Returns the text after `scheme` and its spaces, or nothing if the header has another scheme.
std::optional<std::string_view> credentials_of(const api_headers& headers,
                                               std::string_view scheme) {
  if (!headers.authorization) return std::nullopt;
  const std::string_view value = *headers.authorization;
  const auto word = value.substr(0, value.find(' '));
  if (!std::ranges::equal(word, scheme, {}, ascii::to_lower, ascii::to_lower)) return std::nullopt;
  return value.substr(std::min(value.find_first_not_of(' ', word.size()), value.size()));
}

/// Returns the credential of a bearer token, or of a Basic login that has a token.
std::optional<gateways::credential> token_of(const api_headers& headers) {
  if (const auto bearer = credentials_of(headers, "Bearer"))
    return gateways::credential{std::string{token_scheme}, std::string{*bearer}};
  const auto basic = credentials_of(headers, "Basic");
  auto secret = basic ? from_base64(*basic) : std::nullopt;
  if (!secret) return std::nullopt;
  gateways::credential login{"digest", std::move(secret)};
  if (!login.has_token()) return std::nullopt;
  return login;
}

const char* login_method(const api_headers& headers) {
  if (!headers.authorization) return "certificate";
  if (token_of(headers)) return "token";
  return credentials_of(headers, "Basic") ? "digest" : "unknown";
}

/// Returns the identities that hold without the Authorization header.
api_caller connection_caller(const client_identity& client) {
  api_caller caller;
  identity_set all{client.address};
  if (!client.certificate_subject.empty()) {
    const identity subject{"x509", client.certificate_subject};
    if (all.add(subject)) caller.verified.push_back(subject);
  }
  caller.all = all.current();
  caller.certificate_ids = client.certificate_ids;
  return caller;
}

result<std::string> read_tokens_file(sdk::disk& disk, const std::string& path) {
  auto file = disk.open(path, sdk::disk::mode::read);
  if (!file) return failure{file.error().message};
  std::string text(token_table::max_file_bytes, '\0');
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return failure{size.error().message};
  text.resize(*size);
  return text;
}

}  // namespace

std::vector<sdk::option_spec> access_options() {
  using sdk::option_spec;
  return {option_spec::text("tokens_file",
                            "File of bearer tokens. Each line has a token, or sha256: and its "
                            "hash, and then the SCHEME:ID that the token stands for. A relative "
                            "path starts at node.data_dir.")
              .not_required()
              .for_example("/etc/troupe/tokens")
              .reloadable(),
          option_spec::list("admins",
                            "Administrators, as SCHEME:ID. They may manage users and sessions, "
                            "back up, undo and reload. If the list is empty, every client may use "
                            "/status and /commands and list sessions, unless access control is on.")
              .by_default(std::vector<std::string>{})
              .secret()
              .reloadable(),
          option_spec::boolean("all_commands",
                               "Serve all of /commands, as ZooKeeper's AdminServer does, even "
                               "those that `four_letter_words` leaves out.")
              .by_default(false),
          option_spec::boolean("commands_for_any_host",
                               "Serve /commands whatever host name a request has, as ZooKeeper's "
                               "AdminServer does. Any web page can then read them.")
              .by_default(false),
          option_spec::boolean("admin_routes",
                               "Serve /status, /commands, the pages of recipes and the API's "
                               "administrative routes. This option does not affect /health, "
                               "/metrics or the rest of the API.")
              .by_default(true)};
}

bool is_api_path(std::string_view path) noexcept {
  return is_at_or_below(path, "/v1") || is_at_or_below(path, "/ui");
}

bool is_recipe_page(std::string_view path) {
  return !is_open_page(path) && path != "/" && path != "/status" && path != "/commands" &&
         !path.starts_with("/commands/");
}

std::vector<sdk::option_problem> check_access_options(const sdk::option_values& values) {
  std::vector<sdk::option_problem> problems;
  const auto& admins = values.list("admins");
  for (std::size_t i = 0; i < admins.size(); ++i) {
    if (const auto admin = parse_identity(admins[i]); !admin) {
      problems.push_back({"admins[" + std::to_string(i) + "]", admin.error().message,
                          "write identities such as \"sasl:ops\" or \"x509:CN=admin\""});
    }
  }
  if (const auto contents = sdk::examined_file(values, "tokens_file")) {
    const auto table = contents->ok() ? token_table::parse(contents->value())
                                      : result<token_table>{contents->error()};
    if (!table)
      problems.push_back({"tokens_file", "tokens_file: " + table.error().message, tokens_hint});
  }
  return problems;
}

access_control::access_control(const sdk::option_values& options,
                               std::shared_ptr<sdk::auditor> audit,
                               std::shared_ptr<const local_admins> listed)
    : tokens_file_(options.has("tokens_file") ? options.text("tokens_file") : ""),
      serves_admin_routes_(options.boolean("admin_routes")),
      serves_all_commands_(options.boolean("all_commands")),
      serves_commands_for_any_host_(options.boolean("commands_for_any_host")),
      allowed_hosts_(options.list("allowed_hosts")), audit_(std::move(audit)),
      local_admins_(std::move(listed)) {
  if (const auto proxy = public_url_of(options)) {
    allowed_hosts_.push_back(proxy->host);
    public_origin_ = proxy->origin;
  }
  std::vector<identity> named;
  for (const auto& text : options.list("admins"))
    named.push_back(parse_identity(text).value());
  policy_ = gateways::admin_policy{std::move(named)};
}

std::optional<failure> access_control::load_tokens(sdk::disk& disk,
                                                   std::optional<result<std::string>> contents) {
  if (tokens_file_.empty()) return std::nullopt;
  const auto unusable = [&](const std::string& reason) {
    return failure{
        formatted("tokens_file {}: {}; {}", disk.full_path(tokens_file_), reason, tokens_hint)};
  };
  if (!contents) contents = read_tokens_file(disk, tokens_file_);
  if (!contents->ok()) return unusable(contents->error().message);
  auto table = token_table::parse(
      std::string_view{contents->value()}.substr(0, token_table::max_file_bytes));
  if (!table) return unusable(table.error().message);
  tokens_ = *std::move(table);
  return std::nullopt;
}

void access_control::use(role::access::changed state) {
  state_ = std::move(state);
  policy_ = gateways::admin_policy{policy_.admins(), state_.policy};
}

bool access_control::needs_sync(std::string_view url, const api_headers& headers) const {
  const auto token = token_of(headers);
  return token && gateways::needs_sync(*token, *state_.policy) && !tokens_.find(*token->secret) &&
         !is_open_page(url.substr(0, url.find('?')));
}

void access_control::add_authorization(api_caller& caller, client_identity& client,
                                       const api_headers& headers) const {
  const auto token = token_of(headers);
  if (!token) {
    caller.digest = basic_credentials(headers);
    return;
  }
  if (const auto* const listed = tokens_.find(*token->secret)) {
    client.file_token = *listed;
    return caller.verified.push_back(listed->subject);
  }
  identity_set login{client.address};
  if (gateways::log_in(login, *token, *state_.policy, "") == identity_set::outcome::accepted) {
    caller.verified.insert(caller.verified.end(), login.current()->begin() + 1,
                           login.current()->end());
    return;
  }
  if (client.is_unconfirmed) throw api_error{503, "unavailable", gateways::unconfirmed_token};
  throw api_error{
      401, "auth_failed",
      state_.policy->users().empty()
          ? "the bearer token is unknown; send one from tokens_file, or use Basic authentication"
          : gateways::invalid_token};
}

api_caller access_control::identify(client_identity& client, const api_headers& headers) const {
  auto caller = connection_caller(client);
  try {
    add_authorization(caller, client, headers);
    const auto all = gateways::http_caller(client.address, caller.verified, caller.digest,
                                           *state_.policy, {}, "");
    if (!all) throw api_error{401, "auth_failed", "the user name is too long; send a shorter one"};
    caller.all = all->current();
  } catch (const api_error&) {
    if (audit_) audit_->login(audit_protocol::http, caller.all, {}, login_method(headers), false);
    throw;
  }
  if (audit_ && caller.has_credentials()) record_login(client, caller, login_method(headers));
  return caller;
}

void access_control::record_login(client_identity& client, const api_caller& caller,
                                  const char* method) const {
  if (client.audited && *client.audited == *caller.all) return;
  client.audited = caller.all;
  audit_->login(audit_protocol::http, caller.all, {}, method, true);
}

/// The options of the gateway that serves the API decide which callers are super users.
std::optional<identity_set> access_control::with_super(const api_caller& caller) const {
  return gateways::http_caller(caller.all->front().id, caller.verified, caller.digest,
                               *state_.policy, state_.logins, state_.super_digest);
}

bool access_control::is_admin(const api_caller& caller) const {
  if (!serves_admin_routes_) return false;
  if (policy_.may_inspect(caller.all)) return true;
  const auto all = with_super(caller);
  return all && policy_.may_inspect(all->current());
}

bool access_control::is_admin_address(const std::string& address) const {
  // The native gateway serves the API, and its administrators may come from another HTTP port.
  const gateways::admin_policy native{state_.policy->admins(), state_.policy};
  return policy_.is_admin_address(address, state_.logins) ||
         native.is_admin_address(address, state_.logins);
}

std::optional<api_error> access_control::identify_for_page(client_identity& client,
                                                           const api_request& request,
                                                           api_caller& caller) const {
  try {
    caller = identify(client, request.headers);
  } catch (api_error& invalid) {
    caller = connection_caller(client);
    // Without these options, the header may be meant for a proxy in front of the gateway.
    if (requires_admin() || !tokens_file_.empty()) return std::move(invalid);
  }
  return std::nullopt;
}

std::optional<api_error> access_control::guard_origin(const api_request& request) const {
  return origin_refusal(request, allowed_hosts_, public_origin_);
}

std::optional<api_error> access_control::guard_admin_route(const api_request& request) const {
  if (!serves_admin_routes_) return no_admin_routes();
  if (serves_commands_for_any_host_ && is_at_or_below(request.target.path, "/commands"))
    return std::nullopt;
  return guard_origin(request);
}

std::optional<api_error> access_control::guard_page(client_identity& client,
                                                    const api_request& request) const {
  if (is_open_page(request.target.path)) return std::nullopt;
  if (auto refusal = guard_admin_route(request)) return refusal;
  api_caller caller;
  auto error = identify_for_page(client, request, caller);
  return require_admin(request, caller, std::move(error));
}

result<identities, api_error> access_control::recipe_caller(client_identity& client,
                                                            const api_request& request) const {
  if (auto refusal = guard_admin_route(request)) return *std::move(refusal);
  api_caller caller;
  auto error = identify_for_page(client, request, caller);
  const auto all = with_super(caller);
  const bool is_admitted = all && state_.logins.admits(*all);
  // Otherwise `require_admin` would accept every caller.
  if (!error && !is_admitted && !requires_admin())
    error = api_error{401, "auth_failed", authentication_required};
  const bool may_ask = !error && is_admitted &&
                       (!caller.verified.empty() || state_.policy->mode() == access_mode::on);
  if (!may_ask || is_admin(caller)) error = require_admin(request, caller, std::move(error));
  if (error) return *std::move(error);
  return all ? all->current() : caller.all;
}

/// Records the attempt. `error` is that of the login.
std::optional<api_error> access_control::require_admin(const api_request& request,
                                                       const api_caller& caller,
                                                       std::optional<api_error> error) const {
  if (!error && !is_admin(caller)) {
    error = {caller.has_credentials() ? 403U : 401U, "no_auth",
             policy_.denial("this route", caller.all) +
                 "; send the bearer token, user and password, or client certificate of an "
                 "administrator"};
  }
  if (audit_) {
    audit_->admin(audit_protocol::http, caller.all, {}, request.method,
                  with_token_ids(request.target.path), !error);
  }
  return error;
}

}  // namespace troupe::http
