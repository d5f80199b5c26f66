/// The recent changes, kept so that traffic in one subtree costs the readers of another nothing.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/tree/core/reading/change_window.hpp"
#include "actors/tree/core/state/mount_table.hpp"

namespace troupe::tree {

/// Each change goes to one *shared* window: that of its mount, or else that for small or for large
/// values. Those serve a reader that arrives, also from another member. In addition, each subtree
/// that a reader *follows* has a window of its own, which snapshots include.
class change_feed {
public:
  /// `window_bytes` bounds each window. The followed ones together may take twice as much.
  explicit change_feed(std::size_t window_bytes);

  /// Forgets everything. The next transaction follows `at`.
  void begin_after(zxid at);

  void begin_txn(zxid at, wall_time time);
  /// Sets the change's index. `mount` may be null.
  void add(kept_change&& change, const mount_table::mount* mount);
  void end_txn();

  /// Gives the subtree its own window, which stays for some minutes after the last call. The reader
  /// has received everything up to `position`.
  void follow(std::string_view path, zxid position);
  /// Appends the windows that hold the subtree's changes after `after`. Returns the zxid after
  /// which they are complete, which is `after` if no change of the subtree is lost.
  zxid select(std::string_view path, zxid after, std::vector<const change_window*>& windows) const;

  /// The newest transaction.
  [[nodiscard]] zxid last() const noexcept { return last_; }
  /// No ACL has changed after this transaction.
  [[nodiscard]] zxid last_acl_change() const noexcept { return last_acl_change_; }
  /// All changes after this zxid are kept.
  [[nodiscard]] zxid floor() const noexcept;
  [[nodiscard]] std::size_t bytes() const noexcept;

  /// The state that a snapshot stores. The windows share their memory with the feed.
  struct contents {
    change_summary history;  ///< Of all changes so far.
    std::vector<std::pair<std::string, change_window>> followed;
  };
  [[nodiscard]] contents save() const;
  // These load a snapshot, after `begin_after`.
  void restore_history(change_summary history);
  void restore_followed(std::string path, change_window window);
  [[nodiscard]] std::size_t window_bytes() const noexcept { return window_bytes_; }

private:
  struct shared_window {
    std::string top;  ///< All its changes are at or below this path.
    change_window window;
  };
  struct followed_window {
    change_window window;
    zxid position = {};  ///< Of the fastest reader.
    bool used = true;    ///< Since the last sweep.
  };

  void add_to_followed(const kept_change& change);
  void sweep();
  void shrink_followed();

  const std::size_t window_bytes_;
  change_summary before_;             ///< The changes up to the last `begin_after`.
  std::deque<shared_window> shared_;  ///< Small values, large values, and the mounts by index.
  std::map<std::string, followed_window, std::less<>> followed_;
  std::size_t followed_bytes_ = 0;  ///< The sum over `followed_`.
  zxid last_, last_acl_change_;
  wall_time time_, swept_;  ///< Of the newest transaction, and of that at the last sweep.

  // The transaction that is being added.
  std::uint32_t next_index_ = 0;
  std::vector<change_window*> open_shared_, open_followed_;
};

}  // namespace troupe::tree
