/// Splits a YAML stream, because the YAML reader takes one document at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

#include <troupe/base/text.hpp>

namespace troupe::cli {

struct yaml_document {
  std::size_t lines_before = 0;
  std::string_view text;
};

/// Returns the documents that have more than comments. YAML reserves `---` at the start of a line
/// even inside a scalar, so this needs no parser.
inline std::vector<yaml_document> yaml_documents(std::string_view text) {
  text = without_byte_order_mark(text);
  std::vector<yaml_document> documents;
  std::size_t begin = 0, end = 0, first_line = 0, lines = 0;
  bool has_content = false;
  const auto end_document = [&] {
    if (has_content) documents.push_back({first_line, text.substr(begin, end - begin)});
    begin = end;
    first_line = lines;
    has_content = false;
  };
  for (const auto line : split(text, "\n")) {
    const auto first_word = line.substr(0, line.find_first_of(" \t\r"));
    if (first_word == "---") end_document();
    const auto rest = trim_blanks(line.substr(first_word == "---" || first_word == "..." ? 3 : 0));
    has_content |= !rest.empty() && !rest.starts_with('#') && !line.starts_with('%');
    end = std::min(end + line.size() + 1, text.size());
    ++lines;
  }
  end_document();
  return documents;
}

}  // namespace troupe::cli
