/// Role `election`, version 1: who should lead. The answer is a hint: that there is one leader per
/// epoch, and that it has everything committed, is ensured by the broadcast's own first phase.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::election {

/// The answer to `look`: `leader` should lead, this server or another one, which could be reached
/// when it was elected. Until `settled` it may come again and then replaces the former one: if that
/// leader is heard to look again, or to prefer another. One that crosses with `settled` is left;
/// one that crosses with `look` is replaced soon. There is no answer while no quorum can be
/// reached.
struct elected {
  server_id leader;
  std::uint64_t round = 0;  ///< of the election; for people
  /// Nobody else will ever be elected. So whoever a leader names when it stops does not succeed it:
  /// all wait until it is back.
  bool for_good = false;
};
using client = handle<elected>;

/// Why this server has no leader yet, for operators. Sent at each change between `look` and
/// `settled`. An election component need not send it.
struct obstacle {
  std::string reason;
};

/// Once, before everything else.
struct attach {
  election::client client;
  handle<obstacle> obstacles = {};  ///< May be null.
};

/// This server has no leader, or no longer: begin an election. Again after every `elected` that led
/// nowhere within the broadcast's own time, and when this server can lead no more, or can again.
/// Also while it tries a successor that a leader has named, if that takes long. Whoever tries a
/// leader may get a newer history than it has told here: the broadcast sees to that.
struct look {
  /// The epoch whose history this server has completely: what is on disk, never what was promised.
  std::uint32_t current_epoch = 0;
  /// The newest transaction that is durable here, committed or not. A founder that has none in
  /// its epoch may report that epoch's zxid 0, so that it wins against its own followers.
  zxid last;
  /// False: this server votes for others, but must not lead, for example because its disk is
  /// unhealthy or its tree is damaged. It votes only for those who have at least what it has.
  bool eligible = true;
  /// False: its directory holds no identity, so that nobody knows what it promised before; it has
  /// no vote until a leader has synchronised it. If all members, with identity or without, have
  /// nothing (epoch 0 and no transaction), they vote all the same: that is the first start. And
  /// they may vote for a founder.
  bool votes = true;
  /// True: all that was ever committed was committed by this server alone, which is so until an
  /// ensemble has been led for the first time. Members without identity may vote for it, because
  /// they can have forgotten nothing: so a single server grows into an ensemble.
  bool founder = false;
  /// Unless 0, a quorum has left this leader because its links are slow. Do not vote for it or join
  /// it. If the others cannot do without it, another `look` follows. A component that ignores this
  /// field stays safe, but may keep the slow leader.
  server_id avoid = {};
};

/// This server follows or leads now, in this epoch. Those who look are told, until the next `look`.
struct settled {
  server_id leader;
  std::uint32_t epoch = 0;
};

/// The trait by which a component declares that it sends `obstacle`.
inline constexpr const char* obstacles_trait = "obstacles";

inline constexpr const char* name = "election";
inline constexpr int version = 1;

/// A component with role election.
using actor = handle<attach, look, settled>;

}  // namespace troupe::role::election

TROUPE_MESSAGE(troupe::role::election::elected)
TROUPE_MESSAGE(troupe::role::election::obstacle)
TROUPE_MESSAGE(troupe::role::election::attach)
TROUPE_MESSAGE(troupe::role::election::look)
TROUPE_MESSAGE(troupe::role::election::settled)
