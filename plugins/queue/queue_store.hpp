/// The znodes of one queue, and the moves of a message between its states.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/txn.hpp>

#include "message.hpp"
#include "purge_marks.hpp"
#include "settings.hpp"

namespace queues {

/// The timers' key is the queue's name, a slash and the message's id.
inline constexpr const char* visibility_timer = "visibility";
inline constexpr const char* delay_timer = "delay";
/// A delay timer with this id only wakes a consumer. No delayed message has it.
inline constexpr std::string_view wakeup_id = "wakeup";

/// For names that exist in the tree, where they need not follow the SDK's rules.
[[nodiscard]] sdk::znode existing_child(const sdk::znode& parent, std::string_view name);

/// Valid for one transaction. Of each group, one message is ready, delayed or in flight, as long
/// as the group's marker exists; the later ones are blocked.
class queue_store {
public:
  /// Refuses the call if the name is invalid.
  queue_store(sdk::txn& txn, const settings& options, std::string_view name);

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] const sdk::znode& root() const noexcept { return root_; }
  [[nodiscard]] sdk::znode parent(state of) const;
  /// kazoo's consumers mark the ready messages that they handle with a znode here.
  [[nodiscard]] sdk::znode claims() const { return existing_child(root_, "taken"); }
  [[nodiscard]] const sdk::znode& private_root() const noexcept { return private_; }
  /// Holds what the format of a ready message cannot: its group, TTL and deliveries.
  [[nodiscard]] sdk::znode details() const { return existing_child(private_, "details"); }
  [[nodiscard]] sdk::znode leases() const { return existing_child(private_, "leases"); }
  sdk::znode ensure_leases();
  /// The surplus is the number of messages in all leases, less one for each lease. A take of one
  /// message thus changes no counter. Call this after the leases have changed.
  void add_surplus(std::int64_t change);

  /// Refuses the call unless the caller has the permission at the queue and at its ready messages,
  /// and the queue is not wholly in another format than the mount.
  void require(troupe::permission wanted);
  /// Refuses the call if the queue has any znodes of the other format, which no take delivers.
  void require_one_format();
  /// Refuses the call for a missing queue, so that a mistyped name does not look like an empty one.
  void require_exists();
  /// Returns `max`, or refuses the call if that is no valid size of a batch.
  [[nodiscard]] std::size_t checked_batch(std::uint32_t max) const;
  /// Includes the purged messages that still have a znode, as does `size`.
  [[nodiscard]] std::size_t count(state of);
  /// All messages, including dead letters.
  [[nodiscard]] std::size_t size();
  [[nodiscard]] std::size_t count_unpurged(state of) {
    const auto stored = count(of);
    return stored - std::min(stored, purges().remaining(of));
  }
  [[nodiscard]] purge_marks& purges() {
    return purges_ ? *purges_ : purges_.emplace(txn_, existing_child(private_, "purge"));
  }
  /// `name` is that of a znode that exists.
  [[nodiscard]] bool is_purged(state in, std::string_view name) {
    return purges().cutoff(in) != 0 &&
           purges().covers(in, txn_.find(existing_child(parent(in), name)).value().stat);
  }
  /// Whether the transaction has room for another move.
  [[nodiscard]] bool has_budget() const noexcept;

  /// Returns an id that sorts behind those of all earlier messages with this priority.
  [[nodiscard]] std::string new_id(std::uint16_t priority);
  /// Returns the ids of up to `limit` ready messages, in the order of delivery.
  [[nodiscard]] std::vector<std::string> ready_ids(std::string_view after, std::size_t limit);
  /// If `id` is a message of Curator's delay queue that is not due, returns a position behind all
  /// such messages. Otherwise returns `id`.
  [[nodiscard]] std::string behind_pending_delays(std::string id) const;
  /// Returns nothing if the message does not exist, or is not for the caller: kazoo has claimed it,
  /// its ACL forbids it, Curator has delayed it, or it exceeds the limits. Of several items in a
  /// znode, returns the first. The caller must check `is_purged`.
  [[nodiscard]] std::optional<message> find_ready(const std::string& id);
  /// Whether a ready message has no ACL that could hide it from a reader of the queue.
  [[nodiscard]] bool is_shared(const std::string& id);
  /// Wakes a waiting take when the next message of a Curator delay queue is due.
  void schedule_curator_wakeup();
  /// The time of the put of a ready message that exists.
  [[nodiscard]] std::int64_t put_time(const std::string& id);
  /// Not for ready messages. `name` is the id, except for blocked messages.
  [[nodiscard]] std::optional<message> find(state in, std::string_view name);

  /// A message without a znode becomes ready, delayed or blocked.
  void enqueue(message added);
  /// Removes a message that `find_ready` has just returned. Its id changes if more items remain.
  void remove_ready(message& found);
  void remove(state from, const message& found);
  /// A message without a znode gets a record that is delayed or in flight until `due`.
  void store_with_timer(state in, message& stored, troupe::wall_time due);
  /// A message without a znode becomes ready, or delayed until it is due.
  void schedule(message due);
  /// For a message whose delivery has failed. Returns true if it has become a dead letter.
  bool give_back(message held, std::string_view reason, std::int64_t delay_ms = 0,
                 bool is_permanent = false);
  /// For a message whose delivery does not count.
  void release(message held);
  void bury(message failed);
  /// A message without a znode is gone for good. Unblocks the next one of its group, or leaves
  /// that to a review if the transaction has no budget left.
  void finish(const message& gone);

  /// Cleans up after a ready message that a ZooKeeper client has deleted, or that has expired.
  /// Returns the time of an expiry that is still to come.
  std::optional<std::int64_t> review(const std::string& id);
  /// Deletes one message without a delivery. `name` is that of its znode.
  void discard(state from, const std::string& name);
  /// Whether a message or dead letter exists. Stray znodes that no purge deletes do not count.
  [[nodiscard]] bool has_messages();
  /// Whether deleting this znode below the root could be a step of a recursive deletion that would
  /// leave private messages behind.
  [[nodiscard]] bool must_keep(const sdk::znode& node);
  /// Deletes some znodes of a queue without messages. Returns true when all are gone.
  [[nodiscard]] bool erase();

  /// Adds to the queue's activity once the transaction has committed.
  void note(const traffic_counts& counts, consumer_id consumer = {});
  [[nodiscard]] activity_log::report activity() const;

  /// Set by `find_ready` as the reason of a message that is no frame of Curator.
  static constexpr std::string_view malformed = "the znode is not in Curator's format";
  /// Begins the id of details that stand for a finished message, until its group is unblocked.
  static constexpr std::string_view finished_prefix = "done";

private:
  [[nodiscard]] const sdk::znode& ready_parent() const noexcept {
    return options_.curator ? root_ : entries_;
  }
  [[nodiscard]] bool has_child_with_prefix(std::string_view prefix);
  [[nodiscard]] bool has_curator_messages();
  void finish_later(const std::string& group);
  [[nodiscard]] sdk::znode marker_of(const std::string& group) const;
  [[nodiscard]] std::optional<message> read(const sdk::znode& node, bool named_by_id = true);
  /// Returns nothing if the details are missing or corrupt.
  [[nodiscard]] std::optional<message> read_details(const std::string& id);
  void write(const sdk::znode& node, const message& stored);
  /// Changes the id if it is taken: ZooKeeper clients reuse names when they create a queue again.
  /// Returns the znode for the message.
  [[nodiscard]] sdk::znode make_id_unique(const sdk::znode& below, message& stored);
  void append_unique_suffix(std::string& name);
  /// The number that the next sequential child of the ready messages' parent would get. Creates
  /// that parent if it is missing.
  [[nodiscard]] std::uint32_t& next_sequence();
  [[nodiscard]] bool is_claimed(const std::string& id);
  [[nodiscard]] bool may_have_details();
  void write_details(const message& stored);

  sdk::txn& txn_;
  const settings& options_;
  const std::string name_;
  const sdk::znode root_, entries_, private_;
  std::size_t bytes_written_ = 0;
  std::uint32_t suffixes_ = 0;
  /// These four are read at their first use, so that a batch looks them up once.
  std::optional<std::uint32_t> next_sequence_;
  std::optional<bool> has_claims_, has_details_;
  std::optional<purge_marks> purges_;
};

/// The private parent of all queues' private znodes.
[[nodiscard]] sdk::znode private_queues(sdk::txn& txn);
/// Returns the duration, or refuses the call if it is negative or absurd.
[[nodiscard]] std::int64_t checked_ms(const char* field, std::int64_t value);
/// False for the name of a stray znode that `queue_store` would refuse.
[[nodiscard]] bool is_queue_name(std::string_view name);

}  // namespace queues
