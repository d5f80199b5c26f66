/// The warning about the option `super_digest`, which the ZooKeeper and native gateways share.
#pragma once

#include <string_view>

#include <troupe/sdk/declarations.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::gateways {

/// Adds a warning if `super_digest` is set but is not `super:` and a SHA-1 hash in base64. It is no
/// error, because release 0.2.0 starts with such a value. The value may be a password, so the
/// warning does not quote it.
inline void warn_about_super_digest(const sdk::option_values& values, sdk::declarations& declared) {
  if (!values.has("super_digest")) return;
  constexpr std::string_view base64_digits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  const std::string_view digest = values.text("super_digest");
  const auto hash = digest.substr(digest.find(':') + 1);
  // The 20 bytes of a hash take 27 digits and one character of padding.
  if (hash.find_first_not_of(base64_digits) == 27 && hash.substr(27) == "=") return;
  declared.warnings.push_back(
      {.problem = {"super_digest", "super_digest is not a digest, so no login can match it",
                   "write super:BASE64(SHA1(\"super:password\")), not the password itself"}});
}

}  // namespace troupe::gateways
