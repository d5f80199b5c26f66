/// Removes the objects that calls have created implicitly (docs/operate/growth.md).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/room.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

/// Tells whether a znode and the list of its children have been unchanged for a period, without
/// storing anything. A stat has no time for the last change of the children, so the clock learns
/// the age of zxids: from its own readings, and from the `mtime` of the znodes that it sees.
/// Use it only inside transactions.
class idle_clock {
public:
  explicit idle_clock(milliseconds period) : period_(period) {}

  /// Zero for a clock that takes every znode for idle.
  [[nodiscard]] milliseconds period() const noexcept { return period_; }
  /// A suitable pause between two passes over the objects.
  [[nodiscard]] milliseconds pause() const;
  /// Call it at the start of each pass. Returns false if the pass must remove nothing.
  [[nodiscard]] bool begin_pass(txn& in);
  /// True for a missing znode.
  [[nodiscard]] bool is_idle(txn& in, const znode& node);
  /// Whether the transaction is known to be older than the period.
  [[nodiscard]] bool is_old(zxid transaction) const noexcept {
    if (period_.count() == 0 || transaction < horizon_) return true;
    has_refused_ = true;
    return false;
  }

private:
  friend class idle_sweeper;

  const milliseconds period_;
  zxid horizon_;                      ///< All transactions before it are older than the period.
  mutable bool has_refused_ = false;  ///< `is_old` has been false. The sweeper resets it.
  std::deque<std::pair<wall_time, zxid>> readings_;  ///< The next zxid at each recent pass.
};

/// When the idle objects of a mount go.
struct idle_policy {
  milliseconds period{0};  ///< An object is idle so long after its last use. Zero: all stay.
  bool is_timed = false;   ///< It goes then, and not only once a limit is nine tenths full.
  /// At a full limit, an object without watches goes after this time already. Zero: after `period`.
  /// If it is set, `idle_kind::inspect` also gets clocks with this period and with none.
  milliseconds short_period{0};

  /// Returns the policy with a `short_period`, which a timed policy ignores.
  [[nodiscard]] idle_policy when_full_after(milliseconds time = std::chrono::minutes{10}) const {
    return {period, is_timed, std::min(period, time)};
  }
};

/// Declares the option `keep_idle` without a default. `object` names what is removed, such as "an
/// empty queue". Without the option, it may go after `min_idle`, when room is short.
[[nodiscard]] option_spec idle_policy_option(const std::string& object, milliseconds min_idle);
[[nodiscard]] idle_policy idle_policy_of(const option_values& options, milliseconds min_idle);

/// Whether a client has set the znode's ACL, or the ACL differs from the parent's.
[[nodiscard]] bool has_own_acl(txn& in, const znode& node);
/// Whether a quota names the znode or a path below it.
[[nodiscard]] bool has_own_quota(txn& in, const znode& node);

/// Whether the znode exists, is persistent and idle, and has no ACL or quota of its own.
[[nodiscard]] bool may_expire(txn& in, const znode& object, idle_clock& idle);
/// Returns the size and the last use of an object that consists of these subtrees. The first one is
/// the one that clients can watch.
[[nodiscard]] reclaimable measure_object(txn& in, std::vector<znode> subtrees);

/// Returns the next objects, and advances the position. That is empty before and after a pass.
using object_lister = std::function<std::vector<znode>(txn&, std::string& position)>;
/// Lists the children of the mount, or of `parent`.
[[nodiscard]] object_lister list_children(std::function<znode(txn&)> parent = {},
                                          std::size_t page = 32);

/// Describes the objects that a recipe may remove. None of the functions may refuse.
struct idle_kind {
  /// Returns nothing if the object has to stay, or is missing.
  std::function<std::optional<reclaimable>(txn&, const znode& object, idle_clock&)> inspect;
  /// Removes an object that `inspect` has just accepted. Returns the positive number to remember
  /// for `next_number`, or zero to leave no record of the object.
  std::function<std::int64_t(txn&, const znode& object, idle_clock&)> remove;
  /// The limit on the number of objects. The default is 10,000 idle ones.
  std::function<shared_limit(txn&)> limit = {};
  object_lister list = list_children();
  /// The znode below the mount that remembers the removed objects. Empty: none.
  std::string record = private_znodes::relative(private_znodes::expired);
};

/// Removes the mount's idle objects when room is short (docs/operate/growth.md), or at once with a
/// timed policy. No limit refuses a call because of objects that may go. Call it once.
void remove_idle_objects(recipe& owner, idle_policy policy, idle_kind kind);

/// Repeatedly runs `expire` for each child of the mount, or of `parent`, that `may_expire` after
/// `period`. `expire` removes the object if it is empty and implicit, and must not refuse. A period
/// of zero turns this off. The object goes even if there is room, which ends the watches of
/// ZooKeeper clients on it, so prefer `remove_idle_objects`.
void expire_idle_objects(recipe& owner, milliseconds period,
                         std::function<void(txn&, const znode& object, idle_clock&)> expire,
                         std::function<znode(txn&)> parent = {});

/// Whether a missing object may have expired. A call should then treat it as empty, and succeed.
/// After thousands of expiries in a mount, this is true of every name.
[[nodiscard]] bool has_expired(txn& in, const znode& object);
/// Returns the number with which a missing object continues: at least that of `idle_kind::remove`,
/// or 1 unless `has_expired`.
[[nodiscard]] std::int64_t next_number(txn& in, const znode& object);
/// Call it when a client deletes the object. Returns what `has_expired` was.
bool forget_expired(txn& in, const znode& object);
/// For objects that the recipe has removed in a handler of its own.
void record_expired(txn& in, const std::vector<znode>& objects);

}  // namespace troupe::sdk
