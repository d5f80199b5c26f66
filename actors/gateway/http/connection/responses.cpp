#include "actors/gateway/http/connection/responses.hpp"

#include "actors/gateway/http/access/access_control.hpp"
#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/core/response_head.hpp"

namespace troupe::http {

void append_page_fields(std::string& out, const page& shown, const char* bearer_challenge) {
  append_field(out, "Content-Type", shown.media_type);
  if (shown.status == 405) append_field(out, "Allow", "GET, HEAD");
  if (shown.location) append_field(out, "Location", shown.location);
  if (shown.status == 401 && shown.for_script) {
    append_field(out, "WWW-Authenticate", script_challenge);
  } else if (shown.status == 401) {
    append_field(out, "WWW-Authenticate", R"(Basic realm="troupe", charset="UTF-8")");
    if (bearer_challenge) append_field(out, "WWW-Authenticate", bearer_challenge);
  }
  out += "\r\n";
}

void append_api_fields(std::string& out, const api_response& response, std::string_view prefix) {
  if (response.status != 204) append_field(out, "Content-Type", response.media_type);
  // These keep a foreign page from loading a znode as a script or an image.
  out += "X-Content-Type-Options: nosniff\r\nCross-Origin-Resource-Policy: same-origin\r\n";
  append_field(out, "Cache-Control", response.cache_control);
  for (const auto& [name, value] : response.headers)
    append_field(out, name, value);
  if (!response.location.empty())
    append_field(out, "Location", std::string{prefix} + response.location);
  out += "\r\n";
}

std::string closing_response(const api_error& error, std::string_view date) {
  const page shown{error.status, "application/problem+json", problem_json(error)};
  std::string out;
  append_head(out, {.status = shown.status,
                    .reason = status_text(shown.status),
                    .body_bytes = shown.body.size(),
                    .date = date,
                    .closes = true});
  if (shown.status == 429) append_field(out, "Retry-After", "1");
  append_page_fields(out, shown, nullptr);
  return out + shown.body;
}

std::string closing_response(const parse_error& error, std::string_view date) {
  const auto* const code = error.status == 501   ? "unimplemented"
                           : error.status == 431 ? "limit_exceeded"
                                                 : "bad_request";
  return closing_response(api_error{error.status, code, std::string{error.reason}}, date);
}

}  // namespace troupe::http
