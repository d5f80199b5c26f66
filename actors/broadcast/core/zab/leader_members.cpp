// A leader's reaction to a change of the members.
#include "actors/broadcast/core/zab/leader.hpp"

namespace troupe::broadcast::zab {

const char* leader::objection_to(server_id server, const join& said) const {
  if (!shared_.members.admits(server)) return "it is not a member; add it, or stop it";
  if (shared_.members.is_dynamic() && !said.can_reconfigure)
    return "release 0.1.0 cannot join an ensemble that has been reconfigured";
  if (shared_.excludes_older_releases && !said.has_retry_store) {
    return "this ensemble has retry records that releases before 0.3.0 cannot read. Upgrade this "
           "member; or restart an upgraded member with allow_downgrade: true on broadcast.zab, "
           "and wait for the event downgrade_allowed";
  }
  return nullptr;
}

outcome leader::members_changed() {
  const auto& members = shared_.members;
  if (members.record().at > shared_.log.last())
    return give_up("another member knows a reconfiguration that this server lacks");
  for (auto next = learners_.begin(); next != learners_.end();) {
    auto& [id, learner] = *next++;
    const bool votes = members.voters().is_voter(id);
    const char* objection = objection_to(id, learner.said);
    // As an observer it could ignore a later promise, or become a member unvouched.
    if (objection == nullptr && votes && !learner.votes &&
        (learner.said.accepted_epoch > epoch_ || learner.stage != stage::accepted))
      objection = "it becomes a voter, and joins again as one";
    learner.votes = votes;
    if (objection != nullptr) drop(id, objection);
  }
  if (phase_ == phase::discovery) return choose_epoch();
  if (phase_ != phase::broadcast) return outcome::goes_on;
  commit_what_a_quorum_has();
  if (members.voters().is_voter(shared_.fixed.self) || hands_over()) return propose_gathered();
  return hand_over("it is no longer a voter");
}

}  // namespace troupe::broadcast::zab
