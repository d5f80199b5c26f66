/// Removes the objects that calls have created implicitly (docs/operate/growth.md).
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

/// Tells whether a znode and the list of its children have been unchanged for a period, without
/// storing anything. A stat has no time for the last change of the children, so the clock learns
/// the age of zxids: from its own readings, and from the `mtime` of the znodes that it sees.
/// Use it only inside transactions.
class idle_clock {
public:
  explicit idle_clock(milliseconds period) : period_(period) {}

  /// A suitable pause between two passes over the objects.
  [[nodiscard]] milliseconds pause() const;
  /// Call it at the start of each pass. Returns false if the pass must remove nothing.
  [[nodiscard]] bool begin_pass(txn& in);
  /// True for a missing znode.
  [[nodiscard]] bool is_idle(txn& in, const znode& node);

private:
  const milliseconds period_;
  zxid horizon_;  ///< All transactions before it are older than the period.
  std::deque<std::pair<wall_time, zxid>> readings_;  ///< The next zxid at each recent pass.
};

/// Declares the option `keep_idle`. `object` names what is removed, such as "an empty queue".
[[nodiscard]] option_spec keep_idle_option(const std::string& object, milliseconds by_default);

/// Whether a client has set the znode's ACL, or the ACL differs from the parent's.
[[nodiscard]] bool has_own_acl(txn& in, const znode& node);
/// Whether a quota names the znode or a path below it.
[[nodiscard]] bool has_own_quota(txn& in, const znode& node);

/// Repeatedly runs `expire` for each persistent child of the mount, or of `parent`, that has been
/// idle for `period` and has no ACL or quota of its own. `expire` removes the object if it is empty
/// and implicit, and must not refuse. A period of zero turns this off.
void expire_idle_objects(recipe& owner, milliseconds period,
                         std::function<void(txn&, const znode& object, idle_clock&)> expire,
                         std::function<znode(txn&)> parent = {});

/// Whether a missing object may have expired. A call should then treat it as empty, and succeed.
/// After thousands of expiries in a mount, this is true of every name.
[[nodiscard]] bool has_expired(txn& in, const znode& object);
/// Call it when a client deletes the object. Returns what `has_expired` was.
bool forget_expired(txn& in, const znode& object);
/// For objects that the recipe has removed outside `expire_idle_objects`.
void record_expired(txn& in, const std::vector<znode>& objects);

}  // namespace troupe::sdk
