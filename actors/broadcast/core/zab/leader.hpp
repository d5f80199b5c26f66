/// A server that leads, or tries to.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/broadcast/core/zab/leading/commit_pipeline.hpp"
#include "actors/broadcast/core/zab/leading/digest_checker.hpp"
#include "actors/broadcast/core/zab/leading/epoch_discovery.hpp"
#include "actors/broadcast/core/zab/leading/handover.hpp"
#include "actors/broadcast/core/zab/leading/session_relay.hpp"
#include "actors/broadcast/core/zab/leading/synchronizer.hpp"

namespace troupe::broadcast::zab {

/// One attempt to lead. Discovery collects promises from a quorum, synchronisation gives that
/// quorum this server's history, and broadcast commits what a quorum has stored. Any failure ends
/// the attempt. This class routes events to the parts in leading/, which own the state.
class leader {
public:
  explicit leader(common shared);
  /// The parts refer to each other.
  leader(const leader&) = delete;
  leader& operator=(const leader&) = delete;

  outcome begin();
  outcome link_down(server_id peer);
  outcome received(server_id from, message& message);
  outcome persisted();
  outcome epochs_written();
  /// Takes what the tree has prepared in this epoch.
  outcome proposed(std::vector<proposal> proposals);
  outcome tick();
  /// Takes the digest of a server's tree, this server's included.
  outcome digested(server_id server, const tree_digest& report);
  /// The `roster` has changed.
  outcome members_changed();
  /// Takes no new writes, and ends once all proposals are committed, naming a learner that has
  /// them. Ends at once if no voter is connected. `heir`, unless zero, is the only candidate.
  outcome hand_over(const std::string& reason, server_id heir = {});
  /// The server `pinned` is always elected, but follows this one until it has caught up. Ends then,
  /// or when that server has left. Call it at each tick.
  outcome lead_for(server_id pinned);
  /// Ends all conversations.
  void dismiss(const std::string& reason) { learners_.dismiss(reason, {}); }

  /// Takes the answers of storage.
  [[nodiscard]] synchronizer& transfers() noexcept { return transfers_; }
  /// Use it only while `established`.
  [[nodiscard]] session_relay& sessions() noexcept { return sessions_; }

  [[nodiscard]] bool established() const noexcept { return term_.established(); }
  [[nodiscard]] std::uint32_t epoch() const noexcept { return term_.epoch; }
  [[nodiscard]] monotonic_time proof_until() const noexcept { return pings_.proof().until(); }
  [[nodiscard]] bool hands_over() const noexcept { return handover_.is_active(); }
  [[nodiscard]] std::optional<monotonic_time> proposes_by() const { return commits_.proposes_by(); }
  [[nodiscard]] level_status lowest_offer() const { return learners_.lowest_offer(); }
  void describe(overview& to) const;

  // The result of an attempt that is over.
  [[nodiscard]] bool distrusts_tree() const noexcept { return digests_.distrusts_tree(); }
  [[nodiscard]] bool stands_alone() const noexcept { return transfers_.stands_alone(); }
  [[nodiscard]] server_id outdone_by() const noexcept { return discovery_.outdone_by(); }
  /// The server that the learners were sent to, or zero.
  [[nodiscard]] server_id successor() const noexcept { return successor_; }
  [[nodiscard]] bool stays() const noexcept { return handover_.leader_stays(); }

private:
  outcome take(learner& from, const join& request);
  outcome take(learner& from, epoch_promised& report);
  outcome take(learner& from, const snapshot_taken&);
  outcome take(learner& from, const history_differs&);
  outcome take(learner& from, const leader_accepted& message);
  outcome take(learner& from, const durable& message);
  outcome take(learner& from, const pong& answer);
  outcome take(learner& from, const tree_digest& report);
  outcome take(learner& from, forward& message);
  outcome take(learner& from, touched& message);
  outcome take(learner& from, session_claims& message);
  outcome take(learner& from, const leave& message);
  template <class Message>
  outcome take(learner& from, const Message&) {
    return drop(from, bug_reason("the learner sent a message that only leaders send"));
  }

  void start_broadcast();
  outcome tick_before_broadcast();
  outcome propose_if_due();
  outcome propose();
  outcome leave_if_handed_over();
  outcome drop(learner& target, const std::string& reason);
  outcome continue_unless(const step_down& reason);
  outcome end_attempt(const std::string& reason);

  common shared_;
  leader_term term_;
  learner_table learners_;
  ping_rounds pings_;
  epoch_discovery discovery_{shared_, term_, learners_, pings_};
  synchronizer transfers_{shared_, term_, learners_, pings_};
  commit_pipeline commits_{shared_, term_, learners_, pings_};
  session_relay sessions_{shared_, learners_, pings_};
  digest_checker digests_{shared_, term_, learners_};
  handover handover_{shared_, term_, learners_};
  monotonic_time quorum_seen_at_;
  server_id successor_;
};

}  // namespace troupe::broadcast::zab
