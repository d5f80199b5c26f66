#include "actors/tree/core/state/quota.hpp"

#include <algorithm>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {
namespace {

/// ZooKeeper keeps unknown keys, but reads every value as a number.
constexpr std::string_view pattern_key = "troupe_pattern", group_key = "troupe_group:";

void read_limit(std::string_view piece, quota_limits& limits) {
  const auto sign = piece.find('=');
  if (sign == std::string_view::npos) return;
  const auto key = piece.substr(0, sign);
  auto text = piece.substr(sign + 1);
  // Writers put one more '=' before the first extra key, for the sake of old readers.
  if (const auto extra = text.find('='); extra != std::string_view::npos)
    text = text.substr(0, extra);
  const auto number = parse_number<std::int64_t>(text);
  if (!number) return;
  const auto value = *number;
  if (key == "count") limits.count = value;
  if (key == "bytes") limits.bytes = value;
  if (key == "countHardLimit") limits.count_hard = value;
  if (key == "byteHardLimit") limits.bytes_hard = value;
  if (key == pattern_key) limits.pattern = value == 1;
  if (key.starts_with(group_key)) limits.group = key.substr(group_key.size());
}

/// What the znodes at and below `top` cost against the tree's limit besides their data. Patterns
/// and groups count this too; plain quotas keep ZooKeeper's numbers.
quota_usage overhead_below(const node_store& nodes, const node* top) {
  quota_usage overhead;
  for (const node* n = top; n; n = nodes.next_in_preorder(*n, top)) {
    // A name is part of the path of each descendant.
    const auto name = n == top ? std::ssize(nodes.path_of(*top)) : 1 + std::ssize(n->name());
    overhead.bytes += state::node_bytes + name * (1 + std::int64_t{nodes.num_descendants(*n)});
  }
  return overhead;
}

void add_usage(quota_table::entry& quota, quota_usage more) {
  quota.usage += more;
  quota.shared->usage += more;
  TROUPE_CHECK(quota.usage.count >= 0 && quota.usage.bytes >= 0,
               "a quota's usage is never negative");
}

}  // namespace

quota_limits parse_quota_limits(std::string_view text) {
  quota_limits limits;
  while (!text.empty()) {
    const auto end = text.find_first_of(",;");
    read_limit(text.substr(0, end), limits);
    text = end == std::string_view::npos ? std::string_view{} : text.substr(end + 1);
  }
  return limits;
}

std::string to_text(const quota_limits& limits) {
  auto text = to_text(quota_usage{limits.count, limits.bytes});
  if (!limits.is_hard() && limits.is_plain()) return text;
  text += "=;byteHardLimit=" + std::to_string(limits.bytes_hard) +
          ";countHardLimit=" + std::to_string(limits.count_hard);
  if (!limits.group.empty()) text.append(";").append(group_key).append(limits.group).append("=1");
  if (limits.pattern) text.append(";").append(pattern_key).append("=1");
  return text;
}

std::string to_text(const quota_usage& usage) {
  return "count=" + std::to_string(usage.count) + ",bytes=" + std::to_string(usage.bytes);
}

std::optional<quota_place> quota_place_of(std::string_view path) noexcept {
  if (!path.starts_with(quota_root) || path.size() <= quota_root.size() + 1) return std::nullopt;
  const auto name = base_name(path);
  const bool limits = name == quota_limits_name;
  if (!limits && name != quota_stats_name) return std::nullopt;
  const auto subject =
      path.substr(quota_root.size(), path.size() - quota_root.size() - name.size() - 1);
  if (subject.size() < 2 || subject.front() != '/') return std::nullopt;
  return quota_place{subject, limits ? quota_node::limits : quota_node::stats};
}

const quota_table::entry* quota_table::find(std::string_view subject) const {
  const auto found = entries_.find(subject);
  return found == entries_.end() ? nullptr : &found->second;
}

quota_table::entry* quota_table::innermost(std::string_view path) const {
  if (recent_ != nullptr && path.starts_with(recent_->stem)) return recent_;
  const auto next = stems_.upper_bound(path);
  if (next == stems_.begin()) return nullptr;
  // Each prefix of the path is also a prefix of the stem that sorts just before the path.
  entry* const before = std::prev(next)->second;
  entry* found = before;
  while (found != nullptr && !path.starts_with(found->stem))
    found = found->outer;
  if (found == before && (next == stems_.end() || !next->first.starts_with(found->stem)))
    recent_ = found;
  return found;
}

void quota_table::link(entry& quota) {
  quota.outer = innermost(quota.stem);
  recent_ = nullptr;
  auto inner = stems_.emplace(quota.stem, &quota);
  for (++inner; inner != stems_.end() && inner->first.starts_with(quota.stem); ++inner)
    if (inner->second->outer == quota.outer) inner->second->outer = &quota;
}

void quota_table::unlink(entry& quota) {
  recent_ = nullptr;
  auto inner = stems_.lower_bound(quota.stem);
  while (inner->second != &quota)
    ++inner;
  for (inner = stems_.erase(inner); inner != stems_.end() && inner->first.starts_with(quota.stem);
       ++inner)
    if (inner->second->outer == &quota) inner->second->outer = quota.outer;
}

void quota_table::refresh(std::string_view subject, bool with_parts) {
  const node* const place = nodes_.find(std::string{quota_root}.append(subject));
  const node* const holder = place ? nodes_.child(*place, quota_limits_name) : nullptr;
  const bool has_stats = place && nodes_.child(*place, quota_stats_name);
  auto limits = holder ? parse_quota_limits(nodes_.data(*holder)) : quota_limits{};
  // `/*` would cover the znodes of the quotas themselves.
  limits.pattern = limits.pattern && subject.ends_with('*') && subject != "/*";

  const auto [at, is_new] = entries_.try_emplace(std::string{subject});
  auto& quota = at->second;
  const bool remains = holder || has_stats;
  const bool needs_count = is_new || quota.limits.pattern != limits.pattern ||
                           quota.limits.is_plain() != limits.is_plain();
  if (!is_new) {
    quota.shared->usage += -quota.usage;
    quota.shared->acl_bytes -= quota.acl_bytes;
    if (needs_count || !remains) unlink(quota);
  }
  if (is_new || !remains || quota.limits.group != limits.group) {
    quota.shared.reset();
    std::erase_if(groups_, [](const auto& group) { return group.second.expired(); });
  }
  if (!remains) {
    entries_.erase(at);
    return;
  }
  if (!quota.shared && !limits.group.empty()) quota.shared = groups_[limits.group].lock();
  if (!quota.shared) quota.shared = std::make_shared<account>();
  if (!limits.group.empty()) groups_[limits.group] = quota.shared;
  quota.limits = std::move(limits);
  quota.has_limits = holder != nullptr;
  quota.has_stats = has_stats;
  if (needs_count) {
    quota.subject = at->first;
    quota.stem = quota.subject.substr(0, subject.size() - (quota.limits.pattern ? 1 : 0));
    count_covered(quota);
    link(quota);
  }
  quota.shared->usage += quota.usage;
  quota.shared->acl_bytes += quota.acl_bytes;
  if (const auto* const mount = mounts_.find(quota.stem); mount && needs_count && with_parts)
    count_parts(*mount, true, &quota);
}

quota_usage quota_table::usage_below(const node* top) const {
  quota_usage usage;
  for (const node* n = top; n; n = nodes_.next_in_preorder(*n, top))
    usage += {1, static_cast<std::int64_t>(nodes_.data(*n).size())};
  return usage;
}

std::int64_t quota_table::count_acl(entry& quota, std::uint32_t number, std::int64_t users) const {
  const auto count = quota.acl_users[number] += users;
  TROUPE_CHECK(count >= 0, "a quota has counted the ACL of each znode that it covers");
  if (count == 0) quota.acl_users.erase(number);
  if (count != 0 && count != users) return 0;
  const auto more = users * static_cast<std::int64_t>(memory_of(*acls_[number].list));
  quota.acl_bytes += more;
  return more;
}

void quota_table::adjust_acl(std::string_view path, std::uint32_t number, std::int64_t users) {
  for_each_covering(path, [&](entry& quota, bool) {
    if (!quota.limits.is_plain()) quota.shared->acl_bytes += count_acl(quota, number, users);
  });
}

void quota_table::count_covered(entry& quota) const {
  quota.usage = {};
  quota.acl_users.clear();
  quota.acl_bytes = 0;
  const auto add = [&](const node* top) {
    quota.usage += usage_below(top);
    if (quota.limits.is_plain()) return;
    quota.usage += overhead_below(nodes_, top);
    for (const node* n = top; n; n = nodes_.next_in_preorder(*n, top))
      count_acl(quota, n->acl, 1);
  };
  if (!quota.limits.pattern) return add(nodes_.find(quota.subject));
  const node* const parent = nodes_.find(parent_path(quota.subject));
  const auto prefix = base_name(quota.stem);
  for (const node* n = parent ? nodes_.first_child(*parent) : nullptr; n;
       n = nodes_.next_sibling(*n))
    if (n->name().starts_with(prefix)) add(n);
}

void quota_table::count_part(const mount_table::part& part, const node& top, std::string_view data,
                             bool adds, const entry* only) {
  std::optional<quota_usage> usage;
  for_each_owning(part, data, [&](entry& quota, bool) {
    if (only != nullptr && only != &quota) return;
    if (!usage) usage = usage_below(&top);
    auto counted = *usage;
    if (!quota.limits.is_plain()) counted += overhead_below(nodes_, &top);
    add_usage(quota, adds ? counted : -counted);
  });
}

void quota_table::count_parts(std::string_view path, bool adds) {
  if (entries_.empty()) return;
  for (const auto& mount : mounts_.all())
    if (is_at_or_below(mount.path, path) || is_at_or_below(path, mount.path))
      count_parts(mount, adds, nullptr);
}

void quota_table::count_parts(const mount_table::mount& mount, bool adds, const entry* only) {
  for (const auto& kind : mount.limits.parts) {
    const auto path = mount.path + "/" + kind.parent;
    const bool has_wildcard = path.ends_with("/*");
    const node* const top = nodes_.find(has_wildcard ? parent_path(path) : std::string_view{path});
    for (const node* parent = top && has_wildcard ? nodes_.first_child(*top) : top; parent;
         parent = has_wildcard ? nodes_.next_sibling(*parent) : nullptr) {
      const auto prefix = nodes_.path_of(*parent) + "/";
      for (const node* n = nodes_.first_child(*parent); n; n = nodes_.next_sibling(*n)) {
        const auto child = std::string{prefix}.append(n->name());
        if (const auto part = mounts_.part_of(child); part.kind == &kind)
          count_part(part, *n, nodes_.data(*n), adds, only);
      }
    }
  }
}

void quota_table::adjust(std::string_view path, const node& which, quota_usage more) {
  const auto data_of = [&](std::string_view top) {
    const node* at = &which;
    for (auto levels = std::ranges::count(path.substr(top.size()), '/'); levels > 0; --levels)
      at = nodes_.parent(*at);
    return nodes_.data(*at);
  };
  const quota_usage cost{more.count,
                         more.bytes + more.count * (state::node_bytes + std::ssize(path))};
  for_each_counting(path, data_of, [&](entry& quota, bool) {
    add_usage(quota, quota.limits.is_plain() ? more : cost);
  });
  if (more.count != 0) adjust_acl(path, which.acl, more.count);
}

void quota_table::adjust(std::string_view path, const node& which, std::string_view data) {
  const auto old = nodes_.data(which);
  const quota_usage more{0, static_cast<std::int64_t>(data.size()) -
                                static_cast<std::int64_t>(old.size())};
  // New data can give a part to another object.
  const auto part = mounts_.part_of(path);
  if (part && part.kind->named_by_data && part.top.size() == path.size()) {
    const auto add = [more](entry& quota, bool) { add_usage(quota, more); };
    count_part(part, which, old, false);
    count_part(part, which, data, true);
    for_each_owning(part, data, add);
    for_each_covering(path, add);
  } else if (more.bytes != 0) {
    adjust(path, which, more);
  }
}

void quota_table::clear() {
  recent_ = nullptr;
  stems_.clear();
  entries_.clear();
  groups_.clear();
}

}  // namespace troupe::tree
