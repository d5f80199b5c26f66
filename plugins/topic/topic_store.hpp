/// The znodes of one topic: its messages, its retention, and its groups.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/room.hpp>
#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/txn.hpp>

namespace topics {

namespace sdk = troupe::sdk;

/// The largest message, and the data that one call returns. A znode holds a little more.
inline constexpr std::size_t max_data_bytes = std::size_t{1000} << 10U;
/// Its key is the topic's name.
inline constexpr const char* trim_timer = "trim";
/// Its key is the generation of a deleted topic.
inline constexpr const char* erase_batch = "erase";

struct retention {
  std::int64_t max_messages = 0, max_bytes = 0, max_age_ms = 0;
  bool operator==(const retention&) const = default;
};

/// The options and counters of one mount, which all its handlers share.
struct settings {
  std::uint64_t max_topics = 0, max_groups = 0, max_message_bytes = 0;
  retention limits;
  troupe::milliseconds dedup_window{};
  sdk::counter published, duplicate, trimmed, takeovers;
};
using shared_settings = std::shared_ptr<const settings>;

/// Valid for one transaction. The messages have the offsets from `first()` up to `next()`, without
/// holes. Only the topic's own znode is public; it carries the ACL.
class topic_store {
public:
  /// Refuses the call if the name is invalid.
  topic_store(sdk::txn& txn, const settings& options, std::string_view name);

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] const sdk::znode& root() const noexcept { return root_; }
  /// Changes whenever messages are added.
  [[nodiscard]] const sdk::znode& header() const noexcept { return header_; }
  [[nodiscard]] bool exists() const noexcept { return generation_ != 0; }
  /// The header holds no valid record. The topic then looks missing, and must not be saved.
  [[nodiscard]] bool is_corrupt() const noexcept { return corrupt_; }
  /// Tells this topic from an earlier one with the same name.
  [[nodiscard]] std::string generation() const { return std::to_string(generation_); }
  /// The generation that readers get, which each restore changes. Zero if the topic is missing.
  [[nodiscard]] std::uint64_t reported_generation() const;
  [[nodiscard]] std::int64_t first() const noexcept { return first_; }
  [[nodiscard]] std::int64_t next() const noexcept { return next_; }
  [[nodiscard]] std::int64_t bytes() const noexcept { return bytes_; }
  /// The limits that `configure` has set. Zero stands for the default.
  [[nodiscard]] const retention& own_limits() const noexcept { return own_; }
  /// The topic's own limits, but at most the mount's.
  [[nodiscard]] retention limits() const noexcept { return limits_with({}); }
  /// Beyond these, the messages that all groups have committed go when room is short.
  [[nodiscard]] retention consumed_limits() const noexcept { return limits_with(defaults_); }

  [[nodiscard]] bool is_restored() const noexcept { return !restores_.empty(); }
  /// Returns the offset up to which an earlier reported generation had the same messages. Returns
  /// nothing for that of another topic, or of a lost restore from another source.
  [[nodiscard]] std::optional<std::int64_t> shared_with(std::uint64_t earlier) const;
  /// Returns how many of the offsets below `offset` were assigned after a restore.
  [[nodiscard]] std::int64_t reused_before(std::int64_t offset) const;
  /// Notes the first offset that a restore reuses, and fences the consumers, because their next
  /// commit could skip new messages.
  void note_restore(std::uint32_t new_epoch);

  /// Refuses the call if the header is corrupt.
  void require_valid() const;
  /// Refuses the call with `no_node` if the topic is missing.
  void require_exists() const;
  /// If the topic is missing, the handler must have required the permission CREATE.
  void ensure_exists();
  /// Stores the topic's name in the znode of its contents, so that the topic's quotas count them.
  void name_contents();
  /// Returns false if stray znodes have filled the transaction; call it again in the next one.
  [[nodiscard]] bool erase();

  /// Refuses the call if the data is too large for a message.
  void check_size(std::string_view data) const;
  /// These two take effect with `save`.
  void set_retention(const retention& own) { own_ = own; }
  std::int64_t append(std::string_view data);
  /// Applies the retention, and stores the header.
  void save();
  /// Describes the consumed messages that may go, if there are any. Their size is an estimate.
  [[nodiscard]] std::optional<troupe::reclaimable> consumed() {
    return consumed_below(disposable_end());
  }
  /// Call it after a cursor has moved or gone. Once a limit is fuller than `level`, consumed
  /// messages go. By default that is later than in the SDK's sweep, so that older data of other
  /// objects can go first.
  void trim_consumed(troupe::room_access::fill level = troupe::room_access::fill::full);

  /// `offset` must be that of a message.
  [[nodiscard]] troupe::tree_view::node_facts message(std::int64_t offset);
  /// Returns the first message at or after the time, or `next()`.
  [[nodiscard]] std::int64_t offset_at(std::int64_t time_ms);

  /// Has a child for each group, whose data is the cursor.
  [[nodiscard]] sdk::znode groups() const { return contents() / "groups"; }
  /// An ephemeral znode while the group has an active consumer. Its czxid is the token.
  [[nodiscard]] sdk::znode consumer(std::string_view group) const {
    return contents() / "consumers" / group;
  }
  /// Returns the cursors by group, without stray and corrupt znodes.
  [[nodiscard]] std::map<std::string, std::int64_t> cursors();
  /// Refuses the call if the cursor is corrupt.
  [[nodiscard]] std::optional<std::int64_t> cursor(std::string_view group);
  /// Creates a missing group.
  void set_cursor(std::string_view group, std::int64_t offset);

private:
  struct restore_point {
    std::uint32_t epoch = 0;
    std::int64_t next = 0;
  };

  [[nodiscard]] troupe::zxid generation_after(std::size_t restore) const;
  void store_header();
  /// Returns false, and changes nothing, if the record is not valid.
  [[nodiscard]] bool load(const troupe::blob& record);
  /// For a corrupt header. Returns zero unless the generation is certain.
  [[nodiscard]] std::uint64_t recover_generation();
  [[nodiscard]] retention limits_with(const retention& defaults) const noexcept;
  [[nodiscard]] sdk::znode contents() const;
  [[nodiscard]] sdk::znode message_node(std::int64_t offset) const;
  [[nodiscard]] bool exceeds(const retention& allowed) const noexcept;
  /// Returns the offset below which the defaults may delete messages. Readers without a group leave
  /// no trace, so nothing counts as consumed in a topic without groups.
  [[nodiscard]] std::int64_t disposable_end();
  /// Returns the size of the messages below `end`. It is exact near both ends of the topic.
  [[nodiscard]] troupe::room_size size_below(std::int64_t end);
  /// The number of messages that must go for the topic to fit its quarter of the quota.
  [[nodiscard]] std::int64_t count_beyond_quarter() const noexcept;
  /// Limits of the topic's own keep the messages within its quarter.
  [[nodiscard]] bool keeps_quarter() const noexcept {
    return own_.max_messages != 0 || own_.max_bytes != 0;
  }
  [[nodiscard]] std::optional<troupe::reclaimable> consumed_below(std::int64_t end);
  /// Does the work of `trim_consumed`, but leaves the header. Returns whether a message has gone.
  bool make_room(troupe::room_access::fill level, bool may_be_refused);
  void remove_oldest(const troupe::stat& oldest);
  /// Returns when the next message must be deleted, if there is one.
  std::optional<troupe::wall_time> trim();

  sdk::txn& txn_;
  const settings& options_;
  const std::string name_;
  const sdk::znode root_, header_;
  bool corrupt_ = false;
  std::uint64_t generation_ = 0;  ///< The zxid of the topic's creation.
  std::int64_t first_ = 0, next_ = 0, bytes_ = 0;
  retention own_;
  retention defaults_;  ///< They fit the quota that the topic had at its creation.
  std::string timer_;
  std::int64_t timer_at_ms_ = 0;
  std::vector<restore_point> restores_;  ///< Oldest first.
};

/// The parent of a topic's messages and groups.
[[nodiscard]] sdk::znode contents_of(sdk::txn& txn, const std::string& generation);

[[nodiscard]] inline sdk::shared_limit topic_limit(const sdk::txn& txn, const settings& options) {
  return {"max_topics", options.max_topics, txn.private_data() / "topics", txn.mount()};
}

}  // namespace topics
