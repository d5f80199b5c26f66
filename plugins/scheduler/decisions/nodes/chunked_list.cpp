#include "decisions/nodes/chunked_list.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/txn.hpp>

#include "decisions/nodes/table.hpp"

namespace scheduler {

namespace {

std::string chunk_path(const std::string& list, std::uint64_t number) {
  return list + "/" + troupe::sdk::sortable_name(number, 12);
}

/// The list's data is the number of its last chunk.
std::uint64_t last_chunk(const troupe::decision_tree::node_facts& list) {
  auto text = list.data.view();
  return troupe::take_number<std::uint64_t>(text).value_or(0);
}

}  // namespace

std::string append(troupe::decision_tree& tree, const std::string& list, std::string_view name) {
  const auto facts = tree.node(list);
  auto number = facts ? last_chunk(*facts) : 0;
  auto chunk = chunk_path(list, number);
  if (!facts) {
    create_node(tree, list, troupe::blob{"0"});
    create_node(tree, chunk, {});
  } else if (const auto last = tree.node(chunk); !last) {
    create_node(tree, chunk, {});
  } else if (static_cast<std::size_t>(last->stat.num_children) >= names_per_chunk) {
    chunk = chunk_path(list, ++number);
    create_node(tree, chunk, {});
    must(tree.set_data(list, troupe::blob{std::to_string(number)}, troupe::any_version), "write",
         list);
  }
  auto path = chunk + "/" + std::string{name};
  create_node(tree, path, {});
  return path;
}

open_chunk last_chunk_of(troupe::decision_tree& tree, const std::string& list) {
  const auto facts = tree.node(list);
  open_chunk last{chunk_path(list, facts ? last_chunk(*facts) : 0), names_per_chunk};
  if (const auto stored = facts ? tree.node(last.path) : std::nullopt)
    last.room -= std::min(last.room, static_cast<std::size_t>(stored->stat.num_children));
  return last;
}

void remove_entry(troupe::decision_tree& tree, const std::string& path, std::string_view stop) {
  const auto error = tree.remove(path, troupe::any_version);
  if (error != troupe::error_code::no_node) must(error, "remove", path);
  remove_if_empty(tree, troupe::parent_path(path), stop);
}

void remove_if_empty(troupe::decision_tree& tree, std::string_view path, std::string_view stop) {
  for (; path != stop; path = troupe::parent_path(path)) {
    const auto facts = tree.node(path);
    if (!facts || facts->stat.num_children > 0) return;
    must(tree.remove(path, troupe::any_version), "remove", path);
  }
}

std::vector<std::string> first_of(troupe::decision_tree& tree, const std::string& list,
                                  std::size_t most, std::size_t& accesses) {
  std::vector<std::string> found;
  // No chunk is empty, so `most` of them are enough.
  constexpr std::int32_t max_listed_chunks = 256;
  const auto facts = tree.node(list);
  const auto chunks = facts && facts->stat.num_children > max_listed_chunks
                          ? tree.children_after(list, {}, most)
                          : tree.children(list);
  accesses += 1 + chunks.size();
  for (const auto& chunk : chunks) {
    if (found.size() >= most) break;
    const auto folder = list + "/" + chunk;
    // A page costs its limit even in a shorter chunk, so only a small one is worth it.
    constexpr std::size_t max_page = 8;
    const auto wanted = most - found.size();
    const bool paged = wanted <= max_page;
    const auto names = paged ? tree.children_after(folder, {}, wanted) : tree.children(folder);
    accesses += 1 + (paged ? wanted : names.size());
    for (const auto& name : names) {
      if (found.size() >= most) break;
      found.push_back(folder + "/" + name);
    }
  }
  return found;
}

}  // namespace scheduler
