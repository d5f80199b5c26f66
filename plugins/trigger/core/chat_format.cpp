#include "core/chat_format.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/json_text.hpp"

namespace triggers {
namespace {

/// Discord accepts 2,000 characters, and Slack splits a message after 4,000. Google Chat accepts a
/// body of 32,000 bytes, and Teams one of 28 KB, in which each line costs about 100 bytes more.
constexpr std::size_t max_discord_bytes = 1'980, max_chat_bytes = 3'980, max_chat_lines = 40;
constexpr int discord_suppress_embeds = 1 << 2;
constexpr std::string_view zero_width_space = "\xe2\x80\x8b";

std::string chat_headline(const nlohmann::json& event) {
  if (auto text = text_field(event, "text"); !text.empty()) return text;
  const auto rule = troupe::formatted("Rule {}: ", text_field(event, "rule"));
  const auto kind = text_field(event, "event");
  return kind == "gap"
             ? troupe::formatted("{}changes may be missing: {}", rule, text_field(event, "reason"))
             : troupe::formatted("{}{} was {}", rule, text_field(event, "path"), kind);
}

std::string chat_details(const nlohmann::json& event) {
  const auto tasks = event.find("failed_tasks");
  if (tasks == event.end() || !tasks->is_array() || tasks->empty())
    return text_field(event, "advice");
  auto output = text_field(tasks->front(), "log");
  if (output.empty()) output = text_field(tasks->front(), "error");
  output.erase(output.find_last_not_of("\r\n") + 1);
  return output;
}

/// Returns the size of the terminal's escape sequence (ECMA-48) that begins `text`, or zero.
std::size_t escape_bytes(std::string_view text) {
  const auto end_after = [&](std::size_t at, char last_parameter) {
    while (at < text.size() && text[at] >= ' ' && text[at] <= last_parameter)
      ++at;
    return at < text.size() && text[at] > last_parameter && text[at] <= '~' ? at + 1 : at;
  };
  if (text.starts_with("\x1b[") || text.starts_with("\xc2\x9b")) return end_after(2, '?');
  if (text.starts_with("\x1b]")) return std::min(text.find_first_of("\a\x1b\n", 2), text.size());
  if (text.starts_with('\x1b')) return end_after(1, '/');
  const auto [code_point, bytes] = troupe::decode_utf8(text);
  return code_point == '\a' || (code_point >= 0x7f && code_point <= 0x9f) ? bytes : 0;
}

std::string without_escapes(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    const auto skipped = escape_bytes(text);
    if (skipped == 0) plain += text.front();
    text.remove_prefix(std::max<std::size_t>(skipped, 1));
  }
  return plain;
}

/// Returns each character in a form that can neither mention a user nor end a code block.
std::vector<std::string> inert_characters(body_format format, std::string_view output) {
  const auto plain = without_escapes(output);
  std::string_view text = plain;
  std::vector<std::string> characters;
  while (!text.empty()) {
    const char first = text.front();
    std::string shown{text.substr(0, std::max<std::size_t>(troupe::decode_utf8(text).bytes, 1))};
    text.remove_prefix(shown.size());
    if (format == body_format::slack && (first == '&' || first == '<' || first == '>'))
      shown = first == '&' ? "&amp;" : first == '<' ? "&lt;" : "&gt;";
    else if (first == '@' || first == '<' || (first == '`' && text.starts_with('`')))
      shown += zero_width_space;
    else if (static_cast<unsigned char>(first) < ' ' && first != '\n')
      shown = " ";
    characters.push_back(std::move(shown));
  }
  return characters;
}

/// Returns the end of the characters that fit.
template <class Iterator>
Iterator fitting_end(Iterator next, Iterator end, std::size_t max_bytes) {
  for (std::size_t lines = 1; next != end && next->size() <= max_bytes; ++next) {
    if (*next == "\n" && ++lines > max_chat_lines) break;
    max_bytes -= next->size();
  }
  return next;
}

/// The result exceeds `max_bytes` by at most seven.
std::string chat_text(body_format format, const nlohmann::json& event, std::size_t max_bytes) {
  std::string text;
  const auto append = [&text](const std::string& character) { text += character; };
  const auto headline = inert_characters(format, chat_headline(event));
  const auto end = fitting_end(headline.begin(), headline.end(), max_bytes / 2);
  std::for_each(headline.begin(), end, append);
  if (end != headline.end()) text += "...";
  const auto details = inert_characters(format, chat_details(event));
  if (details.empty()) return text;
  const auto start = fitting_end(details.rbegin(), details.rend(), max_bytes - text.size()).base();
  text += start == details.begin() ? "\n" : "\n...";
  std::for_each(start, details.end(), append);
  return text;
}

/// Unlike a TextBlock, a TextRun has no Markdown.
nlohmann::json adaptive_card(const std::string& text) {
  using nlohmann::json;
  auto blocks = json::array();
  for (const auto line : troupe::split(text, "\n")) {
    if (line.empty()) continue;
    json run{{"type", "TextRun"}, {"text", line}};
    if (blocks.empty()) run["weight"] = "Bolder";
    blocks.push_back(
        {{"type", "RichTextBlock"}, {"spacing", "None"}, {"inlines", json::array({run})}});
  }
  const json card{{"$schema", "http://adaptivecards.io/schemas/adaptive-card.json"},
                  {"type", "AdaptiveCard"},
                  {"version", "1.2"},
                  {"body", blocks}};
  const json attachment{{"contentType", "application/vnd.microsoft.card.adaptive"},
                        {"contentUrl", nullptr},
                        {"content", card}};
  return {{"type", "message"}, {"attachments", json::array({attachment})}};
}

std::size_t max_text_bytes(body_format format) {
  return format == body_format::discord ? max_discord_bytes : max_chat_bytes;
}

std::string chat_body(body_format format, const std::string& text) {
  const bool is_discord = format == body_format::discord;
  if (format == body_format::teams) return json_text(adaptive_card(text));
  nlohmann::json body;
  body[is_discord ? "content" : "text"] = "```\n" + text + "\n```";
  if (is_discord) {
    body["allowed_mentions"]["parse"] = nlohmann::json::array();
    body["flags"] = discord_suppress_embeds;
  }
  return json_text(body);
}

}  // namespace

std::string format_event(body_format format, const std::string& event) {
  if (format == body_format::json) return event;
  return chat_body(format, chat_text(format, nlohmann::json::parse(event, nullptr, false),
                                     max_text_bytes(format)));
}

chat_summary summarize(body_format format, const std::vector<std::string>& events) {
  TROUPE_CHECK(!events.empty(), "a request to a receiver has no event");
  constexpr std::size_t title_bytes = 16;
  std::string lines;
  std::size_t count = 0;
  for (; format != body_format::json && count < std::min(events.size(), max_chat_lines); ++count) {
    std::string line = "\n";
    for (const auto& character : inert_characters(
             format, chat_headline(nlohmann::json::parse(events[count], nullptr, false))))
      line += character == "\n" ? " " : character;
    if (title_bytes + lines.size() + line.size() > max_text_bytes(format)) break;
    lines += line;
  }
  if (count <= 1) return {format_event(format, events.front())};
  return {chat_body(format, troupe::formatted("{} events:{}", count, lines)), count};
}

}  // namespace triggers
