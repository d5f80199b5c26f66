/// Gives each learner the leader's history.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "actors/broadcast/core/zab/leading/ping_rounds.hpp"

namespace troupe::broadcast::zab {

/// Owns the learners' transfers, from their promise to their acceptance: a truncation or a snapshot
/// (ZooKeeper's SNAP), the missing transactions, and the history's hash. Each learner has its own
/// bound on unacknowledged chunks and ranges, so a slow disk or link delays no other learner.
///
/// A function that takes a learner may drop it.
class synchronizer {
public:
  synchronizer(const common& shared, const leader_term& term, learner_table& learners,
               ping_rounds& pings);

  /// The learner has promised, and the leader has claimed the epoch.
  void start(learner& to);
  /// Repeats the reads that storage could not serve.
  void retry();
  /// A quorum has answered a ping, which may vouch for empty learners.
  void resume_vouched();
  /// Sends the first commit of a conversation.
  void let_serve(learner& to);

  /// The learner is catching up, and has acknowledged transactions.
  void range_stored(learner& from);
  void chunk_stored(learner& from);
  /// Restarts `init_limit`.
  void note_progress(learner& from);
  [[nodiscard]] step_down hash_differs(learner& from);
  /// Returns false if the learner was dropped.
  [[nodiscard]] bool accepted(learner& from, const leader_accepted& message);

  // Answers of storage. The learner that the token belongs to may have left.
  void range_read(std::uint64_t token, zxid after, std::vector<encoded_txn> txns, bool gone);
  void snapshot_read(std::uint64_t token, snapshot_part part);
  void hash_read(std::uint64_t token, zxid at, std::optional<std::uint64_t> hash);

  [[nodiscard]] bool is_vouched_for(const learner& subject) const;
  /// When a voter last stored or loaded a part of the history, or else when the attempt began.
  [[nodiscard]] monotonic_time advanced_at() const noexcept { return advanced_at_; }
  /// Whether the ensemble has another history than the leader.
  [[nodiscard]] bool stands_alone() const noexcept { return stands_alone_; }

private:
  [[nodiscard]] bool may_belong_here(const learner& subject) const;
  [[nodiscard]] bool overrules_founder(const learner& subject) const noexcept;
  void refuse_foreign_history(learner& target);
  void catch_up(learner& to);
  bool send_from_memory(learner& to);
  void send_snapshot(learner& to, zxid at_least);
  void request_hash(learner& to);
  void read_chunk(learner& to);
  [[nodiscard]] learner* holder_of(std::uint64_t transfer_progress::* field, std::uint64_t token);

  const common& shared_;
  const leader_term& term_;
  learner_table& learners_;
  ping_rounds& pings_;
  monotonic_time advanced_at_;
  bool stands_alone_ = false;
};

}  // namespace troupe::broadcast::zab
