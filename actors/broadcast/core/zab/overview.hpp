/// What a member knows of its ensemble, for people and monitoring.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::broadcast::zab {

/// Bytes of a leader's proposals, as ZooKeeper shows them: -1 before the first.
struct proposal_sizes {
  std::int64_t last = -1;
  std::int64_t smallest = -1;
  std::int64_t largest = -1;

  void add(std::size_t bytes) noexcept {
    last = static_cast<std::int64_t>(bytes);
    smallest = smallest < 0 ? last : std::min(smallest, last);
    largest = std::max(largest, last);
  }
};

/// One learner, as its leader knows it.
struct learner_overview {
  server_id server;
  bool votes = false;
  bool synced = false;  ///< it counts, and serves
  std::string_view stage;
  zxid durable;
  std::uint64_t lag = 0;  ///< transactions of the leader that it does not have durably
  nanoseconds silence{0};
  nanoseconds synced_for{0};  ///< since it said first whom its clients are
  bool responsive = false;    ///< It answers pings, and has logged what was committed a ping ago.
  bool may_lead = false;  ///< It has answered a ping, and does not decline to lead.
  nanoseconds ping_age{0};  ///< Since the sending of the newest ping that it has answered.
};

/// A server that may have answered clients. See `role::broadcast::session_host`.
struct host_overview {
  server_id server;
  monotonic_time heard_at;
  monotonic_time forgotten_until;
};

struct overview {
  /// In ZooKeeper's words: election, discovery, synchronization, broadcast.
  std::string_view phase = "election";
  std::optional<server_id> leader;
  std::uint32_t epoch = 0;        ///< the newest one that this member has claimed
  bool logs = true;               ///< false: its disk is full or hangs, so it does not count
  nanoseconds leader_silence{0};  ///< of a learner
  std::uint64_t lag = 0;          ///< of a learner: received, and not known to be committed
  std::uint64_t pending_syncs = 0;
  bool holds_lease = false;  ///< a leader that needs to ask nobody now whether it still leads
  proposal_sizes sizes;
  std::vector<learner_overview> learners;  ///< by id
  std::optional<server_id> pinned_leader;  ///< Set if the election never chooses another.
  bool has_space = true;
  nanoseconds commit_pending{0};  ///< How long this member has had proposals, but no commit.
  std::vector<server_id> founding_awaits = {};  ///< The absent voters that a founder needs.
  /// The age of the newest question to which the leader, or the leader's quorum, has answered.
  nanoseconds round_trip{0};
  std::vector<host_overview> hosts = {};        ///< Of an established leader, by id.
  server_id slow_leader = {};                   ///< A leader that was replaced as slow, or zero.
};

/// How many transactions a history with these `ends` has after `from` and up to `to`. In an epoch
/// counters have no gaps and begin at one; what a snapshot hides of older epochs does not count.
[[nodiscard]] std::uint64_t transactions_between(std::span<const zxid> ends, zxid from,
                                                 zxid to) noexcept;

}  // namespace troupe::broadcast::zab
