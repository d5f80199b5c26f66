/// The states of one group's entities, and the index of their alarms (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/group.capnp.h"

namespace groups {

namespace sdk = troupe::sdk;
namespace api = troupe::api::groups;

/// What is stored for one key. The views point into `record`, or into the call's parameters.
struct key_state {
  std::string name;  ///< Of the key's znode.
  std::string_view key = {}, state = {};
  std::uint64_t version = 0;  ///< The zxid of the last save. Zero if nothing is stored.
  std::uint64_t alarm = 0;    ///< The zxid of the save that has set the alarm. Zero without one.
  std::int64_t due_ms = 0;    ///< In elapsed time.
  std::uint32_t firings = 0;
  troupe::blob record = {};  ///< The znode's data.
};

/// An omitted field stays unchanged.
struct state_change {
  std::optional<std::string_view> state;
  std::optional<std::int64_t> wake_after_ms;  ///< Wins over `ends_alarm`.
  bool ends_alarm = false;
  bool needs_room = true;  ///< If false, the key may grow at a full quota.
};

struct fired_alarms {
  std::vector<key_state> alarms;
  std::int64_t next_ms = -1;  ///< Until the earliest remaining alarm is due; -1 without one.
};

/// The names of the znodes that hold one kind of records, and the index of their alarms.
struct record_kind {
  std::string_view records, index;
};
inline constexpr record_kind entity_states{"states", "alarms"};
/// A mailbox is a record without a state, whose alarm delivers its first message.
inline constexpr record_kind entity_mailboxes{"mailboxes", "deliveries"};

/// Has a child for each group that has stored a state.
[[nodiscard]] sdk::znode all_states(sdk::txn& txn);
/// Returns the number of keys that have a state or an alarm.
[[nodiscard]] std::size_t count_states(sdk::txn& txn, std::string_view group);
/// Returns the number of keys for which messages wait.
[[nodiscard]] std::size_t count_mailboxes(sdk::txn& txn, std::string_view group);
/// Whether the group stores a state, an alarm or a message.
[[nodiscard]] bool has_entity_data(sdk::txn& txn, std::string_view group);

/// Valid for one transaction. A state's place depends only on its key. Each alarm also has an entry
/// in the index of its partition, so that a handover reads no state.
class state_store {
public:
  state_store(sdk::txn& txn, std::string_view group, std::size_t partitions,
              const record_kind& kind = entity_states);

  [[nodiscard]] std::uint32_t partition_of(std::string_view key) const;
  /// Refuses the call if the key's record is corrupt.
  [[nodiscard]] key_state load(std::string_view key) const;
  /// Returns nothing if the record is missing or corrupt.
  [[nodiscard]] std::optional<key_state> find(std::string_view name) const;
  [[nodiscard]] sdk::znode znode_of(std::string_view name) const;
  /// Lists the keys in the order of their znodes, skips corrupt ones, and returns the next `after`.
  [[nodiscard]] std::string list(std::string_view after, std::vector<key_state>& page) const;
  /// Reads one entry of each partition's index.
  [[nodiscard]] bool has_alarm_before(std::int64_t time_ms) const;
  /// Returns one alarm that keeps repeating. Once that has ended, the next one shows when it fires.
  [[nodiscard]] std::optional<key_state> failing_alarm() const;

  // These four need a complete `reindex_some` since the last change of the partitions.

  /// Applies `change` to the result of `load`. Only a save that grows needs room.
  [[nodiscard]] key_state save(const key_state& stored, const state_change& change);
  /// Also deletes a corrupt record. Returns false if nothing is stored.
  [[nodiscard]] bool erase(std::string_view key);
  /// Returns the due alarms of distinct partitions, the earliest first, and defers each of them.
  /// `on_fired` sees each of them, and returns the bytes that it adds to the call's results.
  [[nodiscard]] fired_alarms
  fire(const std::vector<std::uint32_t>& partitions, std::size_t limit,
       const std::function<std::size_t(const key_state&)>& on_fired = {});
  /// Stores the record of `next`, or deletes it at the version zero, and updates the index.
  void replace(const key_state& previous, const key_state& next);
  /// Counts a firing of the alarm, and moves its due time by the backoff. Stores nothing.
  void defer(key_state& fired) const;

  /// Moves some alarms from the indexes of earlier numbers of partitions. True when none is left.
  [[nodiscard]] bool reindex_some();
  /// Deletes some alarms and states. Returns true when all are gone.
  [[nodiscard]] bool purge_some();

private:
  [[nodiscard]] sdk::znode alarm_indexes() const;
  [[nodiscard]] std::optional<key_state> find_by_entry(std::string_view entry) const;
  [[nodiscard]] sdk::znode index_of(std::uint32_t partition) const;
  [[nodiscard]] sdk::znode entry_of(const key_state& stored) const;

  sdk::txn& txn_;
  const std::string_view group_, index_name_;
  const std::size_t partitions_;
  const sdk::znode states_;
};

}  // namespace groups
