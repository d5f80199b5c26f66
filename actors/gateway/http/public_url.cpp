#include "actors/gateway/http/public_url.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include <kj/compat/url.h>

#include <troupe/base/text.hpp>

namespace troupe::http {
namespace {

/// KJ has checked the characters. Only an IPv6 address has brackets and colons.
bool is_url_host(std::string_view host) {
  const bool is_ipv6 = host.starts_with('[') && host.ends_with(']');
  if (is_ipv6) host = host.substr(1, host.size() - 2);
  return !host.empty() && host.find_first_of(is_ipv6 ? "[]" : "[]:") == std::string_view::npos;
}

}  // namespace

std::optional<public_url> public_url::parse(const std::string& text) {
  const auto is_visible = [](char character) { return character > ' ' && character <= '~'; };
  if (!std::ranges::all_of(text, is_visible) || text.find_first_of("?#") != std::string::npos)
    return std::nullopt;
  const auto parsed = kj::Url::tryParse(text.c_str(), kj::Url::HTTP_PROXY_REQUEST,
                                        {.percentDecode = false, .allowEmpty = false});
  KJ_IF_MAYBE (url, parsed) {
    const std::string scheme = url->scheme.cStr();
    const std::string authority = url->host.cStr();
    const auto colon = authority.ends_with(']') ? std::string::npos : authority.rfind(':');
    const auto host = authority.substr(0, colon);
    const std::uint16_t default_port = scheme == "http" ? 80 : 443;
    const auto port = colon == std::string::npos
                          ? default_port
                          : parse_number<std::uint16_t>(authority.substr(colon + 1)).value_or(0);
    if ((scheme != "http" && scheme != "https") || !is_url_host(host) || port == 0)
      return std::nullopt;
    public_url result{host, scheme + "://" + host, {}};
    if (port != default_port) result.origin += ":" + std::to_string(port);
    for (const auto& segment : url->path)
      result.prefix.append("/").append(segment.cStr());
    return result;
  }
  return std::nullopt;
}

std::optional<public_url> public_url_of(const sdk::option_values& options) {
  return options.has("public_url") ? public_url::parse(options.text("public_url")) : std::nullopt;
}

}  // namespace troupe::http
