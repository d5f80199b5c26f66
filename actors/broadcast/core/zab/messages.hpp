/// What the members of an ensemble tell each other, in the words of ZAB.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/request.hpp>
#include <troupe/base/session_claim.hpp>
#include <troupe/base/time.hpp>
#include <troupe/base/txn.hpp>

#include "actors/broadcast/core/level_offer.hpp"

namespace troupe::broadcast::zab {

// ---------------------------------------------------------------- learner to leader

/// FOLLOWERINFO: opens a conversation with the server that the election named.
struct join {
  std::uint32_t accepted_epoch = 0;
  std::uint32_t current_epoch = 0;
  zxid last;
  bool member = false;  ///< see `epochs`
  /// What it has is not what it should be: it needs everything of the leader.
  bool wants_snapshot = false;
  bool shared = false;  ///< see `epochs`
  level_offer offer = {};
  bool backs_founder = false;  ///< See `epochs`.
  bool has_restarted = false;  ///< Its process has not served yet, and knows no earlier heartbeat.
  /// Nobody but the sender may have its history. It is not replaced by another one.
  [[nodiscard]] bool is_a_stranger() const noexcept { return current_epoch > 0 && !shared; }
};

/// ACKEPOCH: the new epoch is promised, durably. What follows is the sender's durable history.
struct epoch_promised {
  std::uint32_t epoch = 0;
  bool again = false;  ///< it had promised this epoch before, so this is no new promise
  std::uint32_t current_epoch = 0;
  zxid last;               ///< newest durable transaction, or the snapshot's
  zxid committed;          ///< newest that is known here to be committed
  std::vector<zxid> ends;  ///< the last zxid of each epoch in the history, ascending
  bool imported = false;   ///< See `history::is_imported`.
};

/// ACK of NEWLEADER: the leader's history up to that point is durable here, and so is the claim to
/// have it.
struct leader_accepted {
  std::uint32_t epoch = 0;
  /// So long the sender must not help this leader to be established (lease.hpp). One that is
  /// established already need not wait.
  nanoseconds bound{0};
  monotonic_time sent_at = {};  ///< As in `pong`.
};

/// Everything up to `last` is durable here.
struct durable {
  zxid last;
};

/// What the sender's tree came to after this transaction; see `role::tree::digested`.
struct tree_digest {
  zxid at;
  std::uint64_t digest = 0;
};

/// What the leader sent is here, but the history up to `new_leader`'s point is another one.
struct history_differs {};

/// The beginning of a snapshot, or one more chunk, is stored.
struct snapshot_taken {};

/// REQUEST: writes that came to the sender, in the order of their sessions.
struct forward {
  std::vector<write_request> requests;
};

/// These sessions were heard of by the sender's gateways.
struct touched {
  std::vector<session_id> sessions;
};

/// REVALIDATE: clients want to go on with these sessions at the sender.
struct session_claims {
  std::vector<session_claim> claims;
};

/// Answer to a `ping`.
struct pong {
  std::uint64_t number = 0;
  /// So long, counted from when it took the ping, the sender helps no other leader (lease.hpp).
  nanoseconds bound{0};
  bool loading = false;        ///< The sender has loaded more of a snapshot since its last answer.
  bool declines_lead = false;  ///< The sender has recently been unable to lead. The actor sets it.
  /// By the sender's clock. The leader only returns it.
  monotonic_time sent_at = {};
};

// ---------------------------------------------------------------- leader to learner

/// LEADERINFO: asks for a promise.
struct new_epoch {
  std::uint32_t epoch = 0;
  bool first_start = false;  ///< of the whole ensemble: who promises becomes a member by that
  bool founding = false;     ///< No ensemble has begun, so the receiver has forgotten nothing.
};

/// TRUNC: the history of the receiver ends at `after` from now on.
struct cut {
  zxid after;
};

/// SNAP: the history of the receiver becomes everything up to `at`, in this form; chunks and the
/// end follow. At most `max_unacked_chunks` lack their `snapshot_taken`. Then come the
/// transactions after it.
struct snapshot_begin {
  zxid at;
  std::uint64_t tree_digest = 0;
  std::uint64_t history_hash = 0;
};
struct snapshot_chunk {
  blob bytes;
  bool compressed = false;  ///< Only on the leader: decoding a message decompresses the chunk.
};
struct snapshot_end {
  /// How many were sent. An undecodable chunk is skipped, so the learner must count.
  std::uint64_t chunks = 0;
};
inline constexpr std::size_t max_unacked_chunks = 64;

/// DIFF and PROPOSAL: the next transactions of the leader's history.
struct entries {
  std::vector<encoded_txn> txns;
};

/// NEWLEADER: the history of the leader that it begins its epoch with has been sent. The receiver's
/// must have this hash at `at`, unless that is zero, where nothing is known.
struct new_leader {
  std::uint32_t epoch = 0;
  zxid at;
  std::uint64_t history_hash = 0;
};

/// UPTODATE and COMMIT: everything up to `through` is committed. The first one of a conversation
/// comes when the leader is established, and lets the receiver serve. `verdicts` are refusals of
/// requests that came from the receiver, in order; each belongs after its `after`.
struct commit {
  zxid through;
  std::vector<verdict> verdicts;
};

/// Passes the leader's proof of a quorum on to a learner, whose own proof ends at the sum of the
/// two times. The pong left before this message did, so that proof ends before the leader's.
struct proof_share {
  monotonic_time pong_sent_at;  ///< The newest `sent_at` that the leader has from the receiver.
  nanoseconds remaining{0};     ///< Of the leader's proof. Zero extends nothing.
};

/// Asks whether the receiver still follows. A quorum of answers proves that nobody else led when
/// the question was asked.
struct ping {
  std::uint64_t number = 0;
  /// Nothing before the learner's first time stamp. Only a ping that has it can overtake others.
  std::optional<proof_share> proof = {};
  zxid last = {};  ///< With `proof`: the end of the leader's history.
};

/// The receiver's tree is another one than a quorum's. It is to join again, for a snapshot.
struct tree_differs {
  zxid at;
};

/// Answer to `session_claims`.
struct session_answers {
  std::vector<claim_answer> answers;
};

/// Clients have gone on with these sessions at other servers: whoever still has a connection of
/// theirs here is to be sent away.
struct sessions_moved {
  std::vector<session_id> sessions;
};

// ---------------------------------------------------------------- both ways

/// The conversation is over; `reason` is for the log. A leader that hands over names its
/// `successor`, which has its whole history, so that nobody needs an election. Who is joined by
/// mistake names the one that it follows, if nobody is ever elected but one. Otherwise zero.
struct leave {
  std::string reason;
  server_id successor;
  bool stays = false;  ///< The sender keeps running, and joins the successor.
};

/// The newest membership that the sender knows to be committed. It belongs to no conversation.
struct committed_members {
  membership_record record;
};

enum class complaint_kind : std::uint8_t {
  question,      ///< The sender's leader is slow. Is the receiver overdue?
  disagreement,  ///< The sender is not overdue, or has another leader.
  agreement,
  replacement,  ///< A quorum leaves that leader, or has left it. The receiver does so too.
};

/// See `slow_leader_watch`. It belongs to no conversation, and only programs of level 9 get it.
struct leader_complaint {
  complaint_kind kind = complaint_kind::question;
  server_id leader;
  monotonic_time asked_at;     ///< By the asking server's clock. An answer only returns it.
  std::uint32_t epoch = 0;     ///< The asking server's newest promise.
  std::uint8_t doublings = 0;  ///< In a replacement: how often the next wait is doubled.
};

/// The messages of troupe/roles/watches.hpp. The actor handles them, outside any conversation.
struct watch_query {
  std::uint64_t round = 0;
  std::vector<std::string> subtrees = {};
  std::vector<std::pair<std::string, std::int64_t>> reclaimable = {};
};
struct watch_answer {
  std::uint64_t round = 0;
  std::vector<std::uint32_t> watched = {};
};

using body =
    std::variant<join, epoch_promised, leader_accepted, durable, tree_digest, history_differs,
                 snapshot_taken, forward, touched, pong, new_epoch, cut, snapshot_begin,
                 snapshot_chunk, snapshot_end, entries, new_leader, commit, ping, tree_differs,
                 leave, session_claims, session_answers, sessions_moved, committed_members,
                 watch_query, watch_answer, leader_complaint>;

using troupe::ensemble_tag;

/// The ensemble's elapsed time and the sender's wall clock, read at the same moment.
struct clock_reading {
  std::optional<wall_time> elapsed;  ///< Nothing until the sender has the time.
  wall_time wall;
};

/// A learner numbers its conversations, and both sides drop what belongs to another one: a message
/// that was on its way while its sender changed its role means nothing any more. No two servers
/// give the same numbers.
struct message {
  std::uint64_t conversation = 0;
  zab::body body;
  ensemble_tag ensemble = {};                          ///< The sender's. The actor sets it.
  feature_level required_level = feature_level::none;  ///< The sender's value in `common`.
  std::optional<clock_reading> clock = {};             ///< The actor sets and reads it.
};

}  // namespace troupe::broadcast::zab
