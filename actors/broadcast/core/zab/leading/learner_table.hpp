/// A leader's learners and their progress.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <vector>

#include "actors/broadcast/core/zab/leading/chunk_window.hpp"
#include "actors/broadcast/core/zab/overview.hpp"
#include "actors/broadcast/core/zab/settings.hpp"

namespace troupe::broadcast::zab {

/// In the order in which a learner passes through them.
enum class learner_stage {
  joined,
  promised,
  differing,    ///< Its history differs. It gets a snapshot once a quorum has the leader's.
  installing,   ///< It receives a snapshot.
  catching_up,  ///< It receives older transactions.
  streaming,    ///< It has been sent the whole history, and receives new proposals.
  accepted,     ///< It has stored the history and claimed the epoch: it counts, and serves.
};

/// The part of a learner that `epoch_discovery` writes.
struct promise_progress {
  bool seen_empty = false;      ///< The learner took part in the ensemble's first start.
  bool is_new = false;          ///< The learner had not promised this epoch before.
  std::uint64_t last_ping = 0;  ///< The newest ping when the promise arrived.
  epoch_promised report;
  bool joined_before_epoch = false;  ///< It was present when the leader chose its epoch.
  bool backs_founder = false;        ///< At a founder's claim, it counted even if it was empty.
};

/// The part of a learner that `synchronizer` writes. A token is zero while no request is open.
struct transfer_progress {
  bool entries_sent = false;  ///< The learner has been sent older transactions.
  bool snapshot_sent = false;
  chunk_window chunks;
  bool awaits_vouching = false;  ///< It has been sent everything; see `is_vouched_for`.
  std::uint64_t range_token = 0, snapshot_token = 0, hash_token = 0;
  zxid min_snapshot;                 ///< The learner's snapshot must not be older.
  monotonic_time advanced_at;        ///< When the learner joined, or last made progress.
  nanoseconds pace{0};               ///< The time between its last two acknowledgements.
  nanoseconds round_trip{0};         ///< The time from its join to the start of its transfer.
  std::vector<zxid> unacked_ranges;  ///< Their ends. Empty after transactions from memory.
  std::uint64_t lag = UINT64_MAX;    ///< Its distance from the log's end at the last range read.
  bool outrun = false;               ///< The log once grew by more than a range had brought.
};

/// The part of a learner that `ping_rounds` writes.
struct ping_progress {
  std::uint64_t first = 0;     ///< The first ping after the learner joined.
  std::uint64_t answered = 0;  ///< The newest ping that the learner has answered.
  /// When that ping was sent, or earlier. At first the time of the join, which precedes every
  /// message that the learner answers with its acceptance.
  monotonic_time asked_at;
  std::optional<monotonic_time> pong_sent_at;  ///< The newest time stamp, of the learner's clock.
  monotonic_time granted_until;  ///< The learner helps no other leader before this time.
  bool may_lead = false;         ///< By its last answer.
};

struct learner {
  server_id id;
  std::uint64_t conversation = 0;
  learner_stage stage = learner_stage::joined;
  bool votes = false;  ///< An observer is treated alike, but counts nowhere (ZOOKEEPER-2959).
  join joined;
  zxid sent;     ///< Everything up to here is on its way to the learner.
  zxid durable;  ///< Everything up to here is on the learner's disk. At most `sent`.
  monotonic_time heard_at;
  monotonic_time free_from;  ///< The learner may be bound to an earlier leader until this time.
  std::optional<monotonic_time> first_touch_at;  ///< When it first reported its sessions.
  promise_progress promise;
  transfer_progress transfer;
  ping_progress pings;

  [[nodiscard]] bool accepted() const noexcept { return stage == learner_stage::accepted; }
};

/// Owns the learners: admits them, sends to them, counts them and removes them.
class learner_table {
public:
  /// `on_removal` lets the other parts of the leader forget a learner.
  learner_table(const common& shared, std::function<void(server_id)> on_removal);

  /// Replaces any earlier conversation with `server`. Returns null if the server is refused.
  learner* admit(server_id server, std::uint64_t conversation, const join& request);
  [[nodiscard]] learner* find(server_id server);
  /// Returns null for a message of any conversation but the current one.
  [[nodiscard]] learner* sender_of(server_id server, std::uint64_t conversation);

  /// In the order of their ids. The caller must not remove a learner while it iterates.
  [[nodiscard]] auto all() { return std::views::values(learners_); }
  [[nodiscard]] auto all() const { return std::views::values(learners_); }
  /// Like `all`, but `visit` may remove the learner that it is given.
  template <class Visitor>
  void for_each(Visitor visit) {
    for (auto next = learners_.begin(); next != learners_.end();)
      visit((next++)->second);
  }
  /// Whether the voters that satisfy `counts`, and the leader if `with_self`, are a quorum.
  template <class Predicate>
  [[nodiscard]] bool is_quorum(bool with_self, Predicate counts) const {
    counted_.clear();
    if (with_self) counted_.push_back(shared_.fixed.self);
    for (const auto& [id, each] : learners_)
      if (each.votes && counts(each)) counted_.push_back(id);
    return shared_.members.voters().is_quorum(counted_);
  }

  void send(const learner& to, body&& content, bool is_urgent = false) const {
    shared_.send(to.id, to.conversation, std::move(content), is_urgent);
  }
  /// Divides transactions into messages that are short enough for pings to pass between them.
  [[nodiscard]] std::vector<entries> in_messages(std::vector<encoded_txn> txns) const;

  /// Logs the reason, sends it to the learner, and removes the learner.
  void drop(learner& target, const std::string& reason);
  void remove(learner& target);
  void release_snapshot(learner& target) const;
  void drop_silent();
  /// Updates which learners vote, and drops those that the members no longer admit.
  void apply_members(std::uint32_t epoch);
  /// Ends all conversations.
  void dismiss(const std::string& reason, server_id successor, bool stays = false);

  [[nodiscard]] learner_overview describe(const learner& subject, bool responsive) const;
  /// The lowest level that this server or a learner offers, and the first member that is absent.
  [[nodiscard]] level_status lowest_offer() const;

private:
  /// Returns why the server cannot be a learner here, or an empty text.
  [[nodiscard]] std::string objection_to(server_id server, const join& request) const;

  const common& shared_;
  std::function<void(server_id)> on_removal_;
  std::map<server_id, learner> learners_;
  mutable std::vector<server_id> counted_;  ///< Saves `is_quorum` an allocation per call.
};

}  // namespace troupe::broadcast::zab
