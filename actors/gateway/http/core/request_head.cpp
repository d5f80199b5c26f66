#include "actors/gateway/http/core/request_head.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace troupe::http {
namespace {

constexpr std::pair<std::string_view, std::optional<std::string> api_headers::*> header_fields[] = {
    {"host", &api_headers::host},
    {"content-type", &api_headers::content_type},
    {"user-agent", &api_headers::user_agent},
    {"accept", &api_headers::accept},
    {"troupe-session", &api_headers::session},
    {"troupe-last-zxid", &api_headers::last_zxid},
    {"idempotency-key", &api_headers::idempotency_key},
    {"authorization", &api_headers::authorization},
    {"origin", &api_headers::origin},
    {"troupe-retry", &api_headers::retry},
    {"if-match", &api_headers::if_match},
    {"if-none-match", &api_headers::if_none_match},
    {"content-range", &api_headers::content_range},
    {"x-requested-with", &api_headers::requested_with},
    {"last-event-id", &api_headers::last_event_id}};

constexpr std::string_view known_methods[] = {
    "GET",     "POST",   "PUT",       "DELETE",    "HEAD",       "PATCH",      "PURGE",
    "OPTIONS", "TRACE",  "COPY",      "LOCK",      "MKCOL",      "MOVE",       "PROPFIND",
    "SEARCH",  "UNLOCK", "PROPPATCH", "ACL",       "REPORT",     "MKACTIVITY", "CHECKOUT",
    "MERGE",   "NOTIFY", "MSEARCH",   "SUBSCRIBE", "UNSUBSCRIBE"};

bool lists_close(std::string_view options) {
  while (!options.empty()) {
    const auto option = options.substr(0, options.find(','));
    if (is_token(without_blanks(option), "close")) return true;
    options.remove_prefix(std::min(option.size() + 1, options.size()));
  }
  return false;
}

}  // namespace

void request_head::add_field(std::string_view name, std::string_view value) {
  for (const auto& [known, member] : header_fields) {
    if (name.size() != known.size() || !is_token(name, known)) continue;
    auto& field = headers.*member;
    if (field)
      field->append(", ").append(value);
    else
      field.emplace(value);
    return;
  }
  if (is_token(name, "connection"))
    asks_for_close = asks_for_close || lists_close(value);
  else if (is_token(name, "expect"))
    expects_continue = !is_http_1_0;
  else if (is_token(name, "forwarded") || is_token(name, "x-forwarded-for") ||
           is_token(name, "x-real-ip") || is_token(name, "via"))
    has_forwarding_header = true;
}

bool is_known_method(std::string_view method) noexcept {
  return std::ranges::find(known_methods, method) != std::end(known_methods);
}

bool is_token(std::string_view text, std::string_view lower_case) noexcept {
  return std::ranges::equal(text, lower_case, {}, [](char byte) {
    return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte;
  });
}

std::string_view without_blanks(std::string_view text) noexcept {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

}  // namespace troupe::http
