/// Lets a recipe act for a stored caller after that caller's token has expired or was rotated.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>

namespace troupe {

/// The identity `delegate:NAME` has the grants of that user. No login gives it. Never store it,
/// because a later user can have the same name.
inline constexpr std::string_view delegate_scheme = "delegate";

/// Follows the id in a `revoke_token` that hands the token's rules to its user.
inline constexpr std::string_view keep_rules_suffix = "+keep-rules";
/// The `expires` of a token that was revoked in that way.
inline constexpr wall_time handed_over{1};

/// A retired token has only its id as `hash`. It allows no login, and no list shows it. Its user's
/// record keeps it as evidence that it has ended without a plain revocation.
inline bool is_retired(const access_token& token) { return token.hash == token_id(token.hash); }

/// Returns the user's token with this id, also an expired or retired one, or null.
inline const access_token* token_with_id(const access_user& user, std::string_view id) {
  const auto found = std::ranges::find_if(
      user.tokens, [id](const access_token& token) { return token_id(token.hash) == id; });
  return found == user.tokens.end() ? nullptr : &*found;
}

/// Returns the identities with which to act now for a stored caller. A token that was handed over,
/// or has expired after `since`, gives way to its user. `is_revoked` reports the other ended ones.
inline identities acting_identities(const access_policy& policy,
                                    const std::vector<identity>& stored, wall_time since = {}) {
  auto acting = stored;
  for (const auto& [scheme, name] : stored) {
    const auto user = policy.users().find(name);
    if (scheme != user_scheme || user == policy.users().end()) continue;
    for (auto& subject : acting) {
      if (subject.scheme != token_scheme) continue;
      const auto* const token = token_with_id(*user->second, subject.id);
      if (token == nullptr || (!is_retired(*token) && !policy.has_expired(*token))) continue;
      if (token->expires == handed_over || token->expires > since)
        subject = {std::string{delegate_scheme}, name};
    }
  }
  return std::make_shared<const std::vector<identity>>(std::move(acting));
}

}  // namespace troupe
