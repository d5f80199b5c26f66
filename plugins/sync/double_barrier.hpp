/// The znodes of one double barrier, within one transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/room.hpp>

#include "settings.hpp"

namespace synchronization {

/// Members are ephemeral children of `root`, beside `ready`, as in Curator and kazoo. When a
/// generation starts, its members are copied to a private roster. `leave` removes a member's znode
/// together with its roster entry, so an entry without a znode marks a native member that failed.
class double_barrier {
public:
  static constexpr std::string_view ready_name = "ready";
  /// One transaction can start or end a generation of this size.
  static constexpr std::size_t max_members = 2000;

  /// Reads the stored state. Changes nothing.
  double_barrier(sdk::txn& txn, const settings& options, sdk::znode root);

  [[nodiscard]] const sdk::znode& root() const noexcept { return root_; }
  /// The latest generation that has started; zero before the first.
  [[nodiscard]] std::int64_t generation() const noexcept { return generation_; }
  [[nodiscard]] std::uint32_t parties() const noexcept { return parties_; }
  [[nodiscard]] std::size_t member_count();
  /// Whether a member of the latest generation is still present.
  [[nodiscard]] bool is_running();
  /// Whether a native member of the latest generation has gone without leaving.
  [[nodiscard]] bool is_broken();

  /// Refuses the call if the record is corrupt.
  void require_valid() const;

  /// Ends the running generation if all its members have gone.
  void settle();
  /// Starts a generation, because a ZooKeeper client has created `ready` in the transaction `at`.
  /// The znode may be gone again: kazoo deletes it as soon as its first member leaves.
  void follow_ready(troupe::zxid at);

  /// Returns whether the member belongs to the running generation. Otherwise the call waits.
  bool enter(std::string_view member, std::uint32_t parties);
  /// Returns whether the generation is broken, once it has ended. Until then the call waits.
  std::optional<bool> leave(std::string_view member, std::int64_t generation);
  void withdraw(std::string_view member);
  void erase();
  /// Removes the private znodes if a client has deleted the public one. After a broken generation
  /// they stay for `keep_broken`, so that its members still learn the outcome.
  void erase_if_orphaned(troupe::milliseconds keep_broken);
  /// Measures an empty barrier that `enter` has created, unless a ZooKeeper client has passed it.
  [[nodiscard]] std::optional<troupe::reclaimable> measure_unused();

private:
  [[nodiscard]] sdk::znode own_znode(std::string_view member) const;
  [[nodiscard]] bool is_on_roster(const sdk::znode& member);
  [[nodiscard]] std::optional<sdk::znode> first_native_member();
  [[nodiscard]] bool has_member_older_than(troupe::zxid limit);
  void join(const sdk::znode& member, std::uint32_t parties);
  void start_generation();
  void mark_broken();
  void save();

  sdk::txn& txn_;
  const settings& options_;
  const sdk::znode root_, ready_, record_, roster_;
  bool stored_ = false;   ///< The record exists, because a native member has joined before.
  bool corrupt_ = false;  ///< The record is not valid, and counts as missing.
  std::int64_t generation_ = 0;
  std::uint32_t parties_ = 0;
  bool running_ = false;      ///< The roster may have entries. No native member joins meanwhile.
  std::uint64_t broken_ = 0;  ///< Bit i is set if the generation `generation_ - i` is broken.
};

}  // namespace synchronization
