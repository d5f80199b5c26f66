/// What every part of ZAB's core shares.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/quorum.hpp>
#include <troupe/base/time.hpp>

#include "actors/broadcast/core/zab/effects.hpp"
#include "actors/broadcast/core/zab/history.hpp"
#include "actors/broadcast/core/zab/lease.hpp"
#include "actors/broadcast/core/zab/roster.hpp"

namespace troupe::broadcast::zab {

struct settings {
  server_id self;
  quorum_system voters;  ///< Of the deployment file. The `roster` knows who votes now.
  member_list members;   ///< Of the deployment file; may be empty.
  /// Returns the text that a transaction stores in `/zookeeper/config`, if any. May be null.
  std::optional<std::string> (*members_in)(const blob& body) = nullptr;
  /// A leader without a quorum steps down when no voter has made progress for so long. A learner
  /// leaves a leader that says nothing for so long before it serves.
  nanoseconds init_limit = std::chrono::seconds{10};
  /// Silence after which a leader or learner is given up. In discovery also how long a leader waits
  /// for a quorum to join.
  nanoseconds sync_limit = std::chrono::seconds{4};
  nanoseconds ping_interval = std::chrono::milliseconds{500};
  /// For so long a learner that answered a ping helps no other leader, and less long a leader that
  /// a quorum has answered knows that there is no other. Zero: it asks each time. The same on all
  /// members, and shorter than the other limits.
  nanoseconds lease{0};
  /// A leader whose transactions have reached this counter gives up, so that a new epoch begins
  /// long before the counter would run over into it (ZOOKEEPER-1277).
  std::uint32_t last_counter = 0xfff00000;
  /// Transactions that a leader keeps at most until its disk, or a quorum, has those before them.
  /// Zero: each leaves at once.
  std::size_t most_gathered = 0;
  /// So long such a leader waits at most, when its disk has nothing to do, for those whom it has
  /// just answered. Zero: not at all.
  nanoseconds commit_delay{0};
  /// Of the newest transactions, for learners that come back.
  std::size_t keep_bytes = 256 * 1024;
  /// Of older ones that are read from the log for one learner at a time, if it is not far away.
  std::size_t range_bytes = 256 * 1024;
  /// Of a message with several transactions or writes; what is longer by itself goes alone. Far
  /// below what links carry: a longer message cuts one, and would cut it again when it is sent to
  /// whoever comes back.
  std::size_t message_bytes = 4 * 1024 * 1024;
  level_offer offer = {};

  /// A proof of a quorum needs at least four pings in each `sync_limit`.
  [[nodiscard]] nanoseconds ping_period() const noexcept {
    return std::min(ping_interval, sync_limit / 4);
  }
  [[nodiscard]] nanoseconds tick_interval() const noexcept { return ping_period() / 4; }
  /// The sessions' extra time: how long a member may answer clients after the others have lost it.
  [[nodiscard]] nanoseconds max_unnoticed() const noexcept { return 2 * sync_limit; }
  /// Shorter than `max_unnoticed`, because the members' clocks may drift.
  [[nodiscard]] nanoseconds proof_length() const noexcept { return usable(max_unnoticed()); }
};

/// Whether a server believes what it has.
enum class doubt {
  none,
  tree,  ///< its history is right, its tree is not: it votes, must not lead, and needs a snapshot
  history,  ///< a quorum has another one: it counts as if its directory had been lost
};

/// What the voters have shown to a founder in its attempts to lead.
struct founding_evidence {
  bool was_interrupted = false;  ///< A voter may have accepted an attempt of this server.
  bool has_ensemble = false;     ///< In the latest attempt, a voter had an ensemble's history.
  /// The voters without which the latest attempt has failed.
  std::vector<server_id> awaited = {};
};

/// What the roles work on. Lives in the core, which outlives them.
struct common {
  const settings& fixed;
  history& log;
  zab::epochs& epochs;  ///< as they are on the disk
  effects& out;
  const monotonic_time& now;
  std::uint64_t& last_token;  ///< of questions to storage; never used twice
  const doubt& doubts;
  grant& granted;  ///< by this server to a leader
  const roster& members;
  /// The lowest level of a program that may get the history. A learner takes the value from its
  /// leader before it receives anything that needs it.
  feature_level& required_level;
  founding_evidence& founding;

  void send(server_id to, std::uint64_t conversation, body&& what, bool is_urgent = false) const {
    out.emplace_back(
        effect::send{to, message{conversation, std::move(what), {}, required_level}, is_urgent});
  }
  void note(std::string event, std::string reason) const {
    out.emplace_back(effect::note{std::move(event), std::move(reason)});
  }
};

/// Whether a role goes on, or the server looks for a leader again.
enum class outcome { goes_on, over };

/// Returns the reason to log for a message that breaks the protocol.
inline std::string bug_reason(const std::string& what) {
  return what + "; if this recurs, report it as a bug in Troupe";
}

}  // namespace troupe::broadcast::zab
