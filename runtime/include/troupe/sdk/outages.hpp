/// The times in which clients could not renew their leases (docs/extend/handlers.md#leases).
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include <troupe/base/time.hpp>

namespace troupe::sdk {

class leader_context;
class recipe_actor;

/// The outages of one recipe, as of one moment. The default has none.
struct outages {
  /// A shorter stall is no pause. So much of each pause also counts as service, so that leases
  /// still end on a server that stalls all the time.
  static constexpr milliseconds min_pause{500};

  /// The server's process, its disk or the recipe's thread has stalled.
  struct pause {
    milliseconds ended_ago, length;
  };

  /// The time since the term began, or since the leader last lacked its quorum or disk space.
  std::optional<milliseconds> restarted_ago = {};
  std::vector<pause> pauses = {};  ///< Those after that restart, oldest first.

  /// Returns the time that outages add to a due lease, which was renewed `age` ago. A restart and
  /// the first pause begin the lease again, and later pauses do not count towards it. A lease
  /// ignores pauses of less than an eighth of its `length`.
  /// @param used the part of `length` that was over `age` ago, if an outage had extended the lease.
  [[nodiscard]] milliseconds extension(milliseconds length, milliseconds age,
                                       milliseconds used = {}) const;
};

/// Returns the outages up to now, including one that still lasts. Any thread may call it.
using outage_reader = std::function<outages()>;

/// Returns the reader for the present term as leader. The first call in a term counts as its start.
[[nodiscard]] outage_reader watch_outages(recipe_actor& actor);
[[nodiscard]] outage_reader watch_outages(leader_context& context);

}  // namespace troupe::sdk
