#include "decisions/nodes/list_buffer.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "decisions/nodes/aside.hpp"
#include "decisions/nodes/chunked_list.hpp"

namespace scheduler {

void list_buffer::flush() {
  is_open_ = false;
  for (const auto& [list, entries] : std::exchange(tails_, {}))
    write(list, entries);
}

void list_buffer::write(const std::string& list, const tail& entries) {
  on_behalf_of(list, [&] {
    for (const auto& name : entries.names) {
      const auto path = scheduler::append(tree_, list, name);
      TROUPE_CHECK(troupe::parent_path(path) == entries.chunk, "an entry gets the promised path");
    }
  });
}

std::string list_buffer::append(const std::string& list, std::string_view name) {
  if (!is_open_) return scheduler::append(tree_, list, name);
  auto found = tails_.find(list);
  if (found != tails_.end() && found->second.room == 0) {
    write(list, found->second);
    tails_.erase(std::exchange(found, tails_.end()));
  }
  if (found == tails_.end()) {
    auto last = last_chunk_of(tree_, list);
    if (last.room == 0) return scheduler::append(tree_, list, name);
    found = tails_.emplace(list, tail{std::move(last.path), last.room}).first;
  }
  auto& entries = found->second;
  --entries.room;
  entries.names.emplace(name);
  return std::string{entries.chunk}.append("/").append(name);
}

void list_buffer::remove(const std::string& path, std::string_view stop) {
  if (tails_.empty()) return remove_entry(tree_, path, stop);
  const auto chunk = troupe::parent_path(path);
  const auto list = troupe::parent_path(chunk);
  const auto parent = troupe::parent_path(list);
  const auto limit = [&] { return unwritten_below(parent) > 0 ? parent : stop; };
  const auto found = tails_.find(list);
  if (found == tails_.end()) return remove_entry(tree_, path, limit());
  auto& names = found->second.names;
  if (found->second.chunk != chunk) return remove_entry(tree_, path, list);
  const auto name = names.find(troupe::base_name(path));
  if (name == names.end()) return remove_entry(tree_, path, chunk);
  names.erase(name);
  if (!names.empty()) return;
  tails_.erase(found);
  const auto last_stored = !tree_.node(list) ? parent : tree_.node(chunk) ? chunk : list;
  remove_if_empty(tree_, last_stored, limit());
}

std::vector<std::string> list_buffer::first_of(const std::string& list, std::size_t limit,
                                               std::size_t& accesses) {
  auto paths = scheduler::first_of(tree_, list, limit, accesses);
  const auto found = tails_.find(list);
  if (found == tails_.end()) return paths;
  const auto stored = static_cast<std::ptrdiff_t>(paths.size());
  for (const auto& name : found->second.names)
    paths.push_back(std::string{found->second.chunk}.append("/").append(name));
  std::ranges::inplace_merge(paths, paths.begin() + stored);
  paths.resize(std::min(paths.size(), limit));
  accesses += found->second.names.size();
  return paths;
}

std::vector<std::string> list_buffer::lists_in(const std::string& parent) {
  auto names = tree_.children(parent);
  const auto prefix = parent + "/";
  for (auto list = tails_.lower_bound(prefix);
       list != tails_.end() && list->first.starts_with(prefix); ++list) {
    auto name = list->first.substr(prefix.size());
    const auto place = std::ranges::lower_bound(names, name);
    if (place == names.end() || *place != name) names.insert(place, std::move(name));
  }
  return names;
}

std::size_t list_buffer::unwritten_below(std::string_view path) const {
  if (tails_.empty()) return 0;
  const auto prefix = std::string{path} + "/";
  std::size_t count = 0;
  for (auto list = tails_.lower_bound(prefix);
       list != tails_.end() && list->first.starts_with(prefix); ++list)
    count += list->second.names.size();
  return count;
}

}  // namespace scheduler
