#include "actors/broadcast/core/zab/leading/synchronizer.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

synchronizer::synchronizer(const common& shared, const leader_term& term, learner_table& learners,
                           ping_rounds& pings)
    : shared_(shared), term_(term), learners_(learners), pings_(pings), advanced_at_(shared.now) {}

void synchronizer::start(learner& to) {
  to.transfer.round_trip = shared_.now - to.transfer.advanced_at;
  const auto& theirs = to.promise.report;
  const auto point = shared_.log.common_with(theirs.ends);
  if (theirs.imported && point.at < theirs.last) return send_snapshot(to, point.at);
  // A snapshot takes the learner back to its zxid. It must therefore contain all that other servers
  // rely on the learner to have: what is committed, and what both histories share.
  const bool has_snapshot =
      term_.established() && shared_.log.last() != zxid{} && !to.joined.is_a_stranger();
  if ((to.joined.wants_snapshot && has_snapshot) || !point.known)
    return send_snapshot(to, std::max(theirs.committed, point.at));
  if (to.joined.is_a_stranger() && (point.at < theirs.committed || !may_belong_here(to)))
    return refuse_foreign_history(to);
  if (point.at < theirs.committed) {
    if (overrules_founder(to)) stands_alone_ = true;
    shared_.out.emplace_back(
        effect::alarm{"histories_contradict",
                      formatted("server {} has committed {}, but shares this leader's history only "
                                "up to {}. Copy the data directories of both servers, and report a "
                                "bug, unless one of them was restored or copied before",
                                to.id.value, to_string(theirs.committed), to_string(point.at))});
    return learners_.drop(to, "the histories contradict each other. Unless the leader steps down, "
                              "keep the learner's data directory as evidence, and start the "
                              "learner with an empty data directory");
  }
  if (point.at < theirs.last) learners_.send(to, cut{point.at});
  to.stage = learner_stage::catching_up;
  to.sent = to.durable = point.at;
  catch_up(to);
}

/// A server that ran alone shares the end of some epoch with the ensemble if it founded it or was a
/// member. Otherwise its history is foreign, and equal zxids prove nothing. Epochs after its own
/// claim came from this ensemble.
bool synchronizer::may_belong_here(const learner& subject) const {
  const auto& ours = shared_.log.ends();
  bool has_own = false;
  for (const auto end : subject.promise.report.ends) {
    if (end.epoch() > subject.joined.current_epoch) break;
    if (std::ranges::find(ours, end) != ours.end()) return true;
    has_own = true;
  }
  return !has_own;
}

/// A leader that ran alone must not overrule an ensemble that has a history.
bool synchronizer::overrules_founder(const learner& subject) const noexcept {
  return term_.was_alone && subject.votes && subject.joined.shared;
}

void synchronizer::refuse_foreign_history(learner& target) {
  learners_.drop(target, "the server has a history of its own, which this ensemble does not know. "
                         "To make it a member, give it an empty data directory");
}

void synchronizer::retry() {
  learners_.for_each([this](learner& each) {
    // Part of the range was not yet durable on the leader.
    if (each.stage == learner_stage::catching_up) catch_up(each);
    // A newer snapshot was being written, or too many were being read.
    if ((each.stage == learner_stage::installing && each.transfer.snapshot_token == 0) ||
        (each.stage == learner_stage::differing && term_.established()))
      send_snapshot(each, each.transfer.min_snapshot);
  });
}

void synchronizer::note_progress(learner& from) {
  from.transfer.advanced_at = shared_.now;
  if (from.votes) advanced_at_ = shared_.now;
}

learner* synchronizer::holder_of(std::uint64_t transfer_progress::* field, std::uint64_t token) {
  for (auto& each : learners_.all())
    if (token != 0 && each.transfer.*field == token) return &each;
  return nullptr;
}

// ------------------------------------------------------------- transactions

void synchronizer::catch_up(learner& to) {
  auto& transfer = to.transfer;
  if (transfer.range_token != 0) return;
  constexpr std::size_t max_unacked_ranges = 4;
  auto& unacked = transfer.unacked_ranges;
  std::erase_if(unacked, [&](zxid end) { return end <= to.durable; });
  constexpr milliseconds slow_pace{20};
  const bool is_distant = transfer.round_trip >= slow_pace;
  const bool reads_ahead = is_distant && !unacked.empty() && unacked.size() < max_unacked_ranges;
  if (!reads_ahead && (to.durable < to.sent || send_from_memory(to))) return;
  // Writes wait behind each range, so ranges are small. They must be larger on a slow link, and
  // once the clients write more than a range brings, or the learner would never catch up.
  const auto lag = shared_.log.last().value - to.sent.value;
  if (lag >= std::exchange(transfer.lag, lag)) transfer.outrun = true;
  const std::size_t factor = is_distant || transfer.pace >= slow_pace || transfer.outrun ? 4 : 1;
  transfer.range_token = ++shared_.last_token;
  shared_.out.emplace_back(
      effect::read_range{transfer.range_token, to.sent, factor * shared_.fixed.range_bytes});
}

/// Returns false if the learner's next transactions are not in memory.
bool synchronizer::send_from_memory(learner& to) {
  auto rest = shared_.log.after(to.sent);
  if (!rest) return false;
  to.transfer.unacked_ranges.clear();
  // More follows when the learner has stored these, because a link with a long queue is closed.
  const auto max_bytes = 8 * shared_.fixed.message_bytes;
  std::size_t bytes = 0;
  for (auto& part : learners_.in_messages(*std::move(rest))) {
    const bool is_oversized = part.txns.front().body.size() > shared_.fixed.message_bytes;
    to.transfer.entries_sent = true;
    to.sent = part.txns.back().zxid;
    for (const auto& txn : part.txns)
      bytes += txn.body.size();
    learners_.send(to, std::move(part));
    if (is_oversized || bytes >= max_bytes) break;
  }
  if (to.sent < shared_.log.last()) return true;
  to.stage = learner_stage::streaming;
  learners_.release_snapshot(to);
  if (is_vouched_for(to)) {
    request_hash(to);
  } else {
    to.transfer.awaits_vouching = true;
    if (term_.established()) pings_.request_round();
  }
  return true;
}

void synchronizer::range_read(std::uint64_t token, zxid after, std::vector<encoded_txn> txns,
                              bool gone) {
  auto* const to = holder_of(&transfer_progress::range_token, token);
  if (to == nullptr) return;
  to->transfer.range_token = 0;
  if (!gone && txns.empty()) return;  // The range is not durable yet; `retry` asks again.
  if (gone || after != to->sent) {
    // The log begins after a snapshot. If it was trimmed during the transfer, the learner rejoins.
    if (!to->transfer.entries_sent) return send_snapshot(*to, to->sent);
    return learners_.drop(*to, "the leader's log no longer reaches back to the learner's history");
  }
  to->transfer.entries_sent = true;
  to->sent = txns.back().zxid;
  for (auto& part : learners_.in_messages(std::move(txns)))
    learners_.send(*to, std::move(part));
  // The transactions in memory may be gone when the learner has stored this range.
  if (send_from_memory(*to)) return;
  to->transfer.unacked_ranges.push_back(to->sent);
  catch_up(*to);
}

void synchronizer::range_stored(learner& from) {
  from.transfer.pace = shared_.now - from.transfer.advanced_at;
  note_progress(from);
  catch_up(from);
}

// ---------------------------------------------------------------- snapshots

void synchronizer::send_snapshot(learner& to, zxid at_least) {
  if (to.joined.is_a_stranger()) return refuse_foreign_history(to);
  learners_.release_snapshot(to);
  to.stage = learner_stage::installing;
  to.sent = to.durable = {};
  to.transfer.chunks = {};
  to.transfer.min_snapshot = at_least;
  to.transfer.snapshot_token = ++shared_.last_token;
  shared_.out.emplace_back(effect::read_snapshot{to.transfer.snapshot_token, at_least});
}

void synchronizer::snapshot_read(std::uint64_t token, snapshot_part part) {
  auto* const to = holder_of(&transfer_progress::snapshot_token, token);
  if (to == nullptr) return;
  if (const auto* none = std::get_if<no_snapshot>(&part)) {
    to->transfer.snapshot_token = 0;  // Storage holds nothing to release.
    // A chunk that is missing in the middle cannot be read again.
    if (!none->later || to->sent != zxid{})
      learners_.drop(
          *to,
          "the leader cannot read a snapshot for the learner; check the leader's log and disk");
  } else if (const auto* begin = std::get_if<snapshot_begin>(&part)) {
    to->sent = begin->at;
    to->durable = {};
    to->transfer.chunks.sent(0);
    learners_.send(*to, *begin);
    read_chunk(*to);
  } else if (auto* chunk = std::get_if<snapshot_chunk>(&part)) {
    to->transfer.chunks.sent(chunk->bytes.size());
    learners_.send(*to, std::move(*chunk));
    read_chunk(*to);
  } else {
    // The transfer continues when the learner reports the snapshot as durable. The token keeps the
    // log after the snapshot until that has been sent.
    to->stage = learner_stage::catching_up;
    to->transfer.snapshot_sent = true;
    learners_.send(*to, snapshot_end{to->transfer.chunks.chunks_sent()});
  }
}

void synchronizer::read_chunk(learner& to) {
  if (!to.transfer.chunks.begin_read()) return;
  TROUPE_CHECK(to.stage == learner_stage::installing && to.transfer.snapshot_token != 0,
               "a leader reads chunks only of a snapshot that it holds");
  shared_.out.emplace_back(effect::next_snapshot_chunk{to.transfer.snapshot_token});
}

void synchronizer::chunk_stored(learner& from) {
  if (!from.transfer.chunks.acknowledge())
    return learners_.drop(
        from, bug_reason("the learner acknowledged a snapshot chunk that was not sent"));
  note_progress(from);
  read_chunk(from);
}

// --------------------------------------------------------------- acceptance

/// Whether the learner may get the `member` flag, and count. A server that lost its directory may
/// have promised a later epoch, and counted for that leader. It is the only server that can have
/// forgotten that promise. So if a quorum without it still follows this leader after it joined, the
/// later leader has no quorum. Only learners that have accepted this epoch vouch. At the start of
/// an ensemble, no server can have forgotten anything.
bool synchronizer::is_vouched_for(const learner& subject) const {
  // A newer leader may have promoted an observer.
  const bool may_vote = subject.votes || shared_.members.is_published();
  return !may_vote || subject.joined.member || subject.promise.seen_empty ||
         (subject.joined.backs_founder && term_.was_alone && !shared_.founding.has_ensemble) ||
         (subject.promise.backs_founder && term_.founding && term_.phase < leader_phase::sharing) ||
         pings_.confirmed() >= subject.pings.first;
}

void synchronizer::resume_vouched() {
  for (auto& each : learners_.all())
    if (each.transfer.awaits_vouching && is_vouched_for(each)) request_hash(each);
}

/// Only the durable history has a hash. The message with the hash gives the learner its flag.
void synchronizer::request_hash(learner& to) {
  to.transfer.awaits_vouching = false;
  to.transfer.hash_token = ++shared_.last_token;
  shared_.out.emplace_back(effect::locate{to.transfer.hash_token, shared_.log.durable()});
}

void synchronizer::hash_read(std::uint64_t token, zxid at, std::optional<std::uint64_t> hash) {
  auto* const to = holder_of(&transfer_progress::hash_token, token);
  if (to == nullptr) return;
  to->transfer.hash_token = 0;
  learners_.send(*to, new_leader{term_.epoch, hash ? at : zxid{}, hash.value_or(0)});
}

/// A quorum decides which history is right. The learner waits until a quorum has the leader's. If a
/// quorum differs instead, the leader is the one to be repaired.
step_down synchronizer::hash_differs(learner& from) {
  if (from.stage != learner_stage::streaming) {
    learners_.drop(from, bug_reason("the learner disputed a history that was not sent"));
    return {};
  }
  from.stage = learner_stage::differing;
  from.transfer.min_snapshot = from.sent;
  if (term_.established()) {
    send_snapshot(from, from.sent);
    return {};
  }
  const auto differs = [](const learner& each) { return each.stage == learner_stage::differing; };
  if (!overrules_founder(from) && !learners_.is_quorum(false, differs)) return {};
  stands_alone_ = true;
  const std::string reason = "this leader's history differs from the ensemble's";
  shared_.out.emplace_back(effect::alarm{
      "histories_differ",
      reason + "; it stops leading. Report a bug, unless a data directory was restored or copied"});
  return reason;
}

bool synchronizer::accepted(learner& from, const leader_accepted& message) {
  if (from.stage != learner_stage::streaming || from.transfer.awaits_vouching ||
      message.epoch != term_.epoch) {
    learners_.drop(from, bug_reason("the learner accepted a history that was not sent"));
    return false;
  }
  from.stage = learner_stage::accepted;
  from.free_from = shared_.now + std::clamp(message.bound, nanoseconds{0}, longest_lease);
  return true;
}

void synchronizer::let_serve(learner& to) {
  // The learner's history has counted, but its tree is corrupt. A snapshot as new as that history
  // is possible only now that all of it is committed.
  if (to.joined.wants_snapshot && to.promise.report.last != zxid{} && !to.transfer.snapshot_sent)
    return learners_.drop(to, "the learner must join again for a snapshot");
  pings_.send_ping(to);  // The learner must begin with a proof.
  learners_.send(to, commit{shared_.log.committed(), {}});
}

}  // namespace troupe::broadcast::zab
