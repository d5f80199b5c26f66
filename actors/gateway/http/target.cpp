/// Parses request targets with `kj::Url`. A core may not include KJ, so this file is outside it.
#include "actors/gateway/http/core/target.hpp"

#include <algorithm>

#include <kj/compat/url.h>

namespace troupe::http {
namespace {

/// Keeps decoded zero bytes.
std::string url_part(const kj::String& part) { return {part.cStr(), part.size()}; }

/// KJ resolves the segments `.` and `..`, which would send a request to another znode than the one
/// that it names. An escaped dot stays in the path, where the route rejects it.
std::string with_leading_dots_escaped(std::string_view text) {
  std::string escaped;
  for (auto dot = text.find("/."); dot != text.npos; dot = text.find("/.")) {
    escaped.append(text.substr(0, dot)).append("/%2E");
    text.remove_prefix(dot + 2);
  }
  escaped += text;
  return escaped;
}

}  // namespace

std::optional<target> parse_target(std::string_view text) {
  // Most targets are their own path, and KJ would allocate for each segment.
  const auto is_special = [](char byte) { return byte == '%' || byte == '?' || byte == '#'; };
  if (text.starts_with('/') && std::ranges::none_of(text, is_special))
    return target{std::string{text}, {}};
  const auto without_fragment = with_leading_dots_escaped(text.substr(0, text.find('#')));
  const bool absolute = !text.starts_with('/');
  const auto parsed =
      kj::Url::tryParse({without_fragment.c_str(), without_fragment.size()},
                        absolute ? kj::Url::HTTP_PROXY_REQUEST : kj::Url::HTTP_REQUEST,
                        {.percentDecode = true, .allowEmpty = true});
  KJ_IF_MAYBE (url, parsed) {
    const std::string_view scheme = url->scheme.cStr();
    if (absolute && (url->host.size() == 0 || (scheme != "http" && scheme != "https")))
      return std::nullopt;
    target found;
    found.authority = url_part(url->host);
    for (const auto& segment : url->path)
      found.path.append(1, '/').append(segment.cStr(), segment.size());
    if (url->hasTrailingSlash || found.path.empty()) found.path += '/';
    for (const auto& [name, value] : url->query)
      if (name.size() > 0 || value.size() > 0)
        found.arguments.emplace_back(url_part(name), url_part(value));
    return found;
  }
  return std::nullopt;
}

}  // namespace troupe::http
