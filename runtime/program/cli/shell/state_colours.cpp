#include "runtime/program/cli/shell/state_colours.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

constexpr std::string_view state_keys[] = {"state", "status", "problem"};

/// Green, yellow and red.
constexpr std::pair<std::string_view, std::string_view> states_by_colour[] = {
    {"\x1b[32m", "ok succeeded done active running synced serving holds healthy available alive"},
    {"\x1b[33m", "warning attention waiting waits ready retry_wait paused cancelled skipped "
                 "catching_up starting joining draining disabled"},
    {"\x1b[31m", "critical failed failing dead down unhealthy ejected broken unreachable "
                 "quarantined"}};

void colour_state_at(std::string& line, std::size_t start) {
  if (start >= line.size() || (start > 0 && line[start - 1] != ' ')) return;
  const auto end = std::min(line.find_first_of(" ,:", start), line.size());
  auto word = line.substr(start, end - start);
  std::ranges::transform(word, word.begin(), ascii::to_lower);
  for (const auto& [colour, states] : states_by_colour)
    if (std::ranges::count(split(states, " "), word) > 0)
      line.insert(end, "\x1b[0m").insert(start, colour);
}

/// Returns the offsets of the cells that name a state, from right to left.
std::vector<std::size_t> state_columns(const std::string& line) {
  std::vector<std::size_t> offsets;
  for (const auto key : state_keys)
    if (const auto offset = (formatted("  {}  ", line)).find(formatted("  {}  ", key));
        offset != std::string::npos)
      offsets.push_back(offset);
  std::sort(offsets.rbegin(), offsets.rend());
  return offsets;
}

}  // namespace

bool reports_state(std::string_view json) {
  return std::ranges::any_of(state_keys, [&](std::string_view key) {
    return json.find('"' + std::string{key} + "\":") != std::string_view::npos;
  });
}

std::string with_state_colours(std::string_view text) {
  std::string coloured;
  std::vector<std::size_t> columns;  // Of the current table, which an empty line ends.
  for (const auto plain : split(text, "\n")) {
    std::string line{plain};
    const auto gap = line.find(' '), colon = line.find(": ");
    if (line.empty()) {
      columns.clear();
    } else if (!columns.empty()) {
      for (const auto column : columns)
        colour_state_at(line, column);
    } else if (auto named = state_columns(line); !named.empty()) {
      const auto value = line.find_first_not_of(' ', gap);
      if (named.back() == 0) colour_state_at(line, value);
      if (line == plain) columns = std::move(named);  // A heading, and no field.
    } else if (coloured.empty() && colon != std::string::npos) {
      colour_state_at(line, colon < gap ? 0 : colon + 2);
    } else if (gap != std::string::npos && gap == line.find(" [")) {
      colour_state_at(line, 0);
    }
    coloured += line + '\n';
  }
  coloured.pop_back();
  return coloured;
}

}  // namespace troupe::cli
