#include "actors/broadcast/core/zab/leader.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

leader::leader(common shared)
    : shared_(shared), learners_(shared_,
                                 [this](server_id removed) {
                                   digests_.forget(removed);
                                   sessions_.forget(removed);
                                 }),
      pings_(shared_, term_, learners_, [this](std::uint64_t round) {
        commits_.confirmed(round);
        sessions_.confirmed(round);
        transfers_.resume_vouched();
      }) {}

outcome leader::begin() { return continue_unless(discovery_.begin()); }

outcome leader::link_down(server_id peer) {
  // The learner may join again. `tick` notices if the quorum stays lost.
  if (auto* const lost = learners_.find(peer)) learners_.remove(*lost);
  return outcome::goes_on;
}

outcome leader::received(server_id from, message& message) {
  const auto* const request = std::get_if<join>(&message.body);
  auto* const sender = request != nullptr ? learners_.admit(from, message.conversation, *request)
                                          : learners_.sender_of(from, message.conversation);
  if (sender == nullptr) return outcome::goes_on;
  return std::visit([&](auto& content) { return take(*sender, content); }, message.body);
}

// -------------------------------------------- discovery and synchronisation

outcome leader::take(learner& from, const join&) {
  // The writes of the learner's earlier conversation must be in the history that it receives.
  if (commits_.has_queued() && propose() == outcome::over) return outcome::over;
  pings_.joined(from);
  // The learner forwards again every write that is not in that history. A verdict that still waits
  // here would tell the client that nothing was done, and then the second request would be done.
  commits_.forget_verdicts(from.id);
  return continue_unless(discovery_.joined(from));
}

outcome leader::take(learner& from, epoch_promised& report) {
  if (!discovery_.expects(from, report))
    return drop(from, bug_reason("the learner promised an epoch that was not proposed to it"));
  if (const auto reason = discovery_.promised(from, std::move(report))) return end_attempt(*reason);
  if (term_.phase >= leader_phase::synchronization) transfers_.start(from);
  return outcome::goes_on;
}

outcome leader::epochs_written() {
  if (const auto reason = discovery_.epochs_written()) return end_attempt(*reason);
  if (term_.phase == leader_phase::synchronization) {
    learners_.for_each([this](learner& each) {
      if (each.stage == learner_stage::promised) transfers_.start(each);
    });
  }
  if (established() || discovery_.establish_if_accepted()) start_broadcast();
  return outcome::goes_on;
}

outcome leader::take(learner& from, const snapshot_taken&) {
  transfers_.chunk_stored(from);
  return outcome::goes_on;
}

outcome leader::take(learner& from, const history_differs&) {
  return continue_unless(transfers_.hash_differs(from));
}

outcome leader::take(learner& from, const leader_accepted& message) {
  if (!transfers_.accepted(from, message)) return outcome::goes_on;
  pings_.accepted(from, message);
  if (established()) {
    transfers_.let_serve(from);
    commits_.advance();
  } else if (discovery_.establish_if_accepted()) {
    start_broadcast();
  }
  return outcome::goes_on;
}

void leader::start_broadcast() {
  quorum_seen_at_ = shared_.now;
  pings_.established();
  commits_.start();
  shared_.out.emplace_back(effect::settled{shared_.fixed.self, term_.epoch});
  shared_.out.emplace_back(effect::lead{term_.epoch});
  shared_.out.emplace_back(effect::serving{true, true, proof_until()});
  learners_.for_each([this](learner& each) {
    if (each.accepted()) transfers_.let_serve(each);
  });
  pings_.ping_all();
}

// ---------------------------------------------------------------- broadcast

outcome leader::take(learner& from, forward& message) {
  if (!established() || !from.accepted())
    return drop(from, bug_reason("the learner forwarded writes before it was serving"));
  // After a handover, the learner forwards the writes to the next leader.
  if (!hands_over()) shared_.out.emplace_back(effect::prepare{std::move(message.requests)});
  return outcome::goes_on;
}

outcome leader::proposed(std::vector<proposal> proposals) {
  commits_.add(std::move(proposals));
  if (!commits_.keeps_batching(hands_over())) return propose();
  commits_.deliver();
  return outcome::goes_on;
}

outcome leader::propose_if_due() {
  const bool is_due = commits_.has_queued() && !commits_.keeps_batching(hands_over());
  return is_due ? propose() : leave_if_handed_over();
}

outcome leader::propose() {
  if (const auto reason = commits_.propose()) return end_attempt(*reason);
  return leave_if_handed_over();
}

outcome leader::persisted() {
  commits_.advance();
  return propose_if_due();
}

outcome leader::take(learner& from, const durable& message) {
  if (message.last > from.sent)
    return drop(from, bug_reason("the learner acknowledged transactions that were not sent"));
  if (from.stage == learner_stage::streaming && message.last > from.durable)
    transfers_.note_progress(from);
  from.durable = std::max(from.durable, message.last);
  if (from.stage == learner_stage::catching_up)
    transfers_.range_stored(from);
  else if (from.accepted())
    commits_.advance();
  return propose_if_due();
}

outcome leader::take(learner& from, const pong& answer) {
  if (!pings_.answered(from, answer)) return outcome::goes_on;
  if (answer.loading) transfers_.note_progress(from);
  if (term_.phase == leader_phase::promising)
    return continue_unless(discovery_.claim_if_promised());
  if (!established() || answer.number <= pings_.confirmed()) return outcome::goes_on;
  pings_.confirm_if_answered(answer.number);
  commits_.deliver();
  pings_.ping_if_requested();
  return leave_if_handed_over();
}

outcome leader::take(learner& from, const tree_digest& report) {
  return from.accepted() ? digested(from.id, report) : outcome::goes_on;
}

outcome leader::digested(server_id server, const tree_digest& report) {
  return continue_unless(digests_.record(server, report));
}

outcome leader::take(learner& from, touched& message) {
  if (!from.first_touch_at) from.first_touch_at = shared_.now;
  shared_.out.emplace_back(effect::touch{std::move(message.sessions)});
  return outcome::goes_on;
}

outcome leader::take(learner& from, session_claims& message) {
  if (!established() || !from.accepted())
    return drop(from, bug_reason("the learner claimed sessions before it was serving"));
  shared_.out.emplace_back(effect::session_claims{from.id, std::move(message.claims)});
  return outcome::goes_on;
}

outcome leader::members_changed() {
  if (shared_.members.record().at > shared_.log.last())
    return end_attempt("another member has a reconfiguration that this leader lacks");
  learners_.apply_members(term_.epoch);
  if (term_.phase == leader_phase::discovery) return continue_unless(discovery_.choose_epoch());
  if (!established()) return outcome::goes_on;
  commits_.advance();
  if (shared_.members.voters().is_voter(shared_.fixed.self) || hands_over())
    return propose_if_due();
  return hand_over("the leader is no longer a voter");
}

// -------------------------------------------------------------- time limits

outcome leader::tick() {
  pings_.tick();
  if (stands_alone()) return end_attempt("this leader's history differs from the ensemble's");
  transfers_.retry();
  learners_.drop_silent();
  if (!established()) return tick_before_broadcast();
  // A learner that is being synchronised, and will count then, follows no other leader. If this
  // one stepped down, it would only be elected again and restart the transfer.
  const auto supports = [this](const learner& each) {
    return each.accepted() ||
           (each.stage > learner_stage::joined && transfers_.is_vouched_for(each) &&
            shared_.now - each.transfer.advanced_at <= shared_.fixed.init_limit);
  };
  if (learners_.is_quorum(true, supports)) quorum_seen_at_ = shared_.now;
  if (shared_.now - quorum_seen_at_ > shared_.fixed.sync_limit)
    return end_attempt("the leader has had no quorum for sync_limit; check the other members and "
                       "the network");
  return propose_if_due();
}

outcome leader::tick_before_broadcast() {
  const auto waited = shared_.now - transfers_.advanced_at();
  // Servers that heard of this election join at once. The others need another election.
  if (term_.phase == leader_phase::discovery && waited > shared_.fixed.sync_limit)
    return end_attempt(discovery_.time_out());
  if (waited > shared_.fixed.init_limit)
    return end_attempt("no quorum is synchronised, and no voter has made progress for init_limit; "
                       "check the voters' disks and the network");
  if (discovery_.establish_if_accepted()) start_broadcast();  // Earlier leases may have expired.
  return outcome::goes_on;
}

// ------------------------------------------------------------------- ending

outcome leader::hand_over(const std::string& reason, server_id heir) {
  handover_.start(reason, heir);
  return propose_if_due();
}

outcome leader::lead_for(server_id pinned) {
  if (!established() || hands_over()) return outcome::goes_on;
  const auto name = formatted("server {}, the fixed leader, ", pinned.value);
  const auto* const heir = learners_.find(pinned);
  if (heir == nullptr) return end_attempt(name + "has left");
  const bool caught_up = heir->accepted() && heir->durable >= shared_.log.committed();
  return caught_up ? hand_over(name + "has caught up", pinned) : outcome::goes_on;
}

outcome leader::leave_if_handed_over() {
  if (!hands_over()) return outcome::goes_on;
  const auto next = handover_.successor(commits_.is_drained());
  if (!next) return outcome::goes_on;
  successor_ = *next;
  learners_.dismiss(handover_.reason(), successor_, stays());
  return outcome::over;
}

outcome leader::take(learner& from, const leave& message) {
  shared_.note("learner_left", formatted("server {}: {}", from.id.value, message.reason));
  learners_.remove(from);
  return outcome::goes_on;
}

outcome leader::drop(learner& target, const std::string& reason) {
  learners_.drop(target, reason);
  return outcome::goes_on;
}

outcome leader::continue_unless(const step_down& reason) {
  return reason ? end_attempt(*reason) : outcome::goes_on;
}

outcome leader::end_attempt(const std::string& reason) {
  shared_.note("leading_given_up", reason);
  // The election knows only the committed voters, so it cannot choose a pending one.
  const auto& members = shared_.members;
  if (members.is_dynamic() && !members.current_voters().is_voter(outdone_by()))
    successor_ = outdone_by();
  learners_.dismiss("the leader steps down: " + reason, successor_);
  return outcome::over;
}

void leader::describe(overview& to) const {
  to.phase = term_.phase <= leader_phase::promising ? "discovery"
             : established()                        ? "broadcast"
                                                    : "synchronization";
  to.holds_lease = pings_.holds_lease();
  to.round_trip = shared_.now - (proof_until() - shared_.fixed.proof_length());
  to.hosts = pings_.proof().hosts();
  commits_.describe(to);
  for (const auto& each : learners_.all())
    to.learners.push_back(learners_.describe(each, pings_.is_responsive(each)));
}

}  // namespace troupe::broadcast::zab
