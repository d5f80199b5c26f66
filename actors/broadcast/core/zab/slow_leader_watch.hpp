/// Decides when a healthy majority replaces a slow leader.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "actors/broadcast/core/zab/settings.hpp"

namespace troupe::broadcast::zab {

/// A voter is *overdue* when it has had no prompt round trip to a leader for the wait. While its
/// leader is slow, a learner asks the other voters whether they are overdue, and their answers
/// measure its links to them. When it finds a prompt quorum of overdue voters, it tells all members
/// to leave the leader, and to avoid that server in the election.
///
/// Until then, every member keeps its role. The watch affects only progress: a follower may leave
/// its leader at any time, and leaving releases no lease and lengthens no proof.
class slow_leader_watch {
public:
  /// The member's part in the ensemble at this moment.
  struct standing {
    server_id leader;            ///< Zero while the member looks for one.
    monotonic_time answered_at;  ///< When it sent the newest pong that this leader has returned.
    bool is_healthy = false;     ///< Its history and its disk let it vote and lead.
  };

  /// Both arguments outlive the watch.
  slow_leader_watch(const common& shared, const std::set<server_id>& links);

  void began_to_follow(server_id leader);
  /// These two return true if the member must now leave `avoided`, and look for another leader.
  [[nodiscard]] bool tick(const standing& own);
  [[nodiscard]] bool received(server_id from, const leader_complaint& message, const standing& own);

  /// The replaced leader, which must not win the current election, or zero.
  [[nodiscard]] server_id avoided() const noexcept { return avoided_; }
  /// The last replaced leader, until the ensemble is calm and has a link to it again, or zero.
  [[nodiscard]] server_id replaced() const noexcept { return replaced_; }
  /// Returns true if the avoidance ends now. It ends after twice `sync_limit` at the latest,
  /// because the quorum may have become unable to elect one of its own members.
  [[nodiscard]] bool ends_avoidance(bool is_useful) noexcept;

private:
  static constexpr std::uint8_t max_doublings = 10;
  /// The wait returns to `sync_limit` after this many waits without a replacement.
  static constexpr int calm_waits = 16;

  /// A voter whose answers have all been prompt from `since` to `heard_at`.
  struct prompt_voter {
    monotonic_time since;
    monotonic_time heard_at;
    bool is_overdue = false;
  };

  [[nodiscard]] nanoseconds max_round_trip() const noexcept { return shared_.fixed.sync_limit / 2; }
  /// The leader returns a pong's time only with its next ping.
  [[nodiscard]] nanoseconds max_pong_age() const noexcept {
    return max_round_trip() + shared_.fixed.ping_period();
  }
  [[nodiscard]] nanoseconds wait() const noexcept {
    return shared_.fixed.sync_limit * (1U << doublings_);
  }
  /// Time in which this process did not run says nothing about its leader.
  [[nodiscard]] bool was_paused() const noexcept {
    return shared_.now - ticked_at_ > max_round_trip();
  }
  [[nodiscard]] bool is_overdue(const standing& own) const noexcept;
  [[nodiscard]] bool has_prompt_quorum() const;

  void restart_wait();
  void ask(server_id leader);
  [[nodiscard]] complaint_kind answer_to(const leader_complaint& question,
                                         const standing& own) const;
  void record_answer(server_id from, const leader_complaint& answer);
  void replace(server_id leader);
  [[nodiscard]] bool take_replacement(const leader_complaint& message, const standing& own);
  void double_wait(std::uint8_t doublings);
  void avoid(server_id leader);

  const common& shared_;
  const std::set<server_id>& links_;
  monotonic_time ticked_at_;
  monotonic_time slow_since_;  ///< In the future while round trips are prompt.
  server_id followed_;         ///< The newest leader that the member has tried to follow.
  monotonic_time followed_at_;
  monotonic_time ask_at_;
  std::map<server_id, prompt_voter> prompt_voters_;  ///< Empty unless the leader is slow.
  std::uint8_t doublings_ = 0;
  monotonic_time doubled_until_;
  server_id replaced_;
  server_id avoided_;
  monotonic_time avoided_until_;
};

}  // namespace troupe::broadcast::zab
