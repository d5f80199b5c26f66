/// A short, conservative description of where and when a set of changes happened.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>

namespace troupe::tree {

/// Invariant: `newest(prefix)` is at least the zxid of every added change at or below `prefix`.
/// A full summary replaces its two closest entries with their common subtree.
class change_summary {
public:
  static constexpr std::size_t child_slots = 512;
  struct entry {
    std::string path;
    bool subtree = false;  ///< The changes may be anywhere below `path` as well.
    zxid last;
    /// A subtree's newest change at or below each child, in two slots that the child's name
    /// selects. Empty if `last` stands for every child.
    std::vector<zxid> children = {};
  };

  /// Adds a change that is at least as new as all others. Fast, but keeps only a few entries.
  void add_change(std::string_view path, zxid at);
  /// Keeps more entries, so that it can describe a long history.
  void add(const entry& more);
  void add(const change_summary& more);

  /// Zero if no change can be at or below `prefix`.
  [[nodiscard]] zxid newest(std::string_view prefix) const noexcept;
  [[nodiscard]] const std::vector<entry>& entries() const noexcept { return entries_; }

private:
  void insert(const entry& more);
  void shrink_to(std::size_t size);

  std::vector<entry> entries_;  ///< Sorted by path; each path occurs once.
};

}  // namespace troupe::tree
