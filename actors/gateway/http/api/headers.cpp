#include "actors/gateway/http/api/headers.hpp"

#include <algorithm>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include <troupe/base/session_password.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "runtime/base/internal/sha256.hpp"

namespace troupe::http {
namespace {

/// Debian's Abseil has a string_view of its own.
absl::string_view absl_view(std::string_view text) { return {text.data(), text.size()}; }

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return absl::EqualsIgnoreCase(absl_view(a), absl_view(b));
}

bool is_allowed_host(std::string_view authority, const std::vector<std::string>& allowed_hosts) {
  // DNS cannot rebind an IP address. Browsers never resolve a name of digits and dots.
  if (authority.starts_with('[')) return true;
  const auto name = authority.substr(0, authority.find(':'));
  if (name.find_first_not_of("0123456789.") == name.npos) return true;
  return equal_ignoring_case(name, "localhost") ||
         std::ranges::any_of(allowed_hosts, [&](const std::string& allowed) {
           return allowed == "*" || equal_ignoring_case(name, allowed);
         });
}

std::vector<zxid> last_zxids_of(const api_headers& headers) {
  std::vector<zxid> all;
  if (!headers.last_zxid) return all;
  for (std::string_view rest = *headers.last_zxid; !rest.empty();) {
    const auto item = rest.substr(0, rest.find(','));
    const auto value = parse_number<std::uint64_t>(trim_blanks(item));
    if (!value || all.size() == api_limits::last_zxids) {
      throw bad_request(formatted("the header Troupe-Last-Zxid must be a value of Troupe-Zxid, or "
                                  "up to {} of them with commas between",
                                  api_limits::last_zxids));
    }
    all.push_back(zxid{*value});
    rest.remove_prefix(std::min(item.size() + 1, rest.size()));
  }
  return all;
}

/// Converts between the standard and the URL-safe alphabet of base64 (RFC 4648), in both
/// directions.
std::string in_other_base64_alphabet(std::string text) {
  for (auto& digit : text)
    digit = digit == '+'   ? '-'
            : digit == '-' ? '+'
            : digit == '/' ? '_'
            : digit == '_' ? '/'
                           : digit;
  return text;
}

}  // namespace

std::optional<api_error> origin_refusal(const api_request& request,
                                        const std::vector<std::string>& allowed_hosts,
                                        std::string_view public_origin) {
  const auto authority = request.target.authority.empty() ? request.headers.host.value_or("")
                                                          : request.target.authority;
  if (!is_allowed_host(authority, allowed_hosts)) {
    return api_error{403, "forbidden_host",
                     formatted("the host name of '{}' is not allowed; add it to the option "
                               "allowed_hosts of gateway.http, or use an IP address",
                               authority)};
  }
  const auto& origin = request.headers.origin;
  if (origin && !equal_ignoring_case(*origin, "http://" + authority) &&
      !equal_ignoring_case(*origin, "https://" + authority) &&
      (public_origin.empty() || !equal_ignoring_case(*origin, public_origin))) {
    return api_error{403, "forbidden_origin",
                     formatted("a page of the origin '{}' may not use this API; if that is your "
                               "proxy, set the option public_url of gateway.http",
                               *origin)};
  }
  return std::nullopt;
}

bool lists_etag(std::string_view list, std::string_view etag) {
  // An ETag contains no quotes, so only a whole element can match.
  return list == "*" || list.find(etag) != list.npos;
}

void check_json_content_type(const api_request& request) {
  if (request.body.empty()) return;
  const auto declared = request.headers.content_type.value_or("");
  const auto type = absl_view(std::string_view{declared}.substr(0, declared.find(';')));
  if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(type), "application/json")) return;
  throw api_error{415, "unsupported_media_type",
                  "the body must have the Content-Type application/json; with curl, use --json"};
}

void check_retry_header(const api_headers& headers) {
  if (!headers.retry) return;
  if (*headers.retry != "1")
    throw bad_request("the header Troupe-Retry must be 1; omit it from a first attempt");
  if (!headers.idempotency_key)
    throw bad_request("the header Troupe-Retry needs the Idempotency-Key of the first attempt; "
                      "send a key with every attempt, or omit Troupe-Retry");
}

std::optional<std::string> basic_credentials(const api_headers& headers) {
  if (!headers.authorization) return std::nullopt;
  constexpr std::string_view scheme = "Basic ";
  const std::string_view value = *headers.authorization;
  auto credentials = equal_ignoring_case(value.substr(0, scheme.size()), scheme)
                         ? from_base64(value.substr(scheme.size()))
                         : std::nullopt;
  if (!credentials || !credentials->contains(':')) {
    throw api_error{401, "auth_failed",
                    "the header Authorization must be 'Basic' and the base64 of user:password, "
                    "or 'Bearer' and a token"};
  }
  return credentials;
}

void translate_digest_authorization(api_headers& headers) {
  const std::string scheme = "digest ";
  if (headers.authorization && headers.authorization->starts_with(scheme))
    headers.authorization = "Basic " + to_base64(headers.authorization->substr(scheme.size()));
}

std::string format_token(const role::api::session_token& token) {
  auto password = in_other_base64_alphabet(to_base64(token.password));
  std::erase(password, '=');
  return formatted("{}.{}.{}", token.session.value, token.timeout.count(), password);
}

std::optional<role::api::session_token> session_of(const api_headers& headers) {
  if (!headers.session) return std::nullopt;
  const std::string_view text = *headers.session;
  const auto first = text.find('.');
  const auto last = text.rfind('.');
  if (first != last) {
    const auto id = parse_number<std::uint64_t>(text.substr(0, first));
    const auto timeout = parse_number<std::uint32_t>(text.substr(first + 1, last - first - 1));
    auto password = from_base64(in_other_base64_alphabet(std::string{text.substr(last + 1)}));
    if (id && *id != 0 && timeout && password && password->size() == session_password_size)
      return role::api::session_token{
          {*id}, milliseconds{*timeout}, *std::move(password), last_zxids_of(headers)};
  }
  throw bad_request("the header Troupe-Session must be the `token` of POST /v1/sessions");
}

std::uint64_t request_id_for_key(const api_request& request, const std::string& method) {
  const auto& key = *request.headers.idempotency_key;
  if (key.empty() || key.size() > api_limits::key_bytes) {
    auto error = bad_request(
        formatted("the Idempotency-Key must have 1 to {} bytes", api_limits::key_bytes));
    error.limit = api_limits::key_bytes;
    error.size = key.size();
    throw api_error{std::move(error)};
  }
  auto text = key + '\n' + method + '\n';
  if (!request.headers.session) {
    text += request.caller.digest.value_or("");
    // A key cannot imitate this prefix, because a header has no newline.
    for (const auto& [scheme, name] : request.caller.verified)
      text = "\n" + scheme + ':' + std::to_string(name.size()) + ':' + name + text;
  }
  const auto digest = internal::sha256(text);
  std::uint64_t id = 0;
  for (std::size_t i = 0; i < sizeof id; ++i)
    id = id << 8 | digest[i];
  return std::max<std::uint64_t>(id, 1);
}

}  // namespace troupe::http
