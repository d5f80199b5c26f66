#include "runtime/base/config/yaml_repairs.hpp"

#include <string_view>
#include <vector>

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <troupe/base/text.hpp>

#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::config {
namespace {

/// Collects where the quoted scalars and block scalars of a document start.
class scalar_finder final : public YAML::EventHandler {
public:
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t,
                const std::string&) override {
    if (tag == "!") starts.push_back(static_cast<std::size_t>(mark.pos));
  }
  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {}
  void OnMapEnd() override {}

  std::vector<std::size_t> starts;
};

/// Returns the code unit of a `\uXXXX` escape at `position`, or 0.
unsigned code_unit_at(std::string_view text, std::size_t position) {
  if (position + 6 > text.size() || text.substr(position, 2) != "\\u") return 0;
  return parse_number<unsigned>(text.substr(position + 2, 4), 16).value_or(0);
}

/// Returns the code point of an escaped surrogate pair at `position`, or 0.
unsigned surrogate_pair_at(std::string_view text, std::size_t position) {
  const auto high = code_unit_at(text, position), low = code_unit_at(text, position + 6);
  if (high >> 10 != 0xD800 >> 10 || low >> 10 != 0xDC00 >> 10) return 0;
  return 0x10000 + ((high & 0x3FF) << 10) + (low & 0x3FF);
}

/// Rewrites the escapes of the double-quoted scalar that opens at `start`. Spaces after the
/// closing quote make up for the shorter escapes.
void rewrite_escapes(std::string& text, std::size_t start) {
  std::string scalar = "\"";
  auto i = start + 1;
  while (i < text.size() && text[i] != '"') {
    const auto escape = std::string_view{text}.substr(i, text[i] == '\\' ? 2 : 1);
    if (const auto code_point = surrogate_pair_at(text, i)) {
      scalar += "\\U" + hex_number(code_point, 8);
      i += 12;
      continue;
    }
    scalar += escape == "\\_" ? "\xC2\xA0" : escape == "\\N" ? "\xC2\x85" : escape;
    i += escape.size();
  }
  if (i >= text.size()) return;
  scalar += '"';
  scalar.resize(i + 1 - start, ' ');
  text.replace(start, scalar.size(), scalar);
}

/// Only the parser knows which backslashes are in double quotes, so this parses the text once.
void repair_escapes(std::string& text) {
  auto parsable = text;
  for (auto i = text.find('\\'); i != text.npos; i = text.find('\\', i + 1))
    if (surrogate_pair_at(text, i) != 0) parsable.replace(i, 12, "\\u0020\\u0020");
  if (parsable == text && text.find("\\_") == text.npos && text.find("\\N") == text.npos) return;
  scalar_finder finder;
  try {
    internal::text_input stream{parsable};
    YAML::Parser{stream}.HandleNextDocument(finder);
  } catch (const YAML::Exception&) {
    text = parsable;  // The caller's parse meets the same error, and reports it.
    return;
  }
  for (auto start : finder.starts) {
    if (start < text.size() && text[start] == '&')
      start = text.find_first_not_of(" \t\r\n", text.find_first_of(" \t\r\n", start));
    if (start < text.size() && text[start] == '"') rewrite_escapes(text, start);
  }
}

}  // namespace

std::string repair_for_parser(const std::string& text) {
  auto repaired = text;
  // The parser overlooks an open quote only if the last line is blank. A comment prevents that.
  const auto last = repaired.find_last_not_of(" \t");
  if (last != repaired.npos && repaired[last] == '\n') repaired.replace(last + 1, text.npos, "#");
  repair_escapes(repaired);
  return repaired;
}

}  // namespace troupe::config
