/// Splits the text of `describeRun`, which is also the stored form of the history, into tokens.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace scheduler {

/// A line such as `attempt pack 1 fence=1 worker=w1 completed error="…"`.
struct explanation_line {
  struct token {
    std::string key;  ///< Empty for a bare word.
    std::string value;
    bool quoted = false;
    bool operator==(const token&) const = default;
  };
  std::vector<token> tokens;
  bool operator==(const explanation_line&) const = default;

  /// Returns the bare word at `index`, counting only bare words; empty if there is none.
  [[nodiscard]] std::string word(std::size_t index) const;
  /// Returns null if the line has no such field.
  [[nodiscard]] token* field(std::string_view key);
};

using explanation = std::vector<explanation_line>;

/// Accepts any text. A line of unknown form becomes a sequence of words.
explanation parse_explanation(std::string_view text);

}  // namespace scheduler
