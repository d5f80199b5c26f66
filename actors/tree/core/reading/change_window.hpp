/// The newest changes, for those who follow the tree and were away for a moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/stat.hpp>
#include <troupe/base/time.hpp>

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
/// halves the throughput of pipelined writes.
class change_window {
public:
  /// Takes at most so much memory, and keeps access control lists of as much again alive; zero
  /// keeps nothing.
  explicit change_window(std::size_t most_bytes);

  /// What comes next follows `at`: the history before is not kept.
  void begin_after(zxid at);

  /// The next transaction: its beginning, its changes, its end. One that is larger than the whole
  /// window is not kept, nor what was before.
  void begin_txn(zxid at, wall_time time);
  void add(const kept_change& one);
  void end_txn();

  /// Everything after this is here.
  [[nodiscard]] zxid floor() const noexcept { return floor_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  /// Goes through the transactions, oldest first, until another one is added.
  class walk {
  public:
    /// @param after not before the floor.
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
  struct block {
    zxid after;                   ///< what comes directly before its first transaction
    std::uint64_t lists_end = 0;  ///< lists with smaller numbers are used here, or in older ones
    std::size_t size = 0, used = 0;
    std::unique_ptr<char[]> bytes;
  };

  [[nodiscard]] block& block_for(std::size_t size);
  void drop_oldest();
  void keep(const acl_pointer& list);
  void drop_oldest_list();

  const std::size_t most_bytes_, block_bytes_;
  std::deque<block> blocks_;
  std::size_t bytes_ = 0;  ///< of all blocks
  zxid floor_, last_;
  std::deque<acl_pointer> lists_;  ///< they cannot lie in blocks, because they are counted
  std::uint64_t first_list_ = 0;   ///< the number of the oldest
  absl::flat_hash_map<const acl*, std::size_t> uses_;  ///< how often each is among them
  std::size_t list_bytes_ = 0;                         ///< of the different ones

  // The transaction that is being added.
  zxid at_;
  wall_time time_;
  std::string draft_;
};

}  // namespace troupe::tree
