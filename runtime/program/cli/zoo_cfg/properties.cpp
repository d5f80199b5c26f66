#include "runtime/program/cli/zoo_cfg/properties.hpp"

#include <algorithm>
#include <optional>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

std::string_view without_indent(std::string_view line) {
  return line.substr(std::min(line.find_first_not_of(" \t\f"), line.size()));
}

/// Whether the line ends with an odd number of backslashes.
bool is_continued(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

void append_utf8(std::string& text, std::uint32_t code) {
  const int continuations = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr std::uint32_t lead[] = {0x00, 0xC0, 0xE0, 0xF0};
  text += static_cast<char>(lead[continuations] | (code >> (6 * continuations)));
  for (int i = continuations - 1; i >= 0; --i)
    text += static_cast<char>(0x80U | ((code >> (6 * i)) & 0x3FU));
}

/// Removes `\uXXXX` from the front of `text` and returns its UTF-16 code unit.
std::optional<std::uint32_t> take_code_unit(std::string_view& text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  const auto unit = parse_number<std::uint32_t>(text.substr(2, 4), 16);
  if (unit) text.remove_prefix(6);
  return unit;
}

/// The same for a character, which may be a surrogate pair. Refuses NUL, which would cut a path.
std::optional<std::uint32_t> take_code_point(std::string_view& text) {
  const auto first = take_code_unit(text);
  if (!first || *first == 0) return std::nullopt;
  if (*first < 0xD800 || *first > 0xDFFF) return first;
  const auto second = take_code_unit(text);
  if (*first > 0xDBFF || !second || *second < 0xDC00 || *second > 0xDFFF) return std::nullopt;
  return 0x10000 + ((*first - 0xD800) << 10U) + (*second - 0xDC00);
}

std::optional<std::string> unescape_property(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    if (text.starts_with("\\u")) {
      const auto code = take_code_point(text);
      if (!code) return std::nullopt;
      append_utf8(plain, *code);
      continue;
    }
    auto c = text.front();
    if (c == '\\' && text.size() > 1) {
      text.remove_prefix(1);
      const auto control = std::string_view{"tnrf"}.find(text.front());
      c = control == std::string_view::npos ? text.front() : "\t\n\r\f"[control];
    }
    text.remove_prefix(1);
    append_utf8(plain, static_cast<unsigned char>(c));
  }
  return plain;
}

std::size_t key_length(std::string_view line) {
  std::size_t end = 0;
  while (end < line.size() && std::string_view{"=: \t\f"}.find(line[end]) == std::string_view::npos)
    end += line[end] == '\\' ? 2U : 1U;
  return std::min(end, line.size());
}

void add_property(std::string_view line, place where, std::vector<property>& properties,
                  diagnostics& report) {
  const auto length = key_length(line);
  where.length = static_cast<std::uint32_t>(length);
  auto rest = without_indent(line.substr(length));
  if (rest.starts_with('=') || rest.starts_with(':')) rest = without_indent(rest.substr(1));
  auto key = unescape_property(line.substr(0, length));
  auto value = unescape_property(rest);
  if (!key || !value) {
    report.error(where, "this line has an invalid \\u escape",
                 "write the four hexadecimal digits of a character other than NUL after \\u, or "
                 "\\\\ for a backslash");
    return;
  }
  if (!is_ascii(line)) {
    report.warning(where, "this line is not ASCII; like ZooKeeper, Troupe reads it as ISO 8859-1, "
                          "so write other characters as \\uXXXX");
  }
  properties.push_back({std::move(*key), std::move(*value), where});
}

}  // namespace

std::vector<property> parse_properties(std::string_view text, std::uint32_t source,
                                       diagnostics& report) {
  std::vector<property> properties;
  const auto lines = split(text, "\n");
  for (std::size_t i = 0; i < lines.size(); ++i) {
    auto part = without_indent(lines[i]);
    if (part.empty() || part.starts_with('#') || part.starts_with('!')) continue;
    const place where{source, static_cast<std::uint32_t>(i + 1),
                      static_cast<std::uint32_t>(lines[i].size() - part.size() + 1)};
    std::string line;
    while (is_continued(part)) {
      line += part.substr(0, part.size() - 1);
      part = ++i < lines.size() ? without_indent(lines[i]) : std::string_view{};
    }
    line += part;
    if (!line.empty()) add_property(line, where, properties, report);
  }
  return properties;
}

}  // namespace troupe::cli::zoo_cfg
