#include "actors/broadcast/core/zab/leading/epoch_discovery.hpp"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {
namespace {

constexpr const char* needs_all_voters =
    "the founding of the ensemble was interrupted, and continues when all voters are present; "
    "start the missing members";

/// A server's claim, and the end of its history.
struct position {
  std::uint32_t current_epoch = 0;
  zxid last;
};

position position_of(const join& report) { return {report.current_epoch, report.last}; }

/// Whether a server with the `shared` flag proves that an ensemble has begun without the founder.
/// It does not if it has only accepted the founder's history, in an attempt that was interrupted.
bool shows_ensemble(position server, position founder) {
  if (server.current_epoch == 0) return false;  // The flag is stored before the claim.
  return server.last > founder.last || server.current_epoch > founder.current_epoch ||
         server.current_epoch <= founder.last.epoch();
}

}  // namespace

epoch_discovery::epoch_discovery(const common& shared, leader_term& term, learner_table& learners,
                                 ping_rounds& pings)
    : shared_(shared), term_(term), learners_(learners), pings_(pings) {}

step_down epoch_discovery::begin() {
  term_.was_alone = shared_.epochs.founds();
  shared_.founding.has_ensemble = false;
  if (term_.was_alone && shared_.epochs.offered) shared_.founding.was_interrupted = true;
  term_.founding = may_found();
  return choose_epoch();  // The leader may be a quorum by itself.
}

step_down epoch_discovery::joined(const learner& from) {
  if (term_.was_alone && !term_.established()) {
    auto& evidence = shared_.founding;
    if (from.votes && from.joined.shared && from.joined.current_epoch > 0) {
      if (shows_ensemble(position_of(from.joined), {shared_.epochs.current, shared_.log.last()}))
        evidence.has_ensemble = true;
      else
        evidence.was_interrupted = true;
    }
    const auto present = std::ranges::count_if(learners_.all(), &learner::votes);
    if (std::cmp_greater_equal(present + 1, shared_.members.voters().voters().size()))
      has_met_all_voters_ = true;
    const bool was_founding = std::exchange(term_.founding, may_found());
    // Promises of empty servers no longer count, and some may have been counted.
    if (was_founding && !term_.founding && term_.phase != leader_phase::discovery)
      return evidence.has_ensemble ? "the ensemble has already been founded" : needs_all_voters;
  }
  if (term_.phase == leader_phase::discovery) return choose_epoch();
  // The voter promised that epoch to a candidate that failed, and cannot follow an earlier one.
  // Without a newer epoch it could never join.
  if (from.votes && from.joined.accepted_epoch > term_.epoch)
    return formatted("server {} has promised a later epoch", from.id.value);
  if (term_.phase > leader_phase::proposing_epoch) request_promise(from);
  return {};
}

/// The followers of an interrupted attempt may have begun the ensemble without this server, and one
/// of them may have lost its directory since. Only a report from every voter rules that out.
bool epoch_discovery::may_found() const noexcept {
  const auto& evidence = shared_.founding;
  return term_.was_alone && !evidence.has_ensemble &&
         (!evidence.was_interrupted || has_met_all_voters_);
}

/// See `epochs::backs_founder`.
bool epoch_discovery::has_backed_founder(const learner& subject) const noexcept {
  return subject.joined.backs_founder && term_.was_alone && !shared_.founding.has_ensemble;
}

/// Whether an empty server is known to have lost no transaction. After an interruption, each voter
/// must have promised since that server joined: a voter that only seems connected may have left,
/// and begun the ensemble with it.
bool epoch_discovery::counts_for_founder(const learner& subject) const noexcept {
  if (!term_.founding || !shared_.founding.was_interrupted) return term_.founding;
  const auto promised = std::ranges::count_if(learners_.all(), [](const learner& each) {
    return each.votes && each.stage >= learner_stage::promised;
  });
  return subject.promise.joined_before_epoch &&
         std::cmp_greater_equal(promised + 1, shared_.members.voters().voters().size());
}

/// All voters are present, and none has a transaction or a claim. Some have the `member` flag if an
/// earlier first start was interrupted. Claims follow promises, so from the first claim on a quorum
/// has the flag.
bool epoch_discovery::is_first_start() const {
  const auto& voters = shared_.members.voters();
  const bool is_empty = shared_.epochs.current == 0 && shared_.log.last() == zxid{};
  std::size_t empty = is_empty && voters.is_voter(shared_.fixed.self) ? 1 : 0;
  for (const auto& each : learners_.all())
    if (each.votes && each.joined.current_epoch == 0 && each.joined.last == zxid{}) ++empty;
  return !shared_.members.is_dynamic() && empty == voters.voters().size();
}

/// A founder has everything that was ever committed, so empty servers have forgotten nothing. Their
/// promises count, but do not give them the `member` flag: if the founder were lost now, they must
/// not begin without it.
step_down epoch_discovery::choose_epoch() {
  const auto& own = shared_.epochs;
  const bool first_start = is_first_start();
  const auto counts = [this](const learner& each) {
    return term_.founding || each.joined.member || has_backed_founder(each);
  };
  if (!first_start && !learners_.is_quorum(own.member, counts)) return {};
  auto newest = own.accepted;
  for (const auto& each : learners_.all())
    newest = std::max(newest, each.joined.accepted_epoch);
  if (newest == std::numeric_limits<std::uint32_t>::max())
    return "the last possible epoch, 0xffffffff, has been used; report this as a bug";
  for (auto& each : learners_.all()) {
    each.promise.seen_empty = first_start;
    each.promise.joined_before_epoch = true;
  }
  shared_.founding.awaited.clear();
  term_.epoch = newest + 1;
  // The epoch is durable before any learner hears of it, so that no two leaders use it.
  store(leader_phase::proposing_epoch,
        {term_.epoch, own.current, own.member || first_start, own.shared, own.offered});
  return {};
}

std::string epoch_discovery::time_out() {
  outdone_by_ = founder();
  auto& evidence = shared_.founding;
  evidence.awaited.clear();
  if (term_.was_alone && evidence.was_interrupted && !evidence.has_ensemble) {
    for (const auto voter : shared_.members.voters().voters())
      if (voter != shared_.fixed.self && !learners_.find(voter)) evidence.awaited.push_back(voter);
    return needs_all_voters;
  }
  std::string reason = "no quorum joined within sync_limit";
  if (shared_.members.is_dynamic() && shared_.members.has_pending())
    reason += "; an unfinished change of the members needs a quorum of the old voters and a "
              "quorum of the new voters";
  return reason + "; check the other members and the network";
}

/// Returns the voter that has run alone, if no ensemble has begun yet. Only that voter can form a
/// quorum with empty servers.
server_id epoch_discovery::founder() const {
  const learner* found = nullptr;
  for (const auto& each : learners_.all())
    if (each.votes && each.joined.is_a_stranger()) found = &each;
  if (found == nullptr) return {};
  const auto offered = position_of(found->joined);
  const auto& own = shared_.epochs;
  if (own.member && (!own.shared || shows_ensemble({own.current, shared_.log.last()}, offered)))
    return {};
  const bool has_begun = std::ranges::any_of(learners_.all(), [&](const learner& each) {
    return each.votes && each.joined.shared && shows_ensemble(position_of(each.joined), offered);
  });
  return has_begun ? server_id{} : found->id;
}

void epoch_discovery::request_promise(const learner& from) const {
  // No ensemble can begin before the founder's first claim.
  const bool founding =
      term_.founding && !shared_.founding.was_interrupted && term_.phase <= leader_phase::claiming;
  learners_.send(from, new_epoch{term_.epoch, from.promise.seen_empty, founding && from.votes});
}

bool epoch_discovery::expects(const learner& from, const epoch_promised& report) const noexcept {
  return term_.phase >= leader_phase::promising && from.stage == learner_stage::joined &&
         report.epoch == term_.epoch;
}

step_down epoch_discovery::promised(learner& from, epoch_promised report) {
  // Before its claim, the leader must not truncate a longer history, and lets that voter lead.
  // After the claim, a quorum stands behind the leader's history.
  const bool before_claim = term_.phase == leader_phase::promising;
  if (before_claim && outranks_leader(from, report)) {
    outdone_by_ = best_candidate();
    return formatted("server {} has a newer history", from.id.value);
  }
  from.stage = learner_stage::promised;
  from.promise.is_new = !report.again;
  from.promise.last_ping = pings_.last();
  from.promise.report = std::move(report);
  return before_claim ? claim_if_promised() : step_down{};
}

bool epoch_discovery::outranks_leader(const learner& subject, const epoch_promised& report) const {
  return subject.votes && subject.joined.member &&
         std::tuple{report.current_epoch, report.last} >
             std::tuple{shared_.epochs.current, shared_.log.last()};
}

/// Compares what the voters reported when they joined. A server with a corrupt tree must not lead,
/// not even briefly.
server_id epoch_discovery::best_candidate() const {
  std::tuple<std::uint32_t, zxid, server_id> best;
  for (const auto& each : learners_.all())
    if (each.votes && each.joined.member && !each.joined.wants_snapshot)
      best = std::max(best, std::tuple{each.joined.current_epoch, each.joined.last, each.id});
  return std::get<server_id>(best);
}

/// A repeated promise does not count, because the first may have gone to another candidate.
bool epoch_discovery::promise_counts(const learner& subject) const noexcept {
  return subject.promise.is_new && (subject.joined.member || subject.promise.seen_empty ||
                                    counts_for_founder(subject) || has_backed_founder(subject));
}

/// Whether each server of some quorum has answered after all of them had promised. A server that
/// lost its directory in between may still seem connected. It could count again at an older leader,
/// vouched for by servers that promise this epoch only later (`synchronizer::is_vouched_for`).
/// A learner that forms a quorum with the leader alone needs no ping: it promised last.
bool epoch_discovery::quorum_remembers_promises() const {
  const bool own = shared_.epochs.member;
  if (learners_.is_quorum(own, [](const learner&) { return false; })) return true;
  return std::ranges::any_of(learners_.all(), [&](const learner& last) {
    const auto round = last.promise.last_ping + 1;  // The first ping after that promise.
    const auto alone = [&](const learner& each) { return &each == &last && promise_counts(each); };
    const auto answered_since = [&](const learner& each) {
      return promise_counts(each) && each.promise.last_ping < round && each.pings.answered >= round;
    };
    return learners_.is_quorum(own, alone) || learners_.is_quorum(own, answered_since);
  });
}

step_down epoch_discovery::claim_if_promised() {
  const bool own = shared_.epochs.member;
  if (!learners_.is_quorum(own, [this](const learner& each) { return promise_counts(each); })) {
    // Waiting does not turn a repeated promise into a new one. A later epoch does.
    const bool needs_later_epoch = learners_.is_quorum(own, [this](const learner& each) {
      return promise_counts(each) || (each.stage == learner_stage::promised &&
                                      (each.joined.member || has_backed_founder(each)));
    });
    if (!needs_later_epoch) return {};
    return formatted("a voter had already promised epoch {}", term_.epoch);
  }
  if (!quorum_remembers_promises()) {
    const auto is_unpinged = [this](const learner& each) {
      return promise_counts(each) && each.promise.last_ping == pings_.last();
    };
    if (std::ranges::any_of(learners_.all(), is_unpinged)) pings_.ping_all();
    return {};
  }
  for (const auto& each : learners_.all())
    TROUPE_CHECK(!outranks_leader(each, each.promise.report),
                 "ZAB 5: no voter that has promised has a newer history than the leader");
  // The log was at rest when this server was elected.
  TROUPE_CHECK(shared_.log.durable() == shared_.log.last(),
               "ZAB 2: a leader stores its history before its claim");
  // From the claim on, the followers can begin the ensemble without the founder. An empty server
  // that joins later may have been one of them.
  for (auto& each : learners_.all())
    each.promise.backs_founder = counts_for_founder(each);
  store(leader_phase::claiming,
        {term_.epoch, term_.epoch, true, !term_.was_alone, term_.was_alone});
  return {};
}

/// A server that is bound to an earlier leader does not count yet. That leader may still answer by
/// its lease, and would miss what this one commits.
bool epoch_discovery::establish_if_accepted() {
  const auto now = shared_.now;
  const bool is_free = shared_.granted.left_for(shared_.fixed.self, now) == nanoseconds{0};
  const auto counts = [now](const learner& each) {
    return each.accepted() && now >= each.free_from;
  };
  if (term_.phase != leader_phase::synchronization || !learners_.is_quorum(is_free, counts))
    return false;
  // From now on the others can continue without a founder. It must store that before it commits
  // anything with them.
  if (shared_.epochs.shared)
    term_.phase = leader_phase::broadcast;
  else
    store(leader_phase::sharing, {term_.epoch, term_.epoch, true, true});
  return term_.established();
}

void epoch_discovery::store(leader_phase next, const epochs& record) {
  term_.phase = next;
  shared_.out.emplace_back(effect::write_epochs{record});
}

step_down epoch_discovery::epochs_written() {
  const auto& stored = shared_.epochs;
  if (term_.phase == leader_phase::proposing_epoch) {
    TROUPE_CHECK(stored.accepted == term_.epoch,
                 "ZAB 1: a leader stores its promise before it proposes the epoch");
    term_.phase = leader_phase::promising;
    for (const auto& each : learners_.all())
      request_promise(each);
    return claim_if_promised();
  }
  const bool claims = term_.phase == leader_phase::claiming;
  TROUPE_CHECK(claims || term_.phase == leader_phase::sharing,
               "ZAB 11: a leader is notified only of its own disk writes");
  TROUPE_CHECK(stored.current == term_.epoch, "ZAB 2: a leader stores its claim before it counts");
  TROUPE_CHECK(stored.member, "ZAB 9: a leader counts itself only with the member flag");
  term_.phase = claims ? leader_phase::synchronization : leader_phase::broadcast;
  return {};
}

}  // namespace troupe::broadcast::zab
