/// Hides the parts of a webhook's URL that may hold a token.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace troupe {

/// Stands for the path and the query of a masked URL.
inline constexpr std::string_view url_mask = "/***";

/// Keeps the scheme, the host and the port: "https://chat.example/T0/KEY" gives
/// "https://chat.example/***".
inline std::string masked_url(std::string_view url) {
  const auto scheme_end = url.find("://");
  const auto host_start = scheme_end == std::string_view::npos ? 0 : scheme_end + 3;
  const auto host_end = std::min(url.find_first_of("/?#", host_start), url.size());
  auto host = url.substr(host_start, host_end - host_start);
  host.remove_prefix(host.rfind('@') + 1);
  const auto rest = url.substr(host_end);
  return std::string{url.substr(0, host_start)}.append(host).append(rest.size() > 1 ? url_mask
                                                                                    : rest);
}

}  // namespace troupe
