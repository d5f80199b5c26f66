/// Passes on what the leader's session component says about moving sessions.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/broadcast/core/zab/leading/ping_rounds.hpp"

namespace troupe::broadcast::zab {

/// Owns the answers to session claims (ZooKeeper's REVALIDATE) that wait for a confirmation. The
/// answer that a session has ended is right only if no other leader can have created it meanwhile.
/// If an answer is lost with its conversation, the learner asks again once it serves.
class session_relay {
public:
  session_relay(const common& shared, learner_table& learners, ping_rounds& pings);

  /// `to` is a learner or the leader itself.
  void answer(server_id to, std::vector<claim_answer> answers);
  /// Notifies `from` that the session belongs to `to`. If `from` is zero, notifies all but `to`.
  void moved(session_id session, server_id from, server_id to);
  /// A quorum has answered this ping.
  void confirmed(std::uint64_t round);
  /// The learner has left. If it restarts, its old numbers stand for other sessions.
  void forget(server_id server);

private:
  struct held_answers {
    std::uint64_t round = 0;
    server_id to;
    std::vector<claim_answer> answers;
  };
  void send(server_id to, std::vector<claim_answer> answers);

  const common& shared_;
  learner_table& learners_;
  ping_rounds& pings_;
  std::vector<held_answers> held_;  ///< Ascending by round.
};

}  // namespace troupe::broadcast::zab
