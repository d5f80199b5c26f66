#include <troupe/base/login_policy.hpp>

#include <algorithm>
#include <array>
#include <string>

#include <arpa/inet.h>

#include <troupe/base/access_policy.hpp>

namespace troupe {
namespace {

/// Whether `text` is an address in the form that a connection's `ip` identity has.
bool is_canonical_address(const std::string& text) {
  return std::ranges::any_of(std::array{AF_INET, AF_INET6}, [&](int family) {
    in6_addr address{};
    std::array<char, INET6_ADDRSTRLEN> printed{};
    return inet_pton(family, text.c_str(), &address) == 1 &&
           inet_ntop(family, &address, printed.data(), printed.size()) && text == printed.data();
  });
}

/// Whether `id` has the form of a result of `digest_id`.
bool has_digest_form(std::string_view id) {
  constexpr std::size_t hash_length = 28;
  const auto colon = id.find(':');
  return colon != std::string_view::npos && id.size() - colon - 1 == hash_length &&
         id.ends_with('=');
}

/// Rejects the forms that OpenSSL prints, such as `/CN=a` and `CN = a`, which would never match.
bool has_subject_form(std::string_view id) {
  for (std::size_t start = 0; start < id.size(); ++start) {
    const auto equals = id.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.", start);
    if (equals == start || equals == std::string_view::npos || id[equals] != '=') return false;
    for (start = equals; start < id.size() && id[start] != ',' && id[start] != '+'; ++start)
      if (id[start] == '\\') ++start;
  }
  return true;
}

}  // namespace

void login_policy::grant_super(identity_set& caller) const {
  const auto& held = *caller.current();
  // A set that is full stays without the identity.
  if (std::ranges::find_first_of(held, super_users) != held.end()) caller.add({"super", ""});
}

bool login_policy::admits(const identity_set& caller) const {
  return !require_authentication ||
         std::ranges::any_of(*caller.current(), [](const identity& held) {
           return held.scheme == "sasl" || held.scheme == "x509" || held.scheme == "super" ||
                  held.scheme == user_scheme;
         });
}

result<identity> parse_super_user(std::string_view text) {
  const auto colon = text.find(':');
  if (colon == std::string_view::npos || colon + 1 == text.size())
    return failure{"a super user must have the form SCHEME:ID"};
  identity user{std::string{text.substr(0, colon)}, std::string{text.substr(colon + 1)}};
  if (user.id.starts_with(' ') || user.id.ends_with(' '))
    return failure{"the ID of a super user begins or ends with a space; remove the space"};
  if (user.scheme == "x509") {
    if (!has_subject_form(user.id))
      return failure{"an x509 ID must be the whole subject of a certificate in RFC 2253 form, "
                     "such as CN=admin,O=Acme"};
  } else if (user.scheme == "digest") {
    if (!has_digest_form(user.id))
      return failure{"a digest ID must be USER:BASE64(SHA1(\"USER:PASSWORD\")), not the password"};
  } else if (user.scheme == "ip") {
    if (!is_canonical_address(user.id))
      return failure{"an ip ID must be one address in its shortest form, such as 10.0.0.7 or ::1"};
  } else if (user.scheme != "sasl") {
    return failure{"the scheme of a super user must be sasl, x509, digest or ip"};
  }
  return user;
}

}  // namespace troupe
