#include "core/path_pattern.hpp"

#include <fnmatch.h>

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace triggers {
namespace {

constexpr std::string_view any_names = "**";

std::vector<std::string> names_of(std::string_view path) {
  std::vector<std::string> names;
  while (path.size() > 1) {
    const auto end = std::min(path.find('/', 1), path.size());
    names.emplace_back(path.substr(1, end - 1));
    path.remove_prefix(end);
  }
  return names;
}

}  // namespace

troupe::result<path_pattern> path_pattern::parse(std::string_view text) {
  if (text.size() > max_bytes)
    return troupe::failure{
        troupe::formatted("the path pattern is longer than {} bytes; shorten it", max_bytes)};
  if (!troupe::is_valid_path(text)) {
    return troupe::failure{"a path pattern must be a valid znode path, which may contain "
                           "wildcards; write one such as /config/* or /config/**"};
  }
  path_pattern pattern;
  pattern.names_ = names_of(text);
  bool literal = true;
  for (const auto& name : pattern.names_) {
    if (name != any_names && name.find(any_names) != std::string::npos)
      return troupe::failure{"** must be a whole name, as in /config/**/limits"};
    literal = literal && name.find_first_of("*?[\\") == std::string::npos;
    if (literal) pattern.prefix_ += "/" + name;
  }
  if (pattern.prefix_.empty()) pattern.prefix_ = "/";
  return pattern;
}

/// After a mismatch only the last `**` takes one more name, so the time is at most quadratic.
bool path_pattern::matches(std::string_view path) const {
  if (!troupe::is_at_or_below(path, prefix_)) return false;
  const auto given = names_of(path);
  std::size_t next = 0, behind_any = 0, any_end = 0;
  for (std::size_t at = 0; at < given.size();) {
    if (next < names_.size() && names_[next] == any_names) {
      behind_any = ++next;
      any_end = at;
    } else if (next < names_.size() && ::fnmatch(names_[next].c_str(), given[at].c_str(), 0) == 0) {
      ++next;
      ++at;
    } else if (behind_any != 0) {
      next = behind_any;
      at = ++any_end;
    } else {
      return false;
    }
  }
  while (next < names_.size() && names_[next] == any_names)
    ++next;
  return next == names_.size();
}

bool has_brace_expansion(std::string_view text) {
  constexpr auto none = std::string_view::npos;
  for (auto open = text.find('{'); open != none; open = text.find('{', open + 1)) {
    const auto close = text.find('}', open);
    if (close == none) break;
    const bool is_escaped = open > 0 && (text[open - 1] == '\\' || text[open - 1] == '[');
    const auto inside = text.substr(open, close - open);
    if (!is_escaped && (inside.contains(',') || inside.contains(".."))) return true;
  }
  return false;
}

}  // namespace triggers
