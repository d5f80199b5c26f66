/// Data that stays while there is room, and goes once a limit is half full
/// (docs/operate/growth.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

/// What some znodes count against the limits.
struct room_size {
  /// What a znode counts besides its path and its data.
  static constexpr std::int64_t znode_overhead = 160;

  std::int64_t znodes = 0;
  std::int64_t data_bytes = 0;
  std::int64_t stored_bytes = 0;  ///< The data, the paths and the overhead.

  /// Adds `count` znodes with paths of the same length, and `bytes` of data in all.
  void add(std::string_view path, std::int64_t bytes, std::int64_t count = 1) noexcept {
    znodes += count;
    data_bytes += bytes;
    stored_bytes += bytes + count * (znode_overhead + static_cast<std::int64_t>(path.size()));
  }
};

/// An idle object, or the consumed messages of a topic.
struct reclaimable {
  room_size size = {};
  zxid last_used = {};
  bool is_foreign = false;   ///< A ZooKeeper client may have created it, so it goes last.
  std::string counted = {};  ///< The path of its `shared_limit::counted`, if it has such a limit.
};

/// The leader's list of reclaimable data, by the path of the object. No limit refuses a write
/// because of listed data, so its recipe must remove it soon after it is `due`. The list is in
/// memory and is not rolled back with a decision, so only the tree tells whether an object may go.
class room_access {
public:
  enum class fill : std::uint8_t { half, three_quarters };
  struct due_object {
    std::string path;
    std::string limit;  ///< Such as "the quota of billing".
  };

  /// Adds the object, or renews its entry.
  virtual void offer(const std::string& path, reclaimable data) = 0;
  virtual void withdraw(const std::string& path) = 0;
  /// Withdraws the mount's objects that were not offered since the previous call.
  virtual void end_pass(const std::string& mount) = 0;
  /// States the size of the object's history, which its recipe evicts when a limit is nearly full.
  virtual void set_history(const std::string& path, room_size size) = 0;

  [[nodiscard]] virtual std::uint64_t offers_in(const std::string& mount) const = 0;
  [[nodiscard]] virtual std::uint64_t offers_counted_at(const std::string& counted) const = 0;
  /// Names a limit of the offered object that is fuller than `level`. Empty if there is none.
  [[nodiscard]] virtual std::string limit_above(const std::string& path, fill level) const = 0;
  /// Returns up to `max` objects of the mount that have to go, oldest first. The mount has
  /// `surplus` objects more than half of its own limit on their number.
  [[nodiscard]] virtual std::vector<due_object> due(const std::string& mount, std::uint64_t surplus,
                                                    std::size_t max) = 0;
  /// Feeds the finding `quota_idle_data_removed`.
  virtual void note_removal(const std::string& limit, wall_time elapsed) = 0;

protected:
  ~room_access() = default;
};

}  // namespace troupe
