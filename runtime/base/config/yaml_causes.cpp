#include "runtime/base/config/yaml_causes.hpp"

#include <algorithm>
#include <string>

#include <troupe/base/text.hpp>

namespace troupe::config {
namespace {

constexpr auto nowhere = std::string_view::npos;
constexpr std::string_view no_break_space = "\xC2\xA0";

place place_of_byte(std::string_view text, std::size_t position, const text_lines& lines) {
  const auto before = text.substr(0, position);
  return lines.at(static_cast<int>(std::count(before.begin(), before.end(), '\n')),
                  static_cast<int>(position - (before.rfind('\n') + 1)));
}

/// An open quote has no later quote of its kind, and stands at the start of a value.
std::size_t find_open_quote(std::string_view text) {
  auto found = nowhere;
  for (const char quote : {'"', '\''}) {
    const auto last = text.rfind(quote);
    if (last == 0 ||
        (last != nowhere && std::string_view{" \n[{,:"}.find(text[last - 1]) != nowhere))
      found = std::min(found, last);
  }
  return found;
}

/// The parser takes the next value's opening quote for the end of an open quote, and fails in that
/// line. Returns the position of the open quote. `line` is a part of `text`.
std::size_t find_quote_closed_by(std::string_view line, std::string_view text) {
  const auto first = line.find_first_of("\"'");
  if (first == nowhere || first == 0 || line[first - 1] != ' ') return nowhere;
  const auto before = text.substr(0, static_cast<std::size_t>(line.data() - text.data()));
  const auto open = before.rfind(line[first]);
  if (open == nowhere) return nowhere;
  const auto key = before.substr(0, open).substr(before.rfind('\n', open) + 1);
  return key.ends_with(": ") && key.find_first_of("#\"'") == nowhere ? open : nowhere;
}

/// The parser notices `key:value` or `key=value` only in the next line. Returns the position of
/// that separator in the line before `line`, which is a part of `text`.
std::size_t find_bad_separator_before(std::string_view line, std::string_view text) {
  auto before = text.substr(0, static_cast<std::size_t>(line.data() - text.data()));
  before = before.substr(0, before.find_last_not_of(" \r\n") + 1);
  const auto key = before.find_first_not_of(' ', before.rfind('\n') + 1);
  const auto key_end = before.find_first_not_of("abcdefghijklmnopqrstuvwxyz_", key);
  if (key_end == nowhere || key_end == key || before.find(": ", key) != nowhere) return nowhere;
  const auto separator = before.find_first_not_of(' ', key_end);
  const bool has_value = separator + 1 < before.size();
  return has_value && (before[separator] == ':' || before[separator] == '=') ? separator : nowhere;
}

/// Returns an unquoted `[IPv6]:port` in the line, or an empty view.
std::string_view find_bare_address(std::string_view line) {
  const auto close = line.find("]:");
  const auto open = close == nowhere ? nowhere : line.rfind('[', close);
  if (open == nowhere || line.find(':', open) > close) return {};
  if (open > 0 && (line[open - 1] == '"' || line[open - 1] == '\'')) return {};
  return line.substr(open, line.find_first_of(" ,}]", close + 1) - open);
}

/// Returns an unquoted value that starts with a reserved character at `column`, or an empty view.
std::string_view find_reserved_value(std::string_view line, std::size_t column) {
  auto value = line.substr(std::min(column, line.size()));
  if (value.find_first_of("*@%`") != 0) return {};
  value = value.substr(0, value.find(" #"));
  if (line.substr(0, column).find_first_of("{[") != nowhere)
    value = value.substr(0, std::min(value.find(", "), value.find_first_of("}]")));
  return value.substr(0, value.find_last_not_of(' ') + 1);
}

}  // namespace

std::optional<diagnostic> find_syntax_cause(const YAML::Exception& error, std::string_view text,
                                            const text_lines& lines) {
  const auto line = lines.text_of(error.mark);
  const auto cause = [&](std::string_view part, const std::string& message, std::string hint) {
    return diagnostic{
        lines.at(error.mark.line, static_cast<int>(part.data() - line.data()), part.size()),
        "this is not valid YAML: " + message, std::move(hint)};
  };
  if (error.msg == YAML::ErrorMsg::EOF_IN_SCALAR) {
    const auto open = find_open_quote(text);
    return diagnostic{open == nowhere ? lines.at(error.mark) : place_of_byte(text, open, lines),
                      "this is not valid YAML: a quote is not closed", "add the closing quote"};
  }
  if (error.msg.starts_with(YAML::ErrorMsg::INVALID_ESCAPE) ||
      error.msg == YAML::ErrorMsg::INVALID_HEX)
    return diagnostic{lines.at(error.mark), "this is not valid YAML: " + error.msg,
                      "in double quotes, write a backslash as \\\\, or use single quotes"};
  if (line.starts_with("```"))
    return cause(line, "the line is a Markdown code fence", "remove the lines with ```");
  if (const auto address = find_bare_address(line); !address.empty())
    return cause(address, "an IPv6 address needs quotes, because [ starts a list",
                 "write " + quoted(address));
  // The parser reports a lone * at the character that follows it.
  const auto column = static_cast<std::size_t>(
      std::max(error.mark.column - (error.msg == YAML::ErrorMsg::ALIAS_NOT_FOUND ? 1 : 0), 0));
  if (const auto value = find_reserved_value(line, column); !value.empty())
    return cause(value, formatted("a value that starts with {} needs quotes", value.front()),
                 formatted("write {}{}", quoted(value),
                           value.front() == '*' && value.find_first_of(" /:") == nowhere
                               ? "; an alias needs its &anchor earlier in the file"
                               : ""));
  // A key without its ordinary space is noticed only on a later line.
  for (const auto* start : {":", "\n", "-"})
    if (const auto found = text.find(start + std::string{no_break_space}); found != nowhere)
      return diagnostic{place_of_byte(text, found + 1, lines),
                        "this is not valid YAML: there is a no-break space (U+00A0)",
                        "type an ordinary space"};
  if (const auto open = find_quote_closed_by(line, text); open != nowhere)
    return diagnostic{place_of_byte(text, open, lines),
                      "this is not valid YAML: a quote is not closed", "add the closing quote"};
  if (const auto separator = find_bad_separator_before(line, text);
      separator != nowhere &&
      (error.msg == YAML::ErrorMsg::MAP_VALUE || error.msg == YAML::ErrorMsg::END_OF_MAP))
    return diagnostic{place_of_byte(text, separator, lines),
                      "this is not valid YAML: a key must be followed by a colon and a space",
                      "write key: value"};
  return std::nullopt;
}

std::optional<diagnostic> find_pasted_character(std::string_view scalar, place where) {
  // No-break space, zero-width space and byte order mark.
  for (const std::string_view invisible : {"\xC2\xA0", "\xE2\x80\x8B", "\xEF\xBB\xBF"})
    if (scalar.starts_with(invisible) || scalar.ends_with(invisible))
      return diagnostic{where, quoted(scalar) + " has a no-break space or an invisible character",
                        "retype it, or put it in quotes if the character belongs to it"};
  if ((scalar.starts_with("“") && scalar.ends_with("”")) ||
      (scalar.starts_with("‘") && scalar.ends_with("’")))
    return diagnostic{where, quoted(scalar) + " is in typographic quotes, which YAML takes as text",
                      "replace them with straight quotes, or put straight quotes around them"};
  return std::nullopt;
}

}  // namespace troupe::config
