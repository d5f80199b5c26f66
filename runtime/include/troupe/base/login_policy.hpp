/// Which callers of a gateway are super users, and which are served at all.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <string_view>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/identity_set.hpp>
#include <troupe/base/result.hpp>

namespace troupe {

/// The options `super_users` and `require_authentication` of a gateway.
struct login_policy {
  std::vector<identity> super_users = {};
  bool require_authentication = false;

  /// Adds the identity `super`, which passes every ACL, if `caller` has one of `super_users`. Call
  /// it before the caller's first request and after each login.
  void grant_super(identity_set& caller) const;

  /// Whether the gateway serves `caller`. With `require_authentication`, that takes an identity
  /// that the server has verified: `sasl`, `x509`, `user` or `super`. Every client has an `ip`
  /// identity and can make up a `digest` identity.
  [[nodiscard]] bool admits(const identity_set& caller) const;
};

/// The reason that a caller gets when `admits` is false.
inline constexpr const char* authentication_required =
    "this server requires authentication (require_authentication): use a client certificate, "
    "SASL or a bearer token; a digest password counts only for a super user";

/// Parses an entry of `super_users`, `SCHEME:ID`. The error does not repeat the entry, which may
/// contain a password's hash.
result<identity> parse_super_user(std::string_view text);

}  // namespace troupe
