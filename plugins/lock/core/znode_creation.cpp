#include "core/znode_creation.hpp"

#include <ranges>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace locks {
namespace {

/// ZooKeeper's lock recipes use this ACL too. An ACL that named the caller would exclude the lock's
/// other users. To restrict a lock, an operator creates its znode beforehand.
const troupe::acl& open_to_all() {
  static const troupe::acl all{{troupe::permission_all, {"world", "anyone"}}};
  return all;
}

void make_folder(troupe::decision_tree& tree, std::string_view path, troupe::node_kind kind) {
  troupe::create_op op;
  op.path = path;
  op.data = troupe::blob{std::string_view{}};
  op.acl = open_to_all();
  op.kind = kind;
  const auto made = tree.create(std::move(op), {});
  if (made.error != troupe::error_code::ok)
    throw troupe::decision_refused(
        made.error,
        troupe::formatted("cannot create the znode {}: {}; check that the parent is not ephemeral",
                          path, to_string(made.error)));
}

}  // namespace

std::int32_t ensure_path(troupe::decision_tree& tree, std::string_view path,
                         troupe::node_kind kind) {
  if (const auto node = tree.node(path)) return node->stat.num_children;
  std::vector<std::string_view> missing{path};
  while ((path = troupe::parent_path(path)) != "/" && !tree.node(path))
    missing.push_back(path);
  for (const auto znode : std::views::reverse(missing))
    make_folder(tree, znode, kind);
  return 0;
}

std::string make_claim(troupe::decision_tree& tree, const std::string& path, bool sequential,
                       troupe::session_id owner, std::string_view data) {
  troupe::create_op op;
  op.path = path;
  op.data = troupe::blob{data};
  op.acl = open_to_all();
  op.kind = troupe::node_kind::ephemeral;
  op.sequential = sequential;
  auto made = tree.create(std::move(op), owner);
  if (made.error != troupe::error_code::ok)
    throw troupe::decision_refused(
        made.error,
        troupe::formatted("cannot create {}: {}; check that the parent is not ephemeral, and that "
                          "the session does not own too many ephemeral znodes",
                          path, to_string(made.error)));
  // Some clients sort the numbers as texts, so clients disagree about the order of negative ones.
  if (sequential && made.path.size() > path.size() && made.path[path.size()] == '-')
    throw troupe::decision_refused(
        troupe::error_code::bad_arguments,
        troupe::formatted(
            "{} has exhausted its sequence numbers: delete that znode when it has no children",
            troupe::parent_path(path)));
  return std::move(made.path);
}

}  // namespace locks
