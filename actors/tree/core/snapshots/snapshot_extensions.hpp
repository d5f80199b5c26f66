/// The part of a snapshot that releases before 0.3.0 skip: level, clock, retry store and feed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/tree/core/reading/change_feed.hpp"
#include "actors/tree/core/snapshots/snapshot_record.hpp"
#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// Gives the extension records of one moment, while the tree goes on.
class extension_source {
public:
  using consumer = std::function<void(const snapshot::record&)>;

  /// `of` must outlive it. `feed` may be null.
  extension_source(const state& of, const change_feed* feed);
  extension_source(const extension_source&) = delete;
  extension_source& operator=(const extension_source&) = delete;

  /// Gives a few records. Returns false, without a record, at the end.
  bool advance(const consumer& take);

private:
  bool advance_level(const consumer& take);
  bool advance_clock(const consumer& take);
  bool advance_retries(const consumer& take);
  bool advance_feed(const consumer& take);

  const retry_store& retries_;
  const zxid at_;
  level_record level_;                          ///< Empty once it is given.
  std::optional<snapshot::clock_state> clock_;  ///< Likewise.
  std::optional<retry_store::cursor> cursor_;   ///< Unset behind the last retry record.
  change_feed::contents feed_;
  std::size_t next_window_ = 0;
  std::optional<change_window::walk> walk_;  ///< Through the window before `next_window_`.
  std::map<const acl*, std::uint32_t> list_numbers_;
};

/// Rebuilds the change feed from its records. Each `add` returns empty, or what is wrong.
class feed_loader {
public:
  /// `feed` may be null, which discards the records.
  feed_loader(change_feed* feed, zxid at) : feed_(feed), at_(at) {}

  std::string add(const snapshot::change_history& record);
  std::string add(const snapshot::followed_subtree& record);
  std::string add(const snapshot::followed_change& record);
  /// Call after the last record.
  void finish();

private:
  change_feed* const feed_;
  const zxid at_;
  std::vector<acl_pointer> lists_;
  std::string path_;  ///< Of `window_`.
  std::optional<change_window> window_;
  std::optional<zxid> open_txn_;  ///< In `window_`.
};

}  // namespace troupe::tree
