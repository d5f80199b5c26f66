// What decisions see of nodes in flight. Nothing here is on the way of an ordinary write.
#include <algorithm>
#include <cstdint>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/deciding/overlay.hpp"

namespace troupe::tree {

/// Counters in flight have no gaps, so the place tells which one it is.
std::int64_t overlay::time_of(std::uint32_t counter) const noexcept {
  const auto back = times_end_.counter() - counter;
  if (counter == draft_at_.counter() || back >= times_.size()) return draft_time_.ms;
  return times_[times_.size() - 1 - back];
}

std::optional<tree_view::node_facts> overlay::facts(std::string_view path,
                                                    const node* committed) const {
  const auto view = look(path, committed);
  if (!view.exists) return std::nullopt;
  tree_view::node_facts all;
  all.kind = view.kind;
  auto& s = all.stat;
  if (in_flight(view.created_at)) committed = nullptr;
  if (committed) s = committed_.stat_of(*committed);
  const auto zxid_of = [this](std::uint32_t counter) {
    return zxid::of(draft_at_.epoch(), counter);
  };
  if (!committed) {
    s.czxid = zxid_of(view.created_at);
    s.ctime_ms = time_of(view.created_at);
    s.ephemeral_owner = view.owner;
  }
  if (in_flight(view.data_at)) {
    s.mzxid = zxid_of(view.data_at);
    s.mtime_ms = time_of(view.data_at);
    s.data_length = static_cast<std::int32_t>(view.data_length);
    all.data = view.data;
  } else if (committed) {
    all.data = committed_.data_of(*committed);
  }
  if (in_flight(view.children_at)) s.pzxid = zxid_of(view.children_at);
  s.version = view.version;
  s.aversion = view.aversion;
  s.num_children = view.num_children;
  s.cversion = static_cast<std::int32_t>(2U * static_cast<std::uint32_t>(view.children_created) -
                                         static_cast<std::uint32_t>(view.num_children));
  return all;
}

std::vector<std::string> overlay::children_of(std::string_view path) const {
  const auto known = nodes_.find(path);
  const pending_node* const pending = known == nodes_.end() ? nullptr : known->get();
  if (pending && !pending->view.exists) return {};
  // Views are sorted with less effort than strings. A node in flight comes before the committed one
  // of its name, and says what becomes of it.
  constexpr std::size_t few_in_flight = 4;
  enum class source { deleted, pending, committed };
  std::vector<std::pair<std::string_view, source>> all;
  const auto& nodes = committed_.nodes();
  if (const node* const parent = committed_.find(path)) {
    all.reserve(static_cast<std::size_t>(nodes.num_children(*parent)) + few_in_flight);
    for (const node* n = nodes.first_child(*parent); n; n = nodes.next_sibling(*n))
      all.emplace_back(n->name(), source::committed);
  }
  for (const auto* one = pending ? pending->first_child : nullptr; one; one = one->next_sibling)
    all.emplace_back(base_name(one->path), one->view.exists ? source::pending : source::deleted);
  std::sort(all.begin(), all.end());
  std::vector<std::string> names;
  names.reserve(all.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool overruled =
        all[i].second == source::committed && i > 0 && all[i - 1].first == all[i].first;
    if (!overruled && all[i].second != source::deleted) names.emplace_back(all[i].first);
  }
  return names;
}

std::vector<std::string> overlay::children_after(std::string_view path, const node* parent,
                                                 std::string_view after, std::size_t limit) const {
  std::vector<std::string_view> found;
  const auto known = nodes_.find(path);
  const pending_node* const first = known == nodes_.end() ? nullptr : (*known)->first_child;
  const auto prefix_size = first ? first->path.size() - base_name(first->path).size() : 0;
  for (const auto* child = first; child; child = child->next_sibling) {
    if (!child->view.exists) continue;
    const auto name = std::string_view{child->path}.substr(prefix_size);
    if (name > after) found.push_back(name);
  }
  // A child in flight overrules the committed child of its name.
  std::string child_path;
  const auto is_overruled = [&](std::string_view name) {
    if (!first) return false;
    child_path.assign(first->path, 0, prefix_size).append(name);
    const auto child = nodes_.find(std::string_view{child_path});
    return child != nodes_.end() && (*child)->parent != nullptr;
  };
  if (parent && committed_.nodes().first_child(*parent)) {
    const auto& names = committed_.order().of(*parent);
    TROUPE_CHECK(std::cmp_equal(names.size(), committed_.nodes().num_children(*parent)),
                 "a znode's ordered index has all children");
    const auto enough = found.size() + limit;
    for (auto name = names.upper_bound(after); name != names.end() && found.size() < enough; ++name)
      if (!is_overruled(*name)) found.push_back(*name);
  }
  const auto end = found.begin() + static_cast<std::ptrdiff_t>(std::min(limit, found.size()));
  std::partial_sort(found.begin(), end, found.end());
  return {found.begin(), end};
}

}  // namespace troupe::tree
