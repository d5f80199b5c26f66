/// The URL and the headers of a webhook. Both may be secret, so no error quotes them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/result.hpp>

namespace triggers {

struct http_url {
  std::string text;
  bool is_secure = false;
  std::string host;    ///< As in the header Host.
  std::string target;  ///< The path and the query.

  [[nodiscard]] static troupe::result<http_url> parse(const std::string& text);
  /// Without the port, and without the brackets of an IPv6 address.
  [[nodiscard]] std::string host_name() const;
  [[nodiscard]] std::string host_and_port() const;
};

using header_list = std::vector<std::pair<std::string, std::string>>;
inline constexpr std::size_t max_header_bytes = 8192;

/// Reads lines such as `Authorization: Bearer 123`. Skips empty lines and those that begin with #.
[[nodiscard]] troupe::result<header_list> parse_headers(std::string_view text);

struct http_proxy {
  std::string address;        ///< HOST:PORT
  std::string authorization;  ///< The header Proxy-Authorization, or nothing.

  /// Reads `http://[USER:PASSWORD@]HOST[:PORT]`.
  [[nodiscard]] static troupe::result<http_proxy> parse(std::string text);
};

inline constexpr std::size_t max_excerpt_bytes = 300;

/// Returns the start of a response or an error as one line of UTF-8. Servers and proxies often
/// quote the request, so `***` replaces the parts of the URL and of the headers' values.
[[nodiscard]] std::string safe_excerpt(std::string_view text, const http_url& url,
                                       const header_list& headers);

}  // namespace triggers
