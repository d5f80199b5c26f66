/// The children of one znode, for pages in name order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/gateway/rpc/core/operation.hpp"

namespace troupe::rpc {

/// Names in chunks. Each chunk is sorted when it arrives, so no step sorts all names.
class sorted_runs {
public:
  void add(name_list&& chunk);
  /// Passes the names that are not smaller than `first` to `visit`, in order, while it returns
  /// true.
  void visit_from(std::string_view first, const std::function<bool(std::string_view)>& visit) const;
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

private:
  struct run {
    std::unique_ptr<const name_list> chunk;
    std::vector<std::string_view> names;  ///< Sorted views into `chunk`.
  };

  std::vector<run> runs_;
  std::size_t bytes_ = 0;  ///< The memory of `runs_`.
};

/// A snapshot of a znode's children, and the changes since then.
class child_index {
public:
  /// `parent` is the Stat that was read together with `names`.
  child_index(sorted_runs names, const stat& parent);
  child_index(const child_index&) = delete;
  child_index& operator=(const child_index&) = delete;

  /// Records that transaction `at` created or deleted a child. Changes come in zxid order. Those
  /// that the snapshot contains are ignored.
  void apply(std::string_view name, bool exists, zxid at);
  /// Whether the index has exactly the children that the znode has with this Stat.
  [[nodiscard]] bool is_current(const stat& parent) const noexcept;
  /// Returns the same page as `page_of` does for the current children.
  [[nodiscard]] name_page page(const list_op& request);

  /// The memory of the index, without its changes.
  [[nodiscard]] std::size_t bytes() const noexcept { return snapshot_.bytes(); }

private:
  /// Returns the first `count` names for the request that have not changed since the snapshot.
  std::vector<std::string> unchanged_names(const list_op& request, std::size_t count);

  const sorted_runs snapshot_;
  const stat snapshot_stat_;
  std::map<std::string, bool, std::less<>> changed_;  ///< Whether each changed child exists now.
  std::uint32_t changes_ = 0;  ///< Creations and deletions applied; each adds 1 to the cversion.
};

}  // namespace troupe::rpc
