#include "actors/gateway/http/core/request_head.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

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
    {"troupe-task", &api_headers::task},
    {"troupe-recipe-type", &api_headers::recipe_type},
    {"if-match", &api_headers::if_match},
    {"if-none-match", &api_headers::if_none_match},
    {"content-range", &api_headers::content_range},
    {"x-requested-with", &api_headers::requested_with},
    {"last-event-id", &api_headers::last_event_id}};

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
  if (is_token(name, "content-encoding"))
    has_content_coding = has_content_coding || (!value.empty() && !is_token(value, "identity"));
  else if (is_token(name, "expect"))
    expects_continue = !is_http_1_0;
  else if (is_token(name, "forwarded") || is_token(name, "x-forwarded-for") ||
           is_token(name, "x-real-ip") || is_token(name, "via"))
    has_forwarding_header = true;
}

bool is_token(std::string_view text, std::string_view lower_case) noexcept {
  return std::ranges::equal(text, lower_case, {}, ascii::to_lower);
}

}  // namespace troupe::http
