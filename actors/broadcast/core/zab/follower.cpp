#include "actors/broadcast/core/zab/follower.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

follower::follower(common shared, server_id leader, std::uint64_t conversation, bool has_restarted)
    : shared_(shared), leader_(leader), conversation_(conversation), has_restarted_(has_restarted),
      began_(shared.now), heard_(shared.now) {}

outcome follower::link_up(server_id peer) {
  if (peer != leader_) return outcome::goes_on;
  if (joined_) return give_up("the link to the leader was replaced");
  join();
  return outcome::goes_on;
}

outcome follower::link_down(server_id peer) {
  if (peer != leader_ || !joined_) return outcome::goes_on;
  shared_.note("leader_lost", "the link to the leader is down");
  return outcome::over;
}

outcome follower::received(server_id from, message& message) {
  if (from != leader_ || message.conversation != conversation_) return outcome::goes_on;
  heard_ = shared_.now;
  // This program marks its directory with at least `min_level`, whatever the leader's level is.
  const auto required = std::max(message.required_level, min_level);
  // Only a server that has its leader's history may conclude that its own requires less.
  // A leader of a higher level than this program's sends nothing but its refusal.
  if (required <= shared_.fixed.offer.program &&
      (required > shared_.required_level || (serving() && is_in_order(message))))
    shared_.required_level = required;
  return std::visit([this](auto& one) { return take(one); }, message.body);
}

bool follower::is_in_order(const message& message) const {
  const auto* const asked = std::get_if<ping>(&message.body);
  return asked == nullptr || asked->last <= shared_.log.last();
}

outcome follower::tick() {
  if (shared_.now - heard_ > shared_.fixed.sync_limit && phase_ == phase::broadcast)
    return give_up("the leader was silent for sync_limit; check that server and the network");
  if (shared_.now - heard_ > shared_.fixed.init_limit)
    return give_up("the leader was silent for init_limit; check that server and the network, or "
                   "raise init_limit");
  return outcome::goes_on;
}

outcome follower::take(const leave& message) {
  shared_.note("leader_lost", "the leader reports: " + message.reason);
  shared_.granted.release(leader_);  // it has forgotten this server, and with it what it granted
  // Whoever is named must be there, or nobody would be heard of before a time limit.
  // This server may not have received the reconfiguration that makes the successor a voter.
  if (shared_.members.is_published() || shared_.members.voters().is_voter(message.successor))
    successor_ = message.successor;
  leader_stays_ = message.stays;
  return outcome::over;
}

outcome follower::give_up(const std::string& reason) {
  shared_.note("leader_lost", reason);
  say(leave{reason, {}});
  return outcome::over;
}

void follower::describe(overview& to) const {
  to.phase = phase_ <= phase::promising  ? "discovery"
             : phase_ <= phase::accepted ? "synchronization"
                                         : "broadcast";
  to.leader_silence = shared_.now - heard_;
  to.round_trip = shared_.now - std::max(answered_pong_at_, began_);
  const auto& log = shared_.log;
  to.lag = transactions_between(log.ends(), log.committed(), log.last());
}

// ----------------------------------------------------------------- discovery
//
// From the moment of its promise, the learner ignores leaders of earlier epochs.

void follower::join() {
  joined_ = true;
  const auto& known = shared_.epochs;
  say(zab::join{known.accepted, known.current, shared_.log.durable(),
                known.member && shared_.doubts != doubt::history, shared_.doubts != doubt::none,
                known.shared, shared_.fixed.offer, known.backs_founder(), has_restarted_});
}

outcome follower::take(const new_epoch& message) {
  if (phase_ != phase::discovery) return give_up(bug_reason("the leader proposed an epoch twice"));
  // Promises of those who do not vote keep nobody from leading.
  const bool votes = shared_.members.voters().is_voter(shared_.fixed.self);
  const auto oldest = votes ? shared_.epochs.accepted : shared_.epochs.current;
  if (message.epoch < oldest)
    return give_up("the leader's epoch is older than one that this server has promised");
  epoch_ = message.epoch;
  if (message.epoch <= shared_.epochs.accepted) {
    promise(true);
    return outcome::goes_on;
  }
  // The promise is on the disk before anybody hears of it (ZOOKEEPER-335, 1081, 2307).
  phase_ = phase::promising;
  const auto& known = shared_.epochs;
  shared_.out.emplace_back(effect::write_epochs{
      zab::epochs{message.epoch, known.current, known.member || message.first_start, known.shared,
                  known.offered || (message.founding && known.current == 0)}});
  return outcome::goes_on;
}

void follower::promise(bool again) {
  TROUPE_CHECK(shared_.epochs.accepted >= epoch_, "ZAB 2: a learner reports only a stored promise");
  phase_ = phase::synchronization;
  const auto& log = shared_.log;
  // The history that is told is the durable one: nothing was appended since it became so, because
  // a server looks for a leader only when its log is at rest.
  say(epoch_promised{epoch_, again, shared_.epochs.current, log.durable(), log.committed(),
                     log.ends(), log.is_imported()});
  said_durable_ = log.durable();
}

outcome follower::epochs_written() {
  if (phase_ == phase::promising) {
    promise(false);
    return outcome::goes_on;
  }
  TROUPE_CHECK(phase_ == phase::claiming,
               "ZAB 11: a learner is notified only of its own disk writes");
  TROUPE_CHECK(shared_.epochs.current == epoch_, "ZAB 2: a learner reports only a stored claim");
  TROUPE_CHECK(shared_.epochs.member, "ZAB 9: a learner counts only with the member flag");
  phase_ = phase::accepted;
  say(leader_accepted{epoch_, shared_.granted.left_for(leader_, shared_.now), shared_.now});
  say_durable();
  return outcome::goes_on;
}

// ----------------------------------------------------------- synchronisation
//
// The learner stores the leader's history, and only then claims the epoch.

outcome follower::take(const cut& message) {
  if (phase_ != phase::synchronization || history_complete_ || appended_ ||
      installing_ != installation::none)
    return give_up(bug_reason("the leader requested a truncation at the wrong time"));
  if (!shared_.log.cut(message.after)) {
    shared_.out.emplace_back(
        effect::diverged{formatted("the leader requested a truncation after {}, but that zxid is "
                                   "missing here or precedes this server's last commit, {}",
                                   to_string(message.after), to_string(shared_.log.committed()))});
    return give_up("the histories contradict each other");
  }
  ++cutting_;
  shared_.out.emplace_back(effect::truncate{message.after});
  said_durable_ = std::min(said_durable_, message.after);
  return outcome::goes_on;
}

outcome follower::truncated() {
  if (cutting_ > 0) --cutting_;
  claim_when_durable();
  return outcome::goes_on;
}

outcome follower::take(const new_leader& message) {
  if (phase_ != phase::synchronization || history_complete_ || message.epoch != epoch_ ||
      installing_ != installation::none)
    return give_up(bug_reason("the leader began its epoch at the wrong time"));
  if (message.at > shared_.log.last())
    return give_up(bug_reason("the leader compared transactions that it has not sent"));
  history_complete_ = true;
  claimed_ = message;
  begins_with_ = shared_.log.last();
  claim_when_durable();
  return outcome::goes_on;
}

void follower::claim_when_durable() {
  if (phase_ != phase::synchronization || !history_complete_ || cutting_ > 0) return;
  if (shared_.log.durable() < begins_with_) return;
  if (claimed_.at == zxid{}) return claim();
  phase_ = phase::comparing;
  locating_ = ++shared_.last_token;
  shared_.out.emplace_back(effect::locate{locating_, claimed_.at});
}

/// The same past at the same point, or the histories differ, which no lost message and no crash
/// explains (ZOOKEEPER-1154). Whose is right, the leader learns from the others.
void follower::located(std::uint64_t token, std::optional<std::uint64_t> hash) {
  if (phase_ != phase::comparing || token != locating_) return;
  if (!hash || *hash == claimed_.history_hash) return claim();
  phase_ = phase::synchronization;
  history_complete_ = false;
  differs_ = true;
  cut_leaders_entries();
  shared_.out.emplace_back(effect::alarm{
      "histories_differ",
      formatted("this server's history up to {} differs from that of the leader, server {}; report "
                "a bug, unless a data directory was restored or copied",
                to_string(claimed_.at), leader_.value)});
  say(history_differs{});
}

/// If the snapshot never comes, the other history's transactions must not stay on top of this one.
/// Like every cut, this one waits until the disk has answered all appends.
void follower::cut_leaders_entries() {
  auto& log = shared_.log;
  if (!differs_ || !appended_ || installing_ != installation::none || log.durable() != log.last() ||
      log.last() == own_end_ || !log.cut(own_end_))
    return;
  ++cutting_;
  shared_.out.emplace_back(effect::truncate{own_end_});
  said_durable_ = std::min(said_durable_, own_end_);
}

void follower::claim() {
  TROUPE_CHECK(cutting_ == 0 && shared_.log.durable() >= begins_with_,
               "ZAB 2: a learner stores the history before its claim");
  phase_ = phase::claiming;
  shared_.out.emplace_back(
      effect::write_epochs{zab::epochs{shared_.epochs.accepted, epoch_, true, true}});
}

// ----------------------------------------------------------------- snapshots
//
// The leader's snapshot replaces the history and the tree (ZooKeeper's SNAP). The old history stays
// until the new one is complete.

outcome follower::take(const snapshot_begin& message) {
  if (phase_ != phase::synchronization || history_complete_ || (appended_ && !differs_) ||
      installing_ != installation::none)
    return give_up(bug_reason("the leader sent a snapshot at the wrong time"));
  if ((message.at < shared_.log.committed() && !shared_.log.is_imported()) ||
      message.at.epoch() > shared_.epochs.accepted)
    return give_up(formatted("the leader's snapshot at {} is older than this server's last commit, "
                             "or from an epoch that this server has not promised",
                             to_string(message.at)));
  installing_ = installation::pieces;
  chunks_ = {};
  const auto last = shared_.log.last();
  shared_.out.emplace_back(effect::install_begin{
      message, differs_ || shared_.doubts == doubt::history,
      shared_.log.is_imported() && last.epoch() == message.at.epoch() && last < message.at});
  return outcome::goes_on;
}

outcome follower::take(snapshot_chunk& message) {
  if (installing_ != installation::pieces || !chunks_.add(std::move(message.bytes)))
    return give_up(bug_reason("the leader sent a snapshot chunk at the wrong time"));
  return store_next_chunk();
}

outcome follower::take(const snapshot_end& message) {
  if (installing_ != installation::pieces || !chunks_.add(message))
    return give_up(bug_reason("the leader ended a snapshot of which a part is missing"));
  return store_next_chunk();
}

outcome follower::store_next_chunk() {
  if (auto chunk = chunks_.take()) {
    shared_.out.emplace_back(effect::install_chunk{*std::move(chunk)});
  } else if (chunks_.is_complete()) {
    installing_ = installation::completing;
    shared_.out.emplace_back(effect::install_end{});
  }
  return outcome::goes_on;
}

outcome follower::install_progress(bool failed) {
  if (installing_ == installation::none) return outcome::goes_on;
  if (failed) {
    installing_ = installation::none;
    return give_up("this server cannot store the leader's snapshot; see installation_given_up in "
                   "its log");
  }
  if (installing_ != installation::pieces) return outcome::goes_on;
  say(snapshot_taken{});
  chunks_.stored();
  return store_next_chunk();
}

outcome follower::installed() {
  if (installing_ != installation::completing) return outcome::goes_on;
  installing_ = installation::none;
  differs_ = false;
  said_durable_ = shared_.log.durable();
  say(durable{said_durable_});
  return outcome::goes_on;
}

// ----------------------------------------------------------------- broadcast

outcome follower::take(entries& message) {
  if (phase_ < phase::synchronization)
    return give_up(bug_reason("the leader sent transactions before its epoch"));
  if (installing_ != installation::none)
    return give_up(bug_reason("the leader sent transactions before the end of its snapshot"));
  if (differs_) return outcome::goes_on;  // The leader sends them again behind its snapshot.
  // As a leader, this server could choose an epoch that does not follow such a history.
  if (!message.txns.empty() && message.txns.back().zxid.epoch() > shared_.epochs.accepted)
    return give_up(
        bug_reason("the leader sent transactions of an epoch that this server has not promised"));
  if (!appended_) own_end_ = shared_.log.last();
  if (!shared_.log.append(message.txns))
    return give_up(bug_reason("the leader's transactions have a gap"));
  appended_ = true;
  shared_.out.emplace_back(effect::append{std::move(message.txns), shared_.log.committed()});
  return outcome::goes_on;
}

outcome follower::persisted() {
  cut_leaders_entries();
  claim_when_durable();
  say_durable();
  return outcome::goes_on;
}

/// While the leader synchronises this server, it sends more only after it heard that what it sent
/// is durable; what counts towards a quorum is for the leader to decide.
void follower::say_durable() {
  const auto durable_here = shared_.log.durable();
  if (phase_ < phase::synchronization || cutting_ > 0 || durable_here <= said_durable_) return;
  // What the leader is about to replace counts for nothing.
  if (differs_ || installing_ != installation::none) return;
  said_durable_ = durable_here;
  say(durable{durable_here});
}

outcome follower::take(commit& message) {
  if (phase_ < phase::accepted)
    return give_up(
        bug_reason("the leader sent a commit before this server had accepted its history"));
  if (message.through > shared_.log.last())
    return give_up(bug_reason("the leader committed transactions that it had not sent"));
  const bool begins = phase_ == phase::accepted;
  auto committed = shared_.log.commit(message.through);
  std::vector<proposal> due;
  due.reserve(committed.size() + message.verdicts.size());
  auto refusal = message.verdicts.begin();
  for (auto& txn : committed) {
    for (; refusal != message.verdicts.end() && refusal->after < txn.zxid; ++refusal)
      due.emplace_back(std::move(*refusal));
    due.emplace_back(std::move(txn));
  }
  due.insert(due.end(), std::make_move_iterator(refusal),
             std::make_move_iterator(message.verdicts.end()));
  if (!due.empty()) shared_.out.emplace_back(effect::deliver{std::move(due)});
  if (begins) {
    phase_ = phase::broadcast;
    shared_.out.emplace_back(effect::settled{leader_, epoch_});
    shared_.out.emplace_back(effect::serving{true, false, proof_until_});
  }
  return outcome::goes_on;
}

void follower::digested(const tree_digest& mine) {
  if (serving()) say(mine);
}

outcome follower::take(const tree_differs& message) {
  if (!serving())
    return give_up(bug_reason("the leader compared trees before this server was serving"));
  distrusts_tree_ = true;
  shared_.out.emplace_back(effect::alarm{
      "trees_differ",
      formatted("this server's tree differs from a quorum's at {}; the leader sends a snapshot. "
                "Report a bug, unless a data directory was restored or copied",
                to_string(message.at))});
  return give_up("this server joins again to receive a snapshot");
}

/// Only a leader that is established is granted something; see `grant`.
outcome follower::take(const ping& message) {
  const auto bound = serving() ? shared_.fixed.lease : nanoseconds{0};
  if (bound > nanoseconds{0}) shared_.granted.give(leader_, shared_.now + bound);
  if (message.proof) take_share(*message.proof);
  say_urgently(
      pong{message.number, bound, std::exchange(load_advanced_, false), false, shared_.now});
  return outcome::goes_on;
}

void follower::take_share(const proof_share& share) {
  if (share.pong_sent_at > shared_.now) return;
  answered_pong_at_ = std::max(answered_pong_at_, share.pong_sent_at);
  if (share.remaining <= nanoseconds{0}) return;
  const auto end = share.pong_sent_at + std::min(share.remaining, shared_.fixed.proof_length());
  if (end <= proof_until_) return;
  proof_until_ = end;
  if (serving()) shared_.out.emplace_back(effect::proven{end});
}

/// A claim that moves a session must follow the forwarded writes of its earlier connections.
void follower::ask_claims(std::vector<session_claim> claims) {
  const bool moves_nothing = std::ranges::all_of(
      claims, [](const session_claim& claim) { return claim.timeout == session_claim::only_asks; });
  if (moves_nothing) return say_urgently(session_claims{std::move(claims)});
  say(session_claims{std::move(claims)});
}

outcome follower::take(session_answers& message) {
  if (phase_ != phase::broadcast)
    return give_up(bug_reason("the leader sent an answer before this server was serving"));
  shared_.out.emplace_back(effect::session_answers{std::move(message.answers)});
  return outcome::goes_on;
}

outcome follower::take(sessions_moved& message) {
  if (phase_ != phase::broadcast)
    return give_up(bug_reason("the leader sent session updates before this server was serving"));
  shared_.out.emplace_back(effect::sessions_moved{std::move(message.sessions)});
  return outcome::goes_on;
}

}  // namespace troupe::broadcast::zab
