/// The checks of the option `super_digest`, which the ZooKeeper and native gateways share.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/login_policy.hpp>
#include <troupe/sdk/declarations.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::gateways {

inline constexpr const char* super_digest_hint =
    "write super: and the output of `printf %s super:PASSWORD | openssl sha1 -binary | base64`";

/// Adds an error if `super_digest` is set but lacks its prefix.
inline void check_super_digest(const sdk::option_values& values,
                               std::vector<sdk::option_problem>& problems) {
  if (!values.has("super_digest") || values.text("super_digest").starts_with("super:")) return;
  problems.push_back(
      {"super_digest", "super_digest must begin with \"super:\"", super_digest_hint});
}

/// Adds a warning if `super_digest` is set but is not `super:` and a SHA-1 hash in base64. It is no
/// error, because a working deployment may have such a value. The value may be a password, so the
/// warning does not quote it.
inline void warn_about_super_digest(const sdk::option_values& values, sdk::declarations& declared) {
  if (!values.has("super_digest") || parse_super_user("digest:" + values.text("super_digest")))
    return;
  declared.warnings.push_back(
      {.problem = {"super_digest", "super_digest is not a digest, so no login can match it",
                   super_digest_hint}});
}

}  // namespace troupe::gateways
