#include <catch2/catch.hpp>

#include <array>
#include <span>

#include <troupe/base/prng.hpp>

#include "core/path_pattern.hpp"

namespace {

using triggers::path_pattern;

bool matches(std::string_view pattern, std::string_view path) {
  return path_pattern::parse(pattern)->matches(path);
}

/// Tries every length for each `**`.
bool matches_slowly(std::span<const std::string> pattern, std::span<const std::string> path) {
  if (pattern.empty()) return path.empty();
  if (pattern[0] == "**" && matches_slowly(pattern.subspan(1), path)) return true;
  if (path.empty()) return false;
  if (pattern[0] == "**") return matches_slowly(pattern, path.subspan(1));
  return (pattern[0] == "*" || pattern[0] == path[0]) &&
         matches_slowly(pattern.subspan(1), path.subspan(1));
}

}  // namespace

TEST_CASE("wildcards stay within a name") {
  CHECK(matches("/a/*.json", "/a/b.json"));
  CHECK_FALSE(matches("/a/*", "/a/b/c"));
  CHECK_FALSE(matches("/a/*", "/a"));
  CHECK(matches("/a/**", "/a"));
  CHECK_FALSE(matches("/a/**", "/ab"));
  CHECK(matches("/n[0-9]?", "/n1x"));
  CHECK(path_pattern::parse("/a/b/*/c")->prefix() == "/a/b");
  for (const auto* invalid : {"", "a/*", "/a/", "/a//b", "/a**"})
    CHECK_FALSE(path_pattern::parse(invalid));
}

TEST_CASE("only the braces that a shell would expand are a mistake") {
  for (const auto* mistake : {"/{a,z}/*", "/a/{b/c,d}", "/n{1..3}", "/{x}/{a,}"})
    CHECK(triggers::has_brace_expansion(mistake));
  for (const auto* literal : {"/{a}/x,y", "/a,{b", "/\\{a,z}", "/[{]a,z}"})
    CHECK_FALSE(triggers::has_brace_expansion(literal));
  CHECK(matches("/\\{a,z}", "/{a,z}"));
}

TEST_CASE("a pattern matches what a search through all possibilities matches") {
  troupe::prng random{1};
  const auto some_names = [&](std::uint64_t choices, std::string& text) {
    std::vector<std::string> names(random.below(6));
    for (auto& name : names)
      text += "/" + (name = std::array{"a", "b", "*", "**"}.at(random.below(choices)));
    if (names.empty()) text = "/";
    return names;
  };
  for (int round = 0; round < 5000; ++round) {
    std::string pattern, path;
    const auto pattern_names = some_names(4, pattern), path_names = some_names(2, path);
    INFO(pattern << " " << path);
    REQUIRE(matches(pattern, path) == matches_slowly(pattern_names, path_names));
  }
}
