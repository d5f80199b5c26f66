/// Splits the input of `--lines` into messages.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/values.hpp>

namespace troupe::cli {

/// A line loses its line feed. If the first line has a byte order mark or ends with CRLF, the list
/// comes from Windows, and each line also loses such a mark and a final carriage return. The result
/// does not depend on how the input is cut into chunks.
class line_splitter {
public:
  /// Returns the lines that `chunk` completes.
  [[nodiscard]] std::vector<input_message> feed(std::string_view chunk) {
    std::vector<input_message> lines;
    for (auto end = chunk.find('\n'); end != std::string_view::npos; end = chunk.find('\n')) {
      partial_ += chunk.substr(0, end);
      chunk.remove_prefix(end + 1);
      if (count_ == 0 && partial_.ends_with('\r')) is_from_windows_ = true;
      clean_partial();
      lines.push_back({std::exchange(partial_, {}), ++count_});
    }
    partial_ += chunk;
    return lines;
  }

  /// Ends the input, and returns its last line if that has no line feed.
  [[nodiscard]] std::vector<input_message> finish() {
    clean_partial();
    if (partial_.empty()) return {};
    return {input_message{std::exchange(partial_, {}), ++count_}};
  }

  /// The size of the line that is not complete yet.
  [[nodiscard]] std::size_t partial_bytes() const { return partial_.size(); }

private:
  void clean_partial() {
    const auto mark_bytes = partial_.size() - without_byte_order_mark(partial_).size();
    if (count_ == 0 && mark_bytes > 0) is_from_windows_ = true;
    if (!is_from_windows_) return;
    // Joined files have a mark on later lines too.
    partial_.erase(0, mark_bytes);
    if (partial_.ends_with('\r')) partial_.pop_back();
  }

  std::string partial_;
  std::size_t count_ = 0;
  bool is_from_windows_ = false;
};

}  // namespace troupe::cli
