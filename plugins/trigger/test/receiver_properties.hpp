/// Properties that the tests and the fuzz target share.
#pragma once

#include <algorithm>
#include <string>

#include <troupe/base/text.hpp>

#include "core/chat_format.hpp"
#include "core/json_text.hpp"
#include "endpoint.hpp"

namespace triggers::test {

inline std::string failure_with_output(const std::string& headline, const std::string& output) {
  nlohmann::json event{{"text", headline}};
  event["failed_tasks"][0]["log"] = output;
  return json_text(event);
}

/// Each chat gets the output within its provider's limit, in one code block, and without a mention.
inline bool stays_text_in_chats(const std::string& output) {
  const auto event = failure_with_output(output, output);
  const auto is_inert = [&](body_format format, const char* field, std::size_t limit) {
    const auto text = text_field(nlohmann::json::parse(format_event(format, event)), field);
    const auto lacks = [&](const char* part) { return text.find(part) == std::string::npos; };
    return text.size() <= limit && text.find("```", 3) == text.size() - 3 && lacks("@here") &&
           lacks("<!") && lacks("<@") && lacks("<users/");
  };
  return is_inert(body_format::slack, "text", 4000) &&
         is_inert(body_format::discord, "content", 2000) &&
         is_inert(body_format::google_chat, "text", 4096) &&
         format_event(body_format::teams, event).size() <= 28'000;
}

/// No parser lets a line break into a request, and no excerpt shows a token within `text`.
inline bool keeps_requests_safe(const std::string& text) {
  std::string sent;
  if (const auto headers = parse_headers(text))
    for (const auto& [name, value] : *headers)
      sent.append(name).append(value);
  if (const auto url = http_url::parse(text)) sent += url->host_and_port() + url->target;
  if (const auto proxy = http_proxy::parse(text)) sent += proxy->address + proxy->authorization;
  const auto excerpt =
      safe_excerpt(text + "~~token~~" + text, http_url::parse("http://hook/~~token~~").value(), {});
  return sent.find_first_of("\r\n") == std::string::npos && troupe::is_utf8(excerpt) &&
         std::ranges::count(excerpt, '~') <= 2 * std::ranges::count(text, '~');
}

}  // namespace triggers::test
