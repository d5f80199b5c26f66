/// Indexes of the large directories that clients are paging through.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/gateway/rpc/core/child_index.hpp"

namespace troupe::rpc {

/// Saves reading all children from the tree for each page. The first page of a large directory
/// makes the gateway track it with a watch. The second page supplies the snapshot. Later pages need
/// only the directory's Stat, which proves that the index has missed no change.
class listing_cache {
public:
  static constexpr std::size_t min_children = 10'000;  ///< Smaller directories are not tracked.
  static constexpr std::size_t max_directories = 16;
  static constexpr std::size_t max_index_bytes = std::size_t{512} << 20;  ///< All indexes together.
  /// A directory's index is dropped, and built again, when its changes take more memory.
  static constexpr std::size_t max_change_bytes = std::size_t{8} << 20;
  static constexpr std::chrono::seconds max_idle{10};

  /// Whether a directory with so many children should be tracked from now on.
  [[nodiscard]] bool wants(std::string_view path, std::size_t children) const;
  /// The caller sets a recursive watch on `path` for `watcher`, and passes its events to
  /// `on_event`.
  void track(const std::string& path, std::uint64_t watcher, monotonic_time now);
  void on_event(std::uint64_t watcher, event_kind kind, std::string_view path, zxid at);
  /// Builds the index of a tracked directory from its children, if there is room.
  void offer(std::string_view path, sorted_runs&& names, const stat& parent, monotonic_time now);

  [[nodiscard]] bool tracks(std::string_view path) const { return directories_.contains(path); }
  [[nodiscard]] bool has_index(std::string_view path) const;
  /// Returns nothing, and drops the index, unless the index is current for the Stat `parent`.
  std::optional<name_page> page(const list_op& request, const stat& parent, monotonic_time now);

  /// Stops tracking the idle directories, or all. Returns the watchers that the caller must remove.
  std::vector<std::uint64_t> expire(monotonic_time now, bool all);

private:
  struct change {
    std::string name;
    bool exists = false;
    zxid at;
  };
  struct directory {
    std::uint64_t watcher = 0;
    monotonic_time last_used;
    std::optional<child_index> index;
    /// Changes received while there is no index. A snapshot arrives in chunks, so it can be older.
    std::vector<change> early_changes;
    std::size_t change_bytes = 0;  ///< Memory of the changes in `index` or `early_changes`.

    void reset();
  };

  std::map<std::string, directory, std::less<>> directories_;
};

}  // namespace troupe::rpc
