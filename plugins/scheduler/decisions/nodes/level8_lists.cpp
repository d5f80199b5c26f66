#include "decisions/nodes/level8_lists.hpp"

#include "decisions/nodes/table.hpp"

namespace scheduler {

bool create_level8_entry(troupe::decision_tree& tree, const std::string& list,
                         const std::string& key, const std::string& value,
                         const std::string& acl_source) {
  using troupe::error_code;
  const auto path = list + "/" + key;
  const auto data = value.empty() ? troupe::blob{} : troupe::blob{value};
  auto error = tree.create({path, data, {}}, {}).error;
  if (error == error_code::no_node) {
    error = tree.create({list, {}, tree.acl_of(acl_source)}, {}).error;
    if (error == error_code::no_node) return false;
    if (error == error_code::ok) error = tree.create({path, data, {}}, {}).error;
  }
  if (error != error_code::node_exists) must(error, "create", path);
  return true;
}

}  // namespace scheduler
