#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {

std::string to_text(bug which) {
  switch (which) {
  case bug::none:
    return "none";
  case bug::acknowledges_before_sync:
    return "acknowledges before sync";
  case bug::forgets_current_epoch:
    return "forgets the current epoch";
  case bug::forgets_accepted_epoch:
    return "forgets the accepted epoch";
  case bug::half_is_a_quorum:
    return "half is a quorum";
  case bug::empty_member_votes:
    return "an empty member votes";
  case bug::cut_is_not_done:
    return "a cut is not done";
  case bug::applies_uncommitted:
    return "applies what is not committed";
  case bug::acknowledges_cut_before_sync:
    return "acknowledges a cut before sync";
  case bug::late_messages_pass:
    return "late messages pass";
  case bug::commit_ignores_epoch:
    return "a commit's epoch is ignored";
  case bug::observer_counts:
    return "an observer counts";
  case bug::link_swallows:
    return "a link swallows messages";
  case bug::gap_acknowledged:
    return "a log with a gap is acknowledged";
  case bug::skipped_for_ever:
    return "a log skips everything for ever";
  case bug::lease_from_receipt:
    return "a lease is counted from its receipt";
  case bug::restarted_votes_at_once:
    return "a restarted member votes at once";
  case bug::bound_member_helps:
    return "a bound member helps";
  case bug::nobody_vouches:
    return "nobody vouches for who lost its directory";
  case bug::change_needs_only_old_quorum:
    return "a reconfiguration needs only the old quorum";
  case bug::change_needs_only_new_quorum:
    return "a reconfiguration needs only the new quorum";
  case bug::members_lost_at_start:
    return "a restart loses the members";
  case bug::sync_counts_observer:
    return "a sync counts an observer";
  case bug::sync_ignores_weights:
    return "a sync ignores weights";
  case bug::sync_needs_two_voters:
    return "a sync needs only two voters";
  case bug::sync_uses_first_voters:
    return "a sync counts the voters of the deployment file";
  case bug::sync_needs_only_old_quorum:
    return "a sync needs only the old quorum";
  case bug::sync_answers_ping:
    return "a sync answers a ping";
  case bug::sync_confirms_earlier:
    return "a sync confirms earlier requests";
  case bug::proof_from_pong_arrival:
    return "a leader's proof counts from a pong's arrival";
  case bug::share_from_ping_arrival:
    return "a learner's proof counts from a ping's arrival";
  case bug::share_of_whole_proof:
    return "a learner gets a whole proof";
  case bug::proof_ignores_drift:
    return "a proof has no margin for drift";
  case bug::heartbeats_known_at_arrival:
    return "heartbeats count as known at a message's arrival";
  case bug::pong_overtakes_heartbeats:
    return "a pong overtakes heartbeats";
  case bug::extra_time_from_ping:
    return "the extra time counts from a ping's sending";
  case bug::restart_unannounced:
    return "a restart is not announced";
  case bug::clocks_run_away:
    return "clocks run away";
  }
  return "?";
}

}  // namespace troupe::test::zab
