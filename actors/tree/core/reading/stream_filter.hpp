/// Decides what one reader of a subtree may see of its znodes and of their past changes.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "actors/tree/core/reading/change_window.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// A reader sees a znode only if it could also find it: it may read the znode, and list each
/// ancestor up to the top of its stream. It sees a change only if that holds now, and if it could
/// read the znode at the time. A deleted znode counts with its last ACL.
///
/// The caller checks the reader's grant for the top, which covers the subtree. A filter is valid
/// until the tree changes.
class stream_filter {
public:
  /// The changes that the filter judges.
  struct history {
    std::vector<const change_window*> windows;
    zxid after;
    zxid last_acl_change;
  };

  stream_filter(const state& current, const identities& reader, history past = {})
      : state_(current), reader_(reader), past_(std::move(past)) {}

  [[nodiscard]] bool may_read(const node& which);
  /// `top` is the path of `change`, or one of its ancestors.
  [[nodiscard]] bool shows(const kept_change& change, zxid at, std::string_view top);

  /// Whether the reader may list the ancestors of the changed znode, up to `top`.
  [[nodiscard]] bool reaches(const kept_change& change, zxid at, std::string_view top);

  /// The ACLs that keep the reader from listing those ancestors of `path` that have been deleted at
  /// or after `at`, up to `top`.
  [[nodiscard]] std::vector<acl_pointer> deleted_barriers(std::string_view path, zxid at,
                                                          std::string_view top);

  /// Records that a subtree is left out, because the reader may not list its root.
  void skip(std::string_view path);
  [[nodiscard]] const std::set<std::string, std::less<>>& skipped() const { return skipped_; }

private:
  struct location {
    const node* current;  ///< The znode at the change's path, or null.
    const node* deepest;  ///< That znode, or its nearest ancestor that exists.
  };

  /// Returns nothing, and skips the ancestor, if the reader may not list one.
  [[nodiscard]] std::optional<location> locate(const kept_change& change, zxid at,
                                               std::string_view top);
  [[nodiscard]] bool may_read(const acl& list);
  struct closed_deletion {
    zxid at;
    acl_pointer readers;
  };

  /// The deletions of znodes at `path` that the reader was unable to read, in any order.
  [[nodiscard]] std::span<const closed_deletion> closed_deletions_of(std::string_view path);
  /// Whether one of those happened at or after `at`.
  [[nodiscard]] bool was_deleted_closed(std::string_view path, zxid at);

  const state& state_;
  const identities& reader_;
  const history past_;
  known_permissions known_;
  /// Each ACL's newest deletion, by path. Only the first deleted znode makes the filter search
  /// them.
  std::optional<absl::flat_hash_map<std::string, std::vector<closed_deletion>>> closed_deletions_;
  std::set<std::string, std::less<>> skipped_;
};

}  // namespace troupe::tree
