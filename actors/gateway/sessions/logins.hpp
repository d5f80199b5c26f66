/// Turns credentials into identities, in the same way on every port.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/identity_set.hpp>
#include <troupe/base/login_policy.hpp>

namespace troupe::gateways {

/// A scheme and a secret, as a client has sent them.
struct credential {
  std::string scheme;
  std::optional<std::string> secret;

  /// Whether the scheme is `token`, or a `digest` secret contains a token anywhere. Such a secret
  /// is never taken as a user name, which logs, ACLs and `whoami` would show.
  [[nodiscard]] bool has_token() const;
  /// The name of the login for the audit log.
  [[nodiscard]] std::string_view method() const { return has_token() ? token_scheme : scheme; }
};

/// Whether `policy` may be too old to know the token. The gateway then syncs with the leader before
/// it calls `log_in`.
bool needs_sync(const credential& presented, const access_policy& policy);

/// Adds the credential's identities to `caller`. Call `add_derived_identities` afterwards.
[[nodiscard]] identity_set::outcome log_in(identity_set& caller, const credential& presented,
                                           const access_policy& policy,
                                           std::string_view super_digest);

/// Adds `user:NAME` and `super`, if the caller's other identities lead to them.
void add_derived_identities(identity_set& caller, const access_policy& policy,
                            const login_policy& logins);

/// Returns all identities of an HTTP request, or nothing if they exceed an `identity_set`.
/// @param verified the identities of a certificate and of a token.
/// @param digest `user:password`, without a token.
std::optional<identity_set> http_caller(const std::string& address,
                                        const std::vector<identity>& verified,
                                        const std::optional<std::string>& digest,
                                        const access_policy& policy, const login_policy& logins,
                                        std::string_view super_digest);

/// Whether the caller may keep a session alive that began before its connection or request. With
/// the mode `on` that takes a user, or else a removed user's client would reconnect and keep its
/// locks.
bool may_continue_session(const identities& caller, const access_policy& policy);
/// The reason for the refusal, if `may_continue_session` is false.
std::string session_denial(const identities& caller, const access_policy& policy);

inline constexpr const char* invalid_token =
    "the token is unknown, has expired, was revoked or belongs to another user; an administrator "
    "makes a new one with `troupe token create`";
inline constexpr const char* unconfirmed_token =
    "this member does not know the token and cannot ask a leader; retry, or use another member";

}  // namespace troupe::gateways
