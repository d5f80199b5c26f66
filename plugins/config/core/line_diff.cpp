#include "line_diff.hpp"

#include <algorithm>
#include <cstdint>
#include <span>

#include <troupe/base/text.hpp>

namespace configuration {
namespace {

using lines = std::span<const std::string_view>;

void add_lines(std::vector<std::string>& result, char mark, lines added) {
  for (const auto line : added)
    result.push_back(mark + std::string{line});
}

/// Keeps a longest common subsequence. Ranges too large for its table are replaced as a whole.
void add_changes(std::vector<std::string>& result, lines before, lines after) {
  constexpr std::size_t max_cells = 16'000'000;
  const auto width = after.size() + 1;
  std::size_t i = 0, j = 0;
  if ((before.size() + 1) * width <= max_cells) {
    std::vector<std::uint16_t> common((before.size() + 1) * width);
    for (auto row = before.size(); row-- > 0;)
      for (auto column = after.size(); column-- > 0;) {
        const auto cell = row * width + column;
        common[cell] = before[row] == after[column]
                           ? static_cast<std::uint16_t>(common[cell + width + 1] + 1)
                           : std::max(common[cell + width], common[cell + 1]);
      }
    while (i < before.size() && j < after.size()) {
      if (before[i] == after[j]) {
        add_lines(result, ' ', before.subspan(i++, 1));
        ++j;
      } else if (common[(i + 1) * width + j] >= common[i * width + j + 1]) {
        add_lines(result, '-', before.subspan(i++, 1));
      } else {
        add_lines(result, '+', after.subspan(j++, 1));
      }
    }
  }
  add_lines(result, '-', before.subspan(i));
  add_lines(result, '+', after.subspan(j));
}

}  // namespace

std::vector<std::string> line_diff(std::string_view before, std::string_view after) {
  if (before.ends_with('\n') && after.ends_with('\n')) {
    before.remove_suffix(1);
    after.remove_suffix(1);
  }
  const auto left = troupe::split(before, "\n"), right = troupe::split(after, "\n");
  const auto shorter = std::min(left.size(), right.size());
  std::size_t head = 0, tail = 0;
  while (head < shorter && left[head] == right[head])
    ++head;
  while (head + tail < shorter && left[left.size() - 1 - tail] == right[right.size() - 1 - tail])
    ++tail;
  std::vector<std::string> result;
  add_lines(result, ' ', lines{left}.first(head));
  add_changes(result, lines{left}.subspan(head, left.size() - head - tail),
              lines{right}.subspan(head, right.size() - head - tail));
  add_lines(result, ' ', lines{left}.last(tail));
  return result;
}

}  // namespace configuration
