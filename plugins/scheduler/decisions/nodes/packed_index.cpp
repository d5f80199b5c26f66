#include "decisions/nodes/packed_index.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "decisions/nodes/table.hpp"

namespace scheduler {
namespace {

constexpr const char* unbounded_chunk = "z";

/// Exceeds every key.
const std::string no_chunk_bound(256, '\xff');

/// Keeps the order of the bounds.
std::string chunk_name_of(std::string_view bound) {
  return bound == no_chunk_bound ? unbounded_chunk : troupe::to_hex(bound);
}

std::optional<std::string> bound_of_chunk(const std::string& name) {
  if (name == unbounded_chunk) return no_chunk_bound;
  const auto is_upper_case = [](char digit) { return digit >= 'A' && digit <= 'F'; };
  return std::ranges::any_of(name, is_upper_case) ? std::nullopt : troupe::from_hex(name);
}

}  // namespace

void create_closed_node(troupe::decision_tree& tree, const std::string& path, troupe::blob data) {
  troupe::create_op op{path, std::move(data), {{0, {"world", "anyone"}}}};
  must(tree.create(std::move(op), {}).error, "create", path);
}

packed_index::chunk_map::iterator packed_index::chunk_of(std::string_view key) {
  auto next = chunks_.upper_bound(key);
  const bool is_known = next != chunks_.end();
  if (is_known && next->second.first_after && *next->second.first_after <= key) return next;
  if (is_known && !next->second.entries.empty() && next->second.entries.at(0).first <= key)
    return next;
  if (key == no_chunk_bound) return next;
  if (const auto names = tree_.children_after(parent_, chunk_name_of(key), 1); !names.empty()) {
    const auto path = parent_ + "/" + names.front();
    auto bound = bound_of_chunk(names.front());
    if (!bound) refuse_unreadable(path);
    if (!is_known || *bound < next->first) {
      const auto node = tree_.node(path);
      chunk stored{.is_stored = true};
      if (!node || !decode(node->data.view(), stored.entries)) refuse_unreadable(path);
      next = chunks_.emplace_hint(next, std::move(*bound), std::move(stored));
    }
  }
  if (next != chunks_.end()) next->second.first_after = key;
  return next;
}

packed_index::chunk_map::iterator packed_index::add_chunk(std::string_view bound) {
  const auto added = chunks_.try_emplace(std::string{bound}).first;
  mark_changed(added->second);
  return added;
}

void packed_index::mark_changed(chunk& changed) {
  if (!std::exchange(changed.is_changed, true)) budget_.add_bytes(max_chunk_bytes);
}

void packed_index::split_if_full(chunk& full) {
  auto& upper = full.entries;
  if (upper.bytes().size() <= max_chunk_bytes) return;
  const auto middle = upper.size() / 2;
  // The bound is the shortest prefix that still exceeds the lower half.
  const auto bound = upper.at(middle).first, below = upper.at(middle - 1).first;
  const auto common = std::ranges::mismatch(bound, below).in1 - bound.begin();
  auto& lower = add_chunk(bound.substr(0, static_cast<std::size_t>(common) + 1))->second;
  lower.entries = upper.take_first(middle);
}

std::optional<std::string> packed_index::find(std::string_view key) {
  const auto owner = chunk_of(key);
  if (owner == chunks_.end()) return std::nullopt;
  const auto& entries = owner->second.entries;
  const auto position = entries.find(key);
  if (position == entries.size()) return std::nullopt;
  return std::string{entries.at(position).second};
}

std::vector<packed_index::entry> packed_index::scan(std::string_view prefix, std::size_t limit,
                                                    std::string_view from) {
  const auto first = std::string{prefix}.append(from);
  std::vector<entry> found;
  if (limit == 0) return found;
  for (auto next = chunk_of(first); next != chunks_.end(); next = chunk_of(next->first)) {
    const auto& entries = next->second.entries;
    for (auto position = entries.lower_bound(first); position < entries.size(); ++position) {
      const auto [key, value] = entries.at(position);
      if (!key.starts_with(prefix)) return found;
      found.emplace_back(key, value);
      if (found.size() == limit) return found;
    }
  }
  return found;
}

std::size_t packed_index::estimate(std::string_view from, std::string_view until,
                                   std::size_t& allowance) {
  constexpr std::size_t sample_size = 200, names_per_listing = 64;
  const auto sample = scan({}, sample_size, from);
  const auto exact = static_cast<std::size_t>(
      std::ranges::count_if(sample, [&](const entry& found) { return found.first < until; }));
  if (exact < sample_size) return exact;
  std::size_t sampled_chunks = 0, sampled_entries = 0;
  const auto sample_end = chunks_.upper_bound(sample.back().first);
  for (auto next = chunks_.upper_bound(from); next != sample_end; ++next) {
    ++sampled_chunks;
    sampled_entries += next->second.entries.size();
  }
  const auto last_name = chunk_name_of(until);
  std::size_t chunks = 0;
  for (auto after = chunk_name_of(from); after < last_name && allowance >= names_per_listing;) {
    const auto names = tree_.children_after(parent_, after, names_per_listing);
    if (names.empty()) break;
    allowance -= names.size();
    chunks += static_cast<std::size_t>(std::ranges::upper_bound(names, last_name) - names.begin());
    after = names.back();
  }
  return std::max(exact, chunks * sampled_entries / std::max<std::size_t>(sampled_chunks, 1));
}

void packed_index::set(std::string_view key, std::string_view value) {
  auto owner = chunk_of(key);
  if (owner == chunks_.end()) owner = add_chunk(no_chunk_bound);
  owner->second.entries.set(key, value);
  mark_changed(owner->second);
  split_if_full(owner->second);
}

bool packed_index::try_erase(std::string_view key) {
  const auto owner = chunk_of(key);
  if (owner == chunks_.end()) return false;
  auto& entries = owner->second.entries;
  const auto position = entries.find(key);
  if (position == entries.size()) return false;
  entries.erase(position);
  if (!entries.empty()) {
    mark_changed(owner->second);
    return true;
  }
  if (owner->second.is_stored) {
    const auto path = parent_ + "/" + chunk_name_of(owner->first);
    must(tree_.remove(path, troupe::any_version), "remove", path);
  }
  chunks_.erase(owner);
  return true;
}

void packed_index::erase(std::string_view key) {
  if (!try_erase(key)) refuse_unreadable(parent_);
}

void packed_index::commit() {
  for (auto& [bound, cached] : chunks_) {
    if (!std::exchange(cached.is_changed, false)) continue;
    const auto path = parent_ + "/" + chunk_name_of(bound);
    if (std::exchange(cached.is_stored, true))
      must(tree_.set_data(path, encode(cached.entries), troupe::any_version), "write", path);
    else
      create_node(tree_, path, encode(cached.entries));
  }
}

}  // namespace scheduler
