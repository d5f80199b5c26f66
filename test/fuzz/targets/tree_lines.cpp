#include "runtime/program/cli/backup/tree_lines.hpp"

#include <set>
#include <sstream>
#include <string>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void tree_lines(std::string_view input) {
  std::istringstream stream{std::string{input}};
  const auto lines = cli::backup::parse_tree_lines(stream);
  if (!lines) {
    TROUPE_CHECK(lines.error().message.starts_with("line "), "an error names its line");
    return;
  }
  std::set<std::string_view> paths, parents;
  for (const auto& [znode, children, next_sequence] : *lines) {
    TROUPE_CHECK(is_valid_path(znode.path) && !znode.acl.empty(), "a znode can be created");
    TROUPE_CHECK((znode.kind == node_kind::ttl) == (znode.ttl_ms > 0), "only TTL znodes have one");
    TROUPE_CHECK(paths.empty() || parents.contains(parent_path(znode.path)), "parents come first");
    TROUPE_CHECK(paths.insert(znode.path).second, "no path occurs twice");
    TROUPE_CHECK(next_sequence >> 31U == 0, "a sequence counter is not negative");
    if (children > 0) parents.insert(znode.path);
  }
}

}  // namespace troupe::fuzz
