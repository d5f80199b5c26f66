#include "runtime/base/config/anchor_table.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::config {
namespace {

void measure(const located_value& value, std::size_t level, expansion_size& size) {
  size.values += 1 + value.entries.size();
  size.bytes += value.text.size();
  if (value.is_sequence() || value.is_mapping()) size.depth = std::max(size.depth, level + 1);
  for (const auto& item : value.items)
    measure(item, level + 1, size);
  for (const auto& entry : value.entries) {
    size.bytes += entry.key.text.size();
    measure(entry.value, level + 1, size);
  }
}

}  // namespace

void anchor_table::define(std::size_t anchor, const located_value& value) {
  expansion_size size;
  measure(value, 0, size);
  entries_[anchor] = {value, size};
}

const anchor_table::entry* anchor_table::find(std::size_t anchor) const {
  const auto found = entries_.find(anchor);
  return found == entries_.end() ? nullptr : &found->second;
}

void apply_merge_key(located_value& mapping, report& errors) {
  auto* const merge = mapping.find("<<");
  if (merge == nullptr) return;
  const auto where = merge->key.where;
  std::vector<located_value> sources;
  if (merge->value.is_sequence())
    sources = std::move(merge->value.items);
  else
    sources.push_back(std::move(merge->value));
  mapping.entries.erase(mapping.entries.begin() + (merge - mapping.entries.data()));

  std::set<std::string> keys;
  for (const auto& entry : mapping.entries)
    keys.insert(entry.key.text);
  for (auto& source : sources) {
    if (!source.is_mapping() && !source.broken)
      errors.error(where,
                   formatted("<< merges mappings, but this is {}",
                             source.is_null() ? "empty" : describe(source.kind)),
                   "write <<: *name, where &name marks a mapping");
    for (auto& entry : source.entries)
      if (keys.insert(entry.key.text).second) mapping.entries.push_back(std::move(entry));
  }
}

}  // namespace troupe::config
