/// Data that stays while there is room, and goes when a limit fills up (docs/operate/growth.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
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

/// How long an empty object has been unused.
enum class idle_age : std::uint8_t {
  young,   ///< It stays.
  recent,  ///< For `idle_policy::short_period`. It goes at a full limit, unless it is watched.
  old,     ///< For `idle_policy::period`. It goes at nine tenths; if it is watched, last of all.
};

/// An empty object, or the consumed messages of a topic.
struct reclaimable {
  room_size size = {};
  zxid last_used = {};
  bool is_foreign = false;   ///< A ZooKeeper client may have created it, so it goes later.
  std::string counted = {};  ///< The path of its `shared_limit::counted`, if it has such a limit.
  std::string top = {};      ///< The highest ancestor that goes with the object, if there is one.
  idle_age age = idle_age::old;
  /// Set only for messages, which no client can watch: the part that goes only at a full limit.
  std::optional<room_size> recent_messages = {};
};

/// The leader's list of reclaimable data, by the path of the object. No limit refuses a write
/// because of data that may go, so its recipe must remove it soon after it is `due`. The list is in
/// memory and is not rolled back with a decision, so only the tree tells whether an object may go.
class room_access {
public:
  enum class fill : std::uint8_t {
    nine_tenths,
    full,
    still_full,  ///< Full even without the data that goes at nine tenths.
  };
  /// A mount's own limit on the number of its objects.
  struct object_count {
    std::uint64_t count = 0;
    std::uint64_t max = 0;
  };
  struct due_object {
    std::string path;
    std::string limit;                 ///< Such as "the quota of billing".
    idle_age min_age = idle_age::old;  ///< The object stays if it has been used since.
    std::string top = {};              ///< No higher ancestor was checked for watches.
  };
  struct due_objects {
    std::vector<due_object> objects = {};
    bool awaits_members = false;  ///< More are due once the members have reported their watches.
  };
  /// What is known about the objects of one `shared_limit`.
  struct counted_objects {
    std::uint64_t reclaimable = 0;
    milliseconds min_idle{0};  ///< Zero if its objects are never removed to make room.
  };

  /// Adds the object, or renews its entry.
  virtual void offer(const std::string& path, reclaimable data) = 0;
  virtual void withdraw(const std::string& path) = 0;
  /// Withdraws the mount's objects that were not offered since the previous call.
  virtual void end_pass(const std::string& mount) = 0;
  virtual void set_min_idle(const std::string& counted, milliseconds min_idle) = 0;

  /// Without the young objects.
  [[nodiscard]] virtual std::uint64_t offers_in(const std::string& mount) const = 0;
  [[nodiscard]] virtual counted_objects counted_at(const std::string& counted) const = 0;
  /// False if the object is not offered, or if the members have not been asked yet.
  [[nodiscard]] virtual bool is_watched(const std::string& path) const = 0;
  /// Names a limit of `path` that is fuller than `level`. Empty if there is none. If `path` is
  /// offered, only the limits count that its removal would lower.
  [[nodiscard]] virtual std::string limit_above(const std::string& path, fill level) = 0;
  /// Returns up to `max` objects of the mount that have to go, in the order of their removal.
  [[nodiscard]] virtual due_objects due(const std::string& mount, object_count own,
                                        wall_time elapsed, std::size_t max) = 0;
  /// Feeds the log and the findings. Call it before `withdraw`.
  virtual void note_removal(const std::string& path, const std::string& limit,
                            wall_time elapsed) = 0;

protected:
  ~room_access() = default;
};

}  // namespace troupe
