/// The sections of mix.txt.
#pragma once

#include <fstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::test::growth {

struct mix_section {
  std::string title;
  std::vector<std::string> lines = {};
};

/// Returns the sections whose title begins with `kind`.
inline std::vector<mix_section> read_mix(std::string_view kind) {
  std::ifstream file{"test/recipes/growth/mix.txt"};
  if (!file) throw std::runtime_error{"run this test from the repository's root"};
  std::vector<mix_section> sections;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('['))
      sections.push_back({line.substr(1, line.size() - 2)});
    else if (line.starts_with(' '))
      sections.back().lines.back() += line;
    else if (!line.empty() && !line.starts_with('#'))
      sections.back().lines.push_back(line);
  }
  std::erase_if(sections, [&](const auto& section) { return !section.title.starts_with(kind); });
  return sections;
}

}  // namespace troupe::test::growth
