#include "endpoint.hpp"

#include <algorithm>
#include <array>

#include <kj/compat/url.h>
#include <kj/encoding.h>

#include <troupe/base/text.hpp>

namespace triggers {
namespace {

constexpr std::size_t max_url_bytes = 2048;

bool has_port(const std::string& host) {
  return host.find(':') != std::string::npos && !host.ends_with(']');
}

std::string percent_decoded(std::string_view text) {
  const auto decoded = kj::decodeUriComponent(kj::arrayPtr(text.data(), text.size()));
  return {decoded.cStr(), decoded.size()};
}

bool is_own_header(std::string name) {
  constexpr std::array<std::string_view, 8> own{
      "host",         "connection", "content-length",  "transfer-encoding",
      "content-type", "user-agent", "idempotency-key", "upgrade"};
  std::ranges::transform(name, name.begin(), troupe::ascii::to_lower);
  return name.starts_with("webhook-") || std::ranges::count(own, std::string_view{name}) > 0;
}

std::vector<std::string> secret_parts(const http_url& url, const header_list& headers) {
  std::vector<std::string> parts{url.text, url.host, url.host_name(), url.target};
  const auto add = [&parts](std::string_view value) {
    parts.emplace_back(value);
    // A server may escape the other characters in its own way.
    for (const auto word : troupe::split(value, " /+=:,;\""))
      parts.emplace_back(word);
  };
  const std::string_view target = url.target;
  const auto query = std::min(target.find('?'), target.size());
  auto values = troupe::split(target.substr(0, query), "/");
  for (const auto parameter : troupe::split(target.substr(query), "?&"))
    values.push_back(parameter.substr(parameter.find('=') + 1));
  for (const auto value : values) {
    add(value);
    add(percent_decoded(value));
  }
  for (const auto& header : headers)
    add(header.second);
  return parts;
}

/// A short part counts only as a whole word, so that "/hook" leaves "Unknown Webhook" readable.
void mark_secret(std::string_view text, const std::string& part, std::vector<bool>& is_secret) {
  constexpr std::size_t min_word_bytes = 3, min_infix_bytes = 8;
  if (part.size() < min_word_bytes) return;
  text = text.substr(0, is_secret.size() + part.size());
  const auto in_word = [text](std::size_t at) {
    return at < text.size() && troupe::ascii::is_alnum(text[at]);
  };
  for (auto at = text.find(part); at < is_secret.size(); at = text.find(part, at + 1)) {
    const auto end = at + part.size();
    if (part.size() < min_infix_bytes && (in_word(at - 1) || in_word(end))) continue;
    for (auto i = at; i < std::min(end, is_secret.size()); ++i)
      is_secret[i] = true;
  }
}

}  // namespace

/// KJ's client uses the same parser, so it connects to the host that is returned here.
troupe::result<http_url> http_url::parse(const std::string& text) {
  const auto is_invisible = [](unsigned char character) { return character <= ' '; };
  if (text.size() > max_url_bytes || std::ranges::any_of(text, is_invisible)) {
    return troupe::failure{
        "a webhook's URL must have at most 2,048 bytes, and no spaces or control characters"};
  }
  const auto parsed = kj::Url::tryParse(text.c_str(), kj::Url::HTTP_PROXY_REQUEST,
                                        {.percentDecode = false, .allowEmpty = true});
  KJ_IF_MAYBE (parts, parsed) {
    const std::string_view scheme = parts->scheme.cStr();
    if (scheme != "http" && scheme != "https")
      return troupe::failure{"a webhook's URL must begin with http:// or https://"};
    const auto rest =
        text.substr(std::min(text.find_first_of("/?", text.find("//") + 2), text.size()));
    return http_url{text, scheme == "https", parts->host.cStr(),
                    rest.starts_with('/') ? rest : '/' + rest};
  }
  return troupe::failure{"a webhook must be a URL such as http://hooks.example.com:8080/path, "
                         "without a user name or a #fragment"};
}

std::string http_url::host_name() const {
  return host.starts_with('[') ? host.substr(1, host.find(']') - 1)
                               : host.substr(0, host.find(':'));
}

std::string http_url::host_and_port() const {
  return has_port(host) ? host : host + (is_secure ? ":443" : ":80");
}

troupe::result<header_list> parse_headers(std::string_view text) {
  if (text.size() > max_header_bytes) return troupe::failure{"the headers exceed 8 KiB"};
  const auto fits_name = [](char c) { return troupe::ascii::is_alnum(c) || c == '-' || c == '_'; };
  const auto fits_value = [](unsigned char c) { return c >= ' ' && c != 0x7f; };
  header_list headers;
  std::size_t number = 0;
  for (auto line : troupe::split(text, "\n")) {
    const auto place = troupe::formatted("line {}", ++number);
    line = troupe::trim_blanks(line);
    if (line.empty() || line.starts_with('#')) continue;
    const auto colon = line.find(':');
    const std::string name{line.substr(0, colon)};
    const auto value = troupe::trim_blanks(line.substr(colon + 1));
    if (colon == std::string_view::npos || name.empty() || !std::ranges::all_of(name, fits_name) ||
        !std::ranges::all_of(value, fits_value))
      return troupe::failure{place + " is not a header such as `Authorization: Bearer TOKEN`"};
    if (is_own_header(name))
      return troupe::failure{place + " has a header that the server sets itself"};
    headers.emplace_back(name, value);
  }
  return headers;
}

troupe::result<http_proxy> http_proxy::parse(std::string text) {
  constexpr std::string_view scheme = "http://";
  const troupe::failure invalid{"this is not the URL of an HTTP proxy"};
  if (!text.starts_with(scheme)) return invalid;
  std::string header;
  if (const auto at = text.rfind('@'); at != std::string::npos) {
    const auto login = percent_decoded(text.substr(scheme.size(), at - scheme.size()));
    header = "Basic " + troupe::to_base64(login);
    text.erase(scheme.size(), at + 1 - scheme.size());
  }
  const auto url = http_url::parse(text);
  if (!url || url->host.empty() || url->target != "/") return invalid;
  return http_proxy{url->host_and_port(), header};
}

std::string safe_excerpt(std::string_view text, const http_url& url, const header_list& headers) {
  std::vector<bool> is_secret(std::min(text.size(), max_excerpt_bytes));
  for (const auto& part : secret_parts(url, headers))
    mark_secret(text, part, is_secret);
  std::string line;
  for (std::size_t at = 0; at < is_secret.size();) {
    const auto [code_point, bytes] = troupe::decode_utf8(text.substr(at));
    if (is_secret[at]) {
      if (!line.ends_with("***")) line += "***";
    } else if (code_point > ' ' && (code_point < 0x7f || code_point > 0x9f)) {
      line += text.substr(at, bytes);
    } else if (!line.ends_with(' ')) {
      line += ' ';
    }
    at += std::max<std::size_t>(bytes, 1);
  }
  return std::string{troupe::trim_blanks(line)};
}

}  // namespace triggers
