/// Role `peer`, version 1: links to the other servers, by id. A link is one connection of one
/// channel with one server, authenticated at both ends.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/feature_level.hpp>
#include <troupe/base/history_verdict.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/quorum.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::peer {

/// What a link is for. Each has connections of its own, so that a large transfer on one never
/// delays the other.
enum class channel : std::uint8_t { election, broadcast, recipes };
inline constexpr std::array all_channels{channel::election, channel::broadcast, channel::recipes};
inline constexpr std::size_t channels = all_channels.size();

/// The list of servers. Sent on `attach`, before everything else, with the deployment file's
/// members. The other channels' clients receive it again when the broadcast changes the members.
struct membership {
  server_id self;
  quorum_system voters;
  std::vector<server_id> observers;
  /// Where the servers expect each other, by id, this one included. For people.
  std::vector<std::pair<server_id, std::string>> addresses = {};
  member_list list = {};  ///< The same servers in full; `reconfig` needs it.
};

/// There is a link. `link` is a number that is never used again on this server; the other end has
/// another one. A server has at most one link of a channel: `link_down` of the last comes before.
struct link_up {
  server_id peer;
  std::uint64_t link = 0;
  bool takes_tails = false;  ///< The component understands `send::tails`.
  /// The level of the other server's program, which gets no message of a higher level. A component
  /// that does not know it keeps the default.
  feature_level level = min_level;
};

/// Nothing of that link is delivered after this. What was sent and not seen to be answered may have
/// arrived or not. `reason` is for people.
struct link_down {
  server_id peer;
  std::uint64_t link = 0;
  std::string reason;
};

/// Messages in the order sent, each exactly once, from the first one after the link came up.
/// `send::is_urgent` is the only exception to that order.
struct received {
  server_id from;
  std::uint64_t link = 0;
  std::vector<blob> messages;
  /// Back-pressure: while a copy of it is held, these messages count as not taken, and a link with
  /// too many bytes of such messages is not read. Whoever ignores it has taken them when the
  /// message is destroyed.
  std::shared_ptr<const void> untaken = {};
};

using client = handle<membership, link_up, link_down, received>;

/// The ensemble that a server's history belongs to. Servers of different ensembles get no link.
struct affiliation {
  bool pending = false;  ///< The history is still being read. The server makes no links meanwhile.
  std::uint64_t ensemble = 0;  ///< The ensemble id, or 0 if the server has none yet.
  bool empty = false;          ///< The server has claimed no epoch, so any ensemble may take it.
  bool strict = false;  ///< Every member has stored the id, so a history without an id is foreign.
  std::uint64_t lineage = 0;  ///< As in `role::tree::loaded`.
  bool founder = false;       ///< As in `history_info`.
  history_origin origin = {};

  [[nodiscard]] history_info history() const {
    return {ensemble, empty, strict, lineage, founder, origin};
  }
  bool operator==(const affiliation&) const = default;
};

/// The reason why this server makes no links; empty when it makes them again.
struct links_withheld {
  std::string reason;
};

/// One client per channel. Links of the channel exist only while it has a client; a new one gets
/// links of its own, because it knows nothing of what came before.
struct attach {
  peer::channel channel = peer::channel::election;
  peer::client client;
  /// Applies to all channels. The broadcast attaches again, with the same client, to change it.
  std::optional<peer::affiliation> affiliation = {};
  /// From the broadcast, in the same way: the servers to link to, and the voters of the election.
  std::optional<peer::membership> members = {};
  /// From the election, which reports the reason while it finds no leader, and from the broadcast.
  handle<links_withheld> on_withheld = {};
};

/// Dropped if the link is not that one any more. All that is sent in one turn of the loop leaves
/// together. Each message has at most 256 MiB; a longer one, and more unsent bytes than the
/// component's `max_unsent_bytes`, end the link.
struct send {
  peer::channel channel = peer::channel::election;
  server_id to;
  std::uint64_t link = 0;
  std::vector<blob> messages;
  /// The chunks of `tails[i]`, if it exists, continue `messages[i]`; the receiver gets one message.
  /// Several messages can thus share large chunks. Only if `link_up::takes_tails`.
  std::vector<std::vector<blob>> tails = {};
  /// The messages may overtake unsent messages that are not urgent, so that a large transfer does
  /// not delay them. They are small, and have no `tails`. A component may ignore this field.
  bool is_urgent = false;
};

/// The trait by which a component declares that it fills `membership::list` and follows
/// `attach::members`.
inline constexpr const char* reconfig_trait = "reconfig";

inline constexpr const char* name = "peer";
inline constexpr int version = 1;

/// A component with role peer.
using actor = handle<attach, send>;

}  // namespace troupe::role::peer

TROUPE_MESSAGE(troupe::role::peer::membership)
TROUPE_MESSAGE(troupe::role::peer::link_up)
TROUPE_MESSAGE(troupe::role::peer::link_down)
TROUPE_MESSAGE(troupe::role::peer::received)
TROUPE_MESSAGE(troupe::role::peer::links_withheld)
TROUPE_MESSAGE(troupe::role::peer::attach)
TROUPE_MESSAGE(troupe::role::peer::send)
