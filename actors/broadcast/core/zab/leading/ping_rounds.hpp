/// Confirms that a leader still leads.
#pragma once

#include <cstdint>
#include <functional>

#include "actors/broadcast/core/zab/leading/learner_table.hpp"
#include "actors/broadcast/core/zab/leading/ping_times.hpp"
#include "actors/broadcast/core/zab/leading/quorum_proof.hpp"
#include "actors/broadcast/core/zab/leading/term.hpp"

namespace troupe::broadcast::zab {

/// Owns the numbers and times of the pings, and the lease. It feeds the `quorum_proof`.
///
/// A verdict, or the answer to a sync, is right only if no other server has led meanwhile: a
/// partitioned leader would answer from stale state. Each therefore waits until a quorum has
/// answered a later ping or stored a later proposal. A learner that has promised a later epoch
/// answers no ping of this one.
///
/// Such a learner forwards no sync either. A forwarded sync is therefore as good as its sender's
/// answer to a ping, but only for that sync: it may have left before any other request began.
///
/// A lease (lease.hpp) is such a confirmation in advance. While a quorum is bound to this leader,
/// no other leader can be established, so nothing has been committed elsewhere. The answer may
/// leave after the lease ends, because it was right at some moment between request and reply.
class ping_rounds {
public:
  /// `on_confirmed` receives the number of each ping that a quorum has answered.
  ping_rounds(const common& shared, const leader_term& term, learner_table& learners,
              std::function<void(std::uint64_t)> on_confirmed);

  [[nodiscard]] std::uint64_t last() const noexcept { return last_; }
  [[nodiscard]] std::uint64_t confirmed() const noexcept { return confirmed_; }
  [[nodiscard]] bool holds_lease() const;
  [[nodiscard]] const quorum_proof& proof() const noexcept { return proof_; }
  /// Whether a sync that `sender` has forwarded needs no ping: the sender is an accepted voter, and
  /// forms a quorum with the leader.
  [[nodiscard]] bool is_confirmed_by(server_id sender) const;
  /// Whether the learner answers pings, and has stored what was committed a ping interval ago.
  [[nodiscard]] bool is_responsive(const learner& subject) const noexcept;

  /// Returns the ping that a quorum must answer. One round runs at a time; requests that arrive
  /// meanwhile share the next.
  std::uint64_t request_round();
  /// Like `request_round`, but returns zero while the leader holds a lease.
  [[nodiscard]] std::uint64_t request_confirmation() { return holds_lease() ? 0 : request_round(); }
  void ping_all();
  void ping_if_requested();
  void tick();

  void joined(learner& from);
  void accepted(learner& from, const leader_accepted& message);
  /// Call before the leader serves.
  void established();
  /// Sends the newest ping to one learner, with a share of the proof.
  void send_ping(const learner& to);
  /// Returns false if the learner was dropped.
  [[nodiscard]] bool answered(learner& from, const pong& answer);
  void confirm_if_answered(std::uint64_t round);

private:
  /// The newest ping and commit at some tick.
  struct probe {
    std::uint64_t round = 0;
    zxid committed;
    monotonic_time at;
  };

  void extend_proof();

  const common& shared_;
  const leader_term& term_;
  learner_table& learners_;
  std::function<void(std::uint64_t)> on_confirmed_;
  std::uint64_t last_ = 0;       ///< The newest ping that was sent.
  std::uint64_t confirmed_ = 0;  ///< The newest ping that a quorum has answered. At most `last_`.
  std::uint64_t requested_ = 0;  ///< The newest ping that is waited for. At most `last_ + 1`.
  monotonic_time pinged_at_;
  ping_times times_{shared_.fixed.tick_interval()};
  quorum_proof proof_{shared_, term_, learners_};
  probe probe_, next_probe_;  ///< `probe_` is one to two ping intervals old.
};

}  // namespace troupe::broadcast::zab
