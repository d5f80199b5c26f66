#include "decisions/nodes/packed_index.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "codec/backlog_codec.hpp"
#include "decisions/nodes/table.hpp"

namespace scheduler {
namespace {

constexpr const char* unbounded_chunk = "z";

/// Keeps the order of the keys.
std::string chunk_name_of(std::string_view key) { return troupe::to_hex(key); }

/// The key and the value each have a byte for their length.
std::size_t bytes_of_entry(const index_entries::value_type& entry) {
  return 2 + entry.first.size() + entry.second.size();
}

}  // namespace

void create_closed_node(troupe::decision_tree& tree, const std::string& path, troupe::blob data) {
  troupe::create_op op{path, std::move(data), {{0, {"world", "anyone"}}}};
  must(tree.create(std::move(op), {}).error, "create", path);
}

packed_index::chunk_map::iterator packed_index::chunk_after(const std::string& name) {
  if (name == unbounded_chunk) return chunks_.end();
  if (const auto known = chunks_.upper_bound(name);
      known != chunks_.end() && known->second.first_after && *known->second.first_after <= name)
    return known;
  const auto names = tree_.children_after(parent_, name, 1);
  if (names.empty()) return chunks_.end();
  const auto [found, is_new] = chunks_.try_emplace(names.front());
  found->second.first_after = name;
  if (!is_new) return found;
  const auto path = parent_ + "/" + names.front();
  const auto node = tree_.node(path);
  if (!node || !decode(node->data.view(), found->second.entries)) refuse_unreadable(path);
  found->second.bytes = node->data.size();
  return found;
}

packed_index::chunk_map::iterator packed_index::chunk_of(std::string_view key) {
  const auto name = chunk_name_of(key);
  const auto known = chunks_.upper_bound(name);
  const bool is_within = known != chunks_.end() && !known->second.entries.empty() &&
                         known->second.entries.begin()->first <= key;
  return is_within ? known : chunk_after(name);
}

packed_index::chunk_map::iterator packed_index::add_chunk(const std::string& name) {
  create_closed_node(tree_, parent_ + "/" + name);
  const auto added = chunks_.try_emplace(name).first;
  mark_changed(added->second);
  return added;
}

void packed_index::mark_changed(chunk& changed) {
  if (!std::exchange(changed.is_changed, true)) budget_.add_bytes(max_chunk_bytes);
}

void packed_index::split_if_full(chunk& full) {
  auto& upper = full.entries;
  if (full.bytes <= max_chunk_bytes) return;
  const auto middle = std::next(upper.begin(), static_cast<std::ptrdiff_t>(upper.size() / 2));
  // The bound is the shortest prefix that still exceeds the lower half.
  const auto& bound = middle->first;
  const auto common = std::ranges::mismatch(bound, std::prev(middle)->first).in1 - bound.begin();
  const auto name = chunk_name_of(bound.substr(0, static_cast<std::size_t>(common) + 1));
  auto& lower = add_chunk(name)->second;
  while (upper.begin() != middle) {
    const auto moved = lower.entries.insert(lower.entries.end(), upper.extract(upper.begin()));
    lower.bytes += bytes_of_entry(*moved);
  }
  full.bytes -= lower.bytes;
}

std::optional<std::string> packed_index::find(std::string_view key) {
  const auto owner = chunk_of(key);
  if (owner == chunks_.end()) return std::nullopt;
  const auto found = owner->second.entries.find(key);
  if (found == owner->second.entries.end()) return std::nullopt;
  return found->second;
}

std::vector<packed_index::entry> packed_index::scan(std::string_view prefix, std::size_t limit,
                                                    std::string_view from) {
  const auto first = std::string{prefix}.append(from);
  std::vector<entry> found;
  if (limit == 0) return found;
  for (auto next = chunk_of(first); next != chunks_.end(); next = chunk_after(next->first)) {
    const auto& entries = next->second.entries;
    for (auto item = entries.lower_bound(first); item != entries.end(); ++item) {
      if (!item->first.starts_with(prefix)) return found;
      found.emplace_back(*item);
      if (found.size() == limit) return found;
    }
  }
  return found;
}

void packed_index::set(const std::string& key, std::string value) {
  auto owner = chunk_of(key);
  if (owner == chunks_.end()) owner = add_chunk(unbounded_chunk);
  auto& bytes = owner->second.bytes;
  const auto [stored, is_new] = owner->second.entries.try_emplace(key);
  if (!is_new) bytes -= bytes_of_entry(*stored);
  stored->second = std::move(value);
  bytes += bytes_of_entry(*stored);
  mark_changed(owner->second);
  split_if_full(owner->second);
}

void packed_index::erase(std::string_view key) {
  const auto owner = chunk_of(key);
  if (owner == chunks_.end()) refuse_unreadable(parent_);
  const auto stored = owner->second.entries.find(key);
  if (stored == owner->second.entries.end()) refuse_unreadable(parent_);
  owner->second.bytes -= bytes_of_entry(*stored);
  owner->second.entries.erase(stored);
  if (!owner->second.entries.empty()) return mark_changed(owner->second);
  const auto path = parent_ + "/" + owner->first;
  must(tree_.remove(path, troupe::any_version), "remove", path);
  chunks_.erase(owner);
}

void packed_index::commit() {
  for (auto& [name, cached] : chunks_) {
    if (!std::exchange(cached.is_changed, false)) continue;
    const auto path = parent_ + "/" + name;
    must(tree_.set_data(path, encode(cached.entries), troupe::any_version), "write", path);
  }
}

}  // namespace scheduler
