/// The newest changes, for those who follow the tree and were away for a moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/stat.hpp>
#include <troupe/base/time.hpp>

#include "actors/tree/core/reading/change_summary.hpp"
#include "actors/tree/core/state/acl_table.hpp"

namespace troupe::tree {

/// A change of a node, as those who follow the tree are told of it. The views belong to whoever
/// gives it.
struct kept_change {
  enum class kind : std::uint8_t { created, deleted, data_changed, acl_changed };
  kind what = kind::created;
  std::string_view path;
  std::optional<std::string_view> data;  ///< nothing: null, or none was written
  acl_pointer readers;                   ///< under which it could be read; null: by everybody
  troupe::stat stat;                     ///< right after the change; of deleted nothing
  static constexpr std::size_t long_bytes = 4096;
  blob long_data = {};      ///< Owns `data` if that is long, so that windows and readers share it.
  std::uint32_t index = 0;  ///< The position among all znode changes of its transaction.
};

/// A transaction, and what it did to nodes.
struct kept_txn {
  troupe::zxid zxid;
  wall_time time;
  std::vector<kept_change> changes;
};

/// Keeps what is told of the newest transactions, and nothing else of them: that takes less than
/// half of the memory that their encoding does. It lies in blocks, of which the oldest goes when
/// the next is needed: a piece of memory for each transaction would be freed when it is cold, which
/// halves the throughput of pipelined writes. A copy shares the blocks, and is only for reading.
class change_window {
public:
  /// Takes at most so much memory, and keeps access control lists of as much again alive; zero
  /// keeps nothing. `lost`, `history` and `newest` need `summarises`.
  explicit change_window(std::size_t most_bytes, bool summarises = false);

  /// What comes next follows `at`: the history before is not kept.
  void begin_after(zxid at);

  /// The next transaction: its beginning, its changes, its end. One that is larger than the whole
  /// window is not kept. `begin_txn` returns false if the transaction has begun already.
  bool begin_txn(zxid at, wall_time time);
  void add(const kept_change& one);
  void end_txn();
  /// Drops the blocks that hold nothing newer than `at`.
  void drop_through(zxid at);

  /// Everything after this is here.
  [[nodiscard]] zxid floor() const noexcept { return floor_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  /// Describes the changes that were added and are not kept.
  [[nodiscard]] const change_summary& lost() const noexcept { return lost_; }
  /// Describes all changes that were added.
  [[nodiscard]] change_summary history() const;
  /// No change that was added at or below `path` is newer than this.
  [[nodiscard]] zxid newest(std::string_view path) const noexcept;

  /// Calls `visit` with each deletion after `after` of a znode whose last ACL `denies` accepts.
  /// Decodes only the blocks that have such an ACL.
  void visit_closed_deletions(zxid after, const std::function<bool(const acl&)>& denies,
                              const std::function<void(zxid, const kept_change&)>& visit) const;

  /// Goes through the transactions, oldest first, until another one is added.
  class walk {
  public:
    walk(const change_window& all, zxid after);
    /// The next transaction; false if there is none.
    [[nodiscard]] bool next(kept_txn& into);

  private:
    /// The bytes of the next one; empty behind the last.
    [[nodiscard]] std::string_view ahead();

    const change_window& all_;
    std::size_t block_ = 0, at_ = 0;
  };

private:
  /// The reference-counted parts of a change.
  struct attachment {
    acl_pointer readers;
    blob long_data;
  };
  struct block {
    zxid last;                           ///< Its newest transaction.
    std::uint64_t first_attachment = 0;  ///< The number of `attachments.front()`.
    std::size_t size = 0, used = 0;
    std::size_t attached_bytes = 0;
    std::unique_ptr<char[]> bytes;
    std::vector<attachment> attachments;
    change_summary summary;
  };

  [[nodiscard]] block& block_for_draft();
  void store_draft();
  void summarise_draft(change_summary& into) const;
  void drop_oldest();

  const std::size_t most_bytes_, block_bytes_;
  const bool summarises_;
  std::deque<std::shared_ptr<block>> blocks_;
  std::size_t bytes_ = 0;  ///< of all blocks
  zxid floor_;
  change_summary lost_;
  std::uint64_t next_attachment_ = 1;
  absl::flat_hash_map<const acl*, std::size_t> uses_;  ///< how often each list is attached
  std::size_t list_bytes_ = 0;                         ///< of the different ones

  // The transaction that is being added.
  zxid at_;
  wall_time time_;
  std::string draft_;                                             ///< Empty between transactions.
  std::vector<std::pair<std::size_t, std::size_t>> draft_paths_;  ///< Offsets and lengths.
  std::vector<attachment> draft_attachments_;
  std::size_t draft_attached_bytes_ = 0;
};

}  // namespace troupe::tree
