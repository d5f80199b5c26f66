#include "actors/gateway/sessions/logins.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

namespace troupe::gateways {
namespace {

/// Returns the user of `USER:TOKEN`, or an empty view if the secret begins with the token.
std::string_view claimed_user(std::string_view secret, std::string_view token) {
  const auto before = secret.substr(0, static_cast<std::size_t>(token.data() - secret.data()));
  return before.substr(0, before.find(':'));
}

}  // namespace

bool credential::has_token() const {
  return scheme == token_scheme || (scheme == "digest" && secret && !find_token(*secret).empty());
}

bool needs_sync(const credential& presented, const access_policy& policy) {
  if (!presented.has_token() || !presented.secret) return false;
  const auto token = find_token(*presented.secret);
  if (token.empty()) return false;
  const auto hash = token_hash(token);
  return policy.owner_of({std::string{token_scheme}, std::string{token_id(hash)}}).empty();
}

identity_set::outcome log_in(identity_set& caller, const credential& presented,
                             const access_policy& policy, std::string_view super_digest) {
  using outcome = identity_set::outcome;
  if (!presented.has_token())
    return caller.authenticate(presented.scheme, presented.secret, super_digest);
  const auto token = presented.secret ? find_token(*presented.secret) : std::string_view{};
  if (token.empty()) return outcome::refused;
  const auto user = claimed_user(*presented.secret, token);
  const auto result = policy.log_in(caller, token, user);
  if (result != outcome::accepted || user.empty()) return result;
  // ZooKeeper clients often build their ACLs from the user and the password of their login.
  return caller.add({"digest", digest_id(*presented.secret)}) ? result : outcome::too_many;
}

void add_derived_identities(identity_set& caller, const access_policy& policy,
                            const login_policy& logins) {
  logins.grant_super(caller);
  policy.add_user_identities(caller);
}

std::optional<identity_set> http_caller(const std::string& address,
                                        const std::vector<identity>& verified,
                                        const std::optional<std::string>& digest,
                                        const access_policy& policy, const login_policy& logins,
                                        std::string_view super_digest) {
  identity_set caller{address};
  if (!std::ranges::all_of(verified, [&](const identity& subject) { return caller.add(subject); }))
    return std::nullopt;
  if (digest &&
      caller.authenticate("digest", digest, super_digest) != identity_set::outcome::accepted)
    return std::nullopt;
  add_derived_identities(caller, policy, logins);
  return caller;
}

bool may_continue_session(const identities& caller, const access_policy& policy) {
  if (policy.mode() != access_mode::on) return true;
  const auto grants = policy.grants_of(caller);
  return grants.is_user || grants.is_unrestricted;
}

std::string session_denial(const identities& caller, const access_policy& policy) {
  return formatted("access control is on, so {} cannot continue a session; log in as a user",
                   policy.describe(caller));
}

}  // namespace troupe::gateways
