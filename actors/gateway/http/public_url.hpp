/// The address at which clients reach the gateway through a proxy.
#pragma once

#include <optional>
#include <string>

#include <troupe/sdk/options.hpp>

namespace troupe::http {

struct public_url {
  std::string host;    ///< Without the port.
  std::string origin;  ///< As a browser sends it, without a default port.
  std::string prefix;  ///< The path, without a slash at its end.

  bool operator==(const public_url&) const = default;

  /// Returns nothing unless `text` is an http or https URL without a user, query or fragment.
  [[nodiscard]] static std::optional<public_url> parse(const std::string& text);
};

/// Returns the option `public_url` of `gateway.http`, or nothing if it is not set.
[[nodiscard]] std::optional<public_url> public_url_of(const sdk::option_values& options);

}  // namespace troupe::http
