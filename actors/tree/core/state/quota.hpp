/// Quotas: where they are, what is used, what is allowed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

#include "actors/tree/core/state/acl_table.hpp"
#include "actors/tree/core/state/mount_table.hpp"
#include "actors/tree/core/state/node_store.hpp"

namespace troupe::tree {

inline constexpr std::string_view quota_root = "/zookeeper/quota";
inline constexpr std::string_view quota_limits_name = "zookeeper_limits";
inline constexpr std::string_view quota_stats_name = "zookeeper_stats";

/// What a subtree uses: its nodes, the top included, and the bytes of their data.
struct quota_usage {
  std::int64_t count = 0;
  std::int64_t bytes = 0;
  bool operator==(const quota_usage&) const = default;
  quota_usage operator-() const noexcept { return {-count, -bytes}; }
  quota_usage& operator+=(const quota_usage& more) noexcept {
    count += more.count;
    bytes += more.bytes;
    return *this;
  }
};

/// The content of a limits node. -1 means no limit.
struct quota_limits {
  std::int64_t count = -1, bytes = -1;
  std::int64_t count_hard = -1, bytes_hard = -1;
  bool pattern = false;    ///< A `*` at the end of the subject stands for any text.
  std::string group = {};  ///< The quotas of one group share the sum of their usage.

  [[nodiscard]] bool is_hard() const noexcept { return count_hard > -1 || bytes_hard > -1; }
  /// ZooKeeper has neither patterns nor groups.
  [[nodiscard]] bool is_plain() const noexcept { return !pattern && group.empty(); }
  /// ZooKeeper's switch applies only to the quotas that ZooKeeper has.
  [[nodiscard]] bool is_enforced(bool enforce_quota) const noexcept {
    return enforce_quota || !is_plain();
  }
  bool operator==(const quota_limits&) const = default;
};
/// Reads a limits node. Whatever is not understood is no limit.
quota_limits parse_quota_limits(std::string_view text);

/// The inverse of `parse_quota_limits`.
std::string to_text(const quota_limits& limits);

/// The text of a stats node.
std::string to_text(const quota_usage& usage);

enum class quota_node : std::uint8_t { limits, stats };

/// If `path` is a limits or stats node below the quota root: for which path, and which of the two.
/// The view points into `path`.
struct quota_place {
  std::string_view subject;
  quota_node kind;
};
std::optional<quota_place> quota_place_of(std::string_view path) noexcept;

/// Usage of every path that has a limits or stats node. The numbers are derived: they depend on the
/// tree and the mounts alone and not on the past, so every server and every restart comes to the
/// same. (ZooKeeper counts a nested quota's nodes at the inner one only, until it restarts.)
///
/// A quota counts the znodes that it covers, and the `object_parts` whose object it covers.
class quota_table {
public:
  /// The usage that limits are compared with: that of one quota, or of its group.
  struct account {
    quota_usage usage;
    quota_usage in_flight;  ///< Only the leader's `size_budget` changes it.
    /// The last result of `largest_object`, so that a flood of refusals costs few searches.
    std::string largest = {};
    std::optional<wall_time> largest_at = {};
    std::int64_t acl_bytes = 0;  ///< The sum of its quotas' `acl_bytes`.
    quota_usage reclaimable = {};  ///< Refuses no write. Only the `room_ledger` changes it.
    quota_usage too_young = {};    ///< Of empty objects that may not go yet. The same holds.
  };
  struct entry {
    quota_usage usage;
    bool has_limits = false;
    bool has_stats = false;
    quota_limits limits = {};
    std::shared_ptr<account> shared = {};
    std::string_view subject = {};
    std::string_view stem = {};  ///< `subject` without the `*` of a pattern.
    entry* outer = nullptr;      ///< The next quota whose stem is a prefix of this one.
    /// For patterns and groups: the number of covered znodes with each ACL, and these ACLs' memory.
    absl::flat_hash_map<std::uint32_t, std::int64_t> acl_users = {};
    std::int64_t acl_bytes = 0;

    [[nodiscard]] std::string description() const {
      return limits.group.empty() ? formatted("the quota on {}", subject)
                                  : "the quota of " + limits.group;
    }
    [[nodiscard]] bool covers(std::string_view path) const noexcept {
      return limits.pattern ? path.starts_with(stem) : is_at_or_below(path, stem);
    }
  };

  /// All must outlive the table.
  quota_table(const node_store& nodes, const mount_table& mounts, const acl_table& acls)
      : nodes_(nodes), mounts_(mounts), acls_(acls) {}

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] const entry* find(std::string_view subject) const;
  /// By subject.
  [[nodiscard]] const auto& all() const noexcept { return entries_; }

  /// Calls `visit(entry, is_checked)` for each quota that counts the znode at `path`. As in
  /// ZooKeeper, only the deepest of the plain quotas is checked. `data_of(top)` returns the data
  /// of a part.
  template <class DataOf, class Visitor>
  void for_each_counting(std::string_view path, DataOf data_of, Visitor visit) const {
    for_each_covering(path, visit);
    if (const auto part = mounts_.part_of(path))
      for_each_owning(part, part.kind->named_by_data ? data_of(part.top) : "", visit);
  }

  /// Reads the subject's limits and stats nodes again. A new quota is counted, with the parts only
  /// if `with_parts`.
  void refresh(std::string_view subject, bool with_parts = true);
  /// The node at `path` has appeared, or is about to go.
  void adjust(std::string_view path, const node& which, quota_usage more);
  /// The node at `path` is about to get `data`.
  void adjust(std::string_view path, const node& which, std::string_view data);
  /// The node at `path` has got the ACL `number` (1), or is about to lose it (-1).
  void adjust_acl(std::string_view path, std::uint32_t number, std::int64_t users);
  /// Adds parts to the quotas of their objects, or subtracts them: those of the mounts above, at
  /// and below `path`.
  void count_parts(std::string_view path, bool adds);
  void clear();

private:
  /// The quota with the longest stem that is a prefix of `path`, or null.
  [[nodiscard]] entry* innermost(std::string_view path) const;

  template <class Visitor>
  void for_each_covering(std::string_view path, Visitor visit) const {
    bool is_shadowed = false;
    for (entry* quota = innermost(path); quota != nullptr; quota = quota->outer) {
      const auto size = quota->stem.size();
      if (!quota->limits.pattern && path.size() != size && path[size] != '/') continue;
      const bool is_plain = quota->limits.is_plain();
      visit(*quota, quota->has_limits && !(is_plain && is_shadowed));
      is_shadowed = is_shadowed || (is_plain && quota->has_limits);
    }
  }
  /// Visits the quotas that count the part only because of its object.
  template <class Visitor>
  void for_each_owning(const mount_table::part& part, std::string_view data, Visitor visit) const {
    for_each_covering(part.object(data), [&](entry& quota, bool is_checked) {
      if (!quota.covers(part.top)) visit(quota, is_checked);
    });
  }

  void count_parts(const mount_table::mount& mount, bool adds, const entry* only);
  void count_part(const mount_table::part& part, const node& top, std::string_view data, bool adds,
                  const entry* only = nullptr);
  [[nodiscard]] quota_usage usage_below(const node* top) const;
  /// Sets the quota's own usage and ACLs from the znodes that it covers.
  void count_covered(entry& quota) const;
  /// Returns the change of the quota's `acl_bytes`.
  std::int64_t count_acl(entry& quota, std::uint32_t number, std::int64_t users) const;
  void link(entry& quota);
  void unlink(entry& quota);

  const node_store& nodes_;
  const mount_table& mounts_;
  const acl_table& acls_;
  std::map<std::string, entry, std::less<>> entries_;
  std::multimap<std::string_view, entry*> stems_;
  std::map<std::string, std::weak_ptr<account>> groups_;
  /// A recent result of `innermost` whose stem is the prefix of no other, or null.
  mutable entry* recent_ = nullptr;
};

}  // namespace troupe::tree
