/// The history that a member learns from its storage and its tree before ZAB starts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/broadcast/core/zab/effects.hpp"
#include "actors/broadcast/core/zab/history.hpp"
#include "actors/broadcast/core/zab/roster.hpp"

namespace troupe::broadcast {

/// Builds the core's history from the parts that storage recovers.
class history_recovery {
public:
  explicit history_recovery(std::size_t keep_bytes)
      : keep_bytes_(keep_bytes), history_(std::in_place, zxid{}, keep_bytes) {}

  /// Takes the next part. Returns what the tree must load before storage is asked for another.
  [[nodiscard]] std::optional<role::tree::load> add(role::storage::recovered& part);
  /// Takes the tree's answer to any `load`, also after the recovery.
  void tree_loaded(const role::tree::loaded& answer);
  /// Returns the complete history. Call it once.
  [[nodiscard]] zab::history take_history();
  /// Returns why the history must not start with these members, if so. Records the deployment
  /// file's voters on `disk` while they are in force.
  [[nodiscard]] std::optional<std::string> check_members(const zab::roster& members,
                                                         const quorum_system& file_voters,
                                                         sdk::disk& disk) const;

  [[nodiscard]] bool complete() const noexcept { return complete_; }
  /// The last part. All its fields have their defaults until the recovery is complete.
  [[nodiscard]] const role::storage::recovery::end& end() const noexcept { return end_; }
  /// The lineage and the members of the state that the tree has loaded last.
  [[nodiscard]] std::uint64_t lineage() const noexcept { return lineage_; }
  [[nodiscard]] const membership_record& members() const noexcept { return members_; }
  [[nodiscard]] feature_level required_level() const noexcept { return required_level_; }

private:
  void finish(role::storage::recovery::end end);

  const std::size_t keep_bytes_;
  std::optional<zab::history> history_;  ///< Empty once the core has taken it.
  role::storage::recovery::end end_;
  bool complete_ = false;
  std::uint64_t lineage_ = 0;
  membership_record members_;
  feature_level required_level_ = feature_level::none;
};

[[nodiscard]] constexpr zab::epochs to_core(const role::storage::epochs& stored) noexcept {
  return {stored.accepted, stored.current, stored.member, stored.shared, stored.offered};
}
[[nodiscard]] constexpr role::storage::epochs to_storage(const zab::epochs& epochs) noexcept {
  return {epochs.accepted, epochs.current, epochs.member, epochs.shared, epochs.offered};
}

}  // namespace troupe::broadcast
