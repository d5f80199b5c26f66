#include "actors/broadcast/core/zab/leading/commit_pipeline.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

commit_pipeline::commit_pipeline(const common& shared, const leader_term& term,
                                 learner_table& learners, ping_rounds& pings)
    : shared_(shared), term_(term), learners_(learners), pings_(pings),
      group_(shared.fixed.commit_delay) {}

void commit_pipeline::start() {
  TROUPE_CHECK(term_.established(), "ZAB 4: only establishment commits earlier epochs");
  auto& log = shared_.log;
  // Nothing has been proposed yet, so this is exactly what a quorum has accepted.
  std::vector<proposal> due;
  for (auto& txn : log.commit(log.last()))
    due.emplace_back(std::move(txn));
  if (!due.empty()) shared_.out.emplace_back(effect::deliver{std::move(due)});
  order_.start_after(log.last());
}

void commit_pipeline::add(std::vector<proposal> proposals) {
  TROUPE_CHECK(order_.last_proposed() >= shared_.log.last(),
               "ZAB 7: the tree prepares writes only after the initial history");
  group_.arrived(proposals.size(), shared_.now);
  // The commit of a transaction confirms the verdicts before it.
  const auto last = std::find_if_not(proposals.rbegin(), proposals.rend(),
                                     [this](const proposal& each) { return is_confirmed(each); });
  const bool needs_ping = last != proposals.rend() && std::holds_alternative<verdict>(*last);
  const auto round = needs_ping ? pings_.request_confirmation() : pings_.last() + 1;
  for (auto& each : proposals) {
    if (is_confirmed(each))
      order_.add_confirmed(std::get<verdict>(std::move(each)));
    else
      order_.add(std::move(each), round);
  }
}

/// Whether `item` answers a sync that needs no ping. A server forwards only its own requests, so
/// the origin names the sender.
bool commit_pipeline::is_confirmed(const proposal& item) const {
  const auto* answer = std::get_if<verdict>(&item);
  return answer != nullptr && answers_sync(*answer) &&
         pings_.is_confirmed_by(answer->origin.server);
}

/// A batch is being synced on the leader, and no quorum has stored it without the leader.
bool commit_pipeline::waits_for_disk() const noexcept {
  const auto& log = shared_.log;
  return log.durable() < log.last() && log.committed() < log.last();
}

/// The next batch grows during a sync. That gives every server fewer messages and syncs, and costs
/// part of one sync's time. With a commit delay, the batch also waits for the clients that were
/// just answered. A single writer never waits.
bool commit_pipeline::keeps_batching(bool urgent) {
  if (order_.unappended() >= shared_.fixed.most_gathered) return false;
  if (waits_for_disk()) return true;
  if (urgent) return false;
  const bool uncommitted = shared_.log.committed() < shared_.log.last();
  return group_.waits(uncommitted ? order_.unappended() : order_.in_flight(), shared_.now);
}

std::optional<monotonic_time> commit_pipeline::proposes_by() const {
  if (!has_queued() || waits_for_disk()) return std::nullopt;
  return group_.until();
}

step_down commit_pipeline::propose() {
  auto& log = shared_.log;
  if (auto txns = order_.take_appends(); !txns.empty()) {
    TROUPE_CHECK(txns.front().zxid.epoch() == term_.epoch &&
                     txns.back().zxid.epoch() == term_.epoch,
                 "ZAB 1: a leader proposes only zxids of its own epoch");
    TROUPE_CHECK(log.append(txns), "ZAB 3: the tree prepares transactions without gaps");
    group_.proposed(log.last(), shared_.now);
    for (const auto& txn : txns)
      sizes_.add(txn.body.size());
    // The leader's disk and the learners work at the same time.
    shared_.out.emplace_back(effect::append{txns, log.committed()});
    for (const auto& part : learners_.in_messages(std::move(txns))) {
      for (auto& each : learners_.all()) {
        if (each.stage < learner_stage::streaming) continue;
        each.sent = log.last();
        learners_.send(each, entries{part});
      }
    }
  }
  deliver();
  if (log.last().epoch() == term_.epoch && log.last().counter() >= shared_.fixed.last_counter)
    return formatted("the zxids of epoch {} are exhausted", term_.epoch);
  return {};
}

/// Acknowledgements are cumulative, so no transaction is committed before its predecessors. Earlier
/// epochs are committed by `start`, never by counting.
void commit_pipeline::advance() {
  if (!term_.established()) return;
  auto& log = shared_.log;
  stored_.assign(1, log.durable());
  for (const auto& each : learners_.all())
    if (each.votes && each.accepted()) stored_.push_back(each.durable);
  std::sort(stored_.rbegin(), stored_.rend());
  for (const auto candidate : stored_) {
    if (candidate <= log.committed()) return;
    const auto has_it = [candidate](const learner& each) {
      return each.accepted() && each.durable >= candidate;
    };
    if (!learners_.is_quorum(log.durable() >= candidate, has_it)) continue;
    TROUPE_AUDIT(recount(candidate), "ZAB 4: a quorum of this epoch has stored what is committed");
    log.mark_committed(candidate);
    order_.persisted(candidate);
    group_.committed(candidate, shared_.now);
    group_.answered(order_.in_flight(), shared_.now);
    return deliver();
  }
}

/// Counts again from what the servers promised and were sent, without relying on `votes`.
bool commit_pipeline::recount(zxid through) const {
  std::vector<server_id> servers;
  if (shared_.epochs.current == term_.epoch && shared_.log.durable() >= through)
    servers.push_back(shared_.fixed.self);
  for (const auto& each : learners_.all())
    if (each.accepted() && each.promise.report.epoch == term_.epoch &&
        !each.transfer.awaits_vouching && std::min(each.sent, each.durable) >= through)
      servers.push_back(each.id);
  return shared_.members.voters().is_quorum(servers);
}

/// The leader's tree receives everything. A learner receives the commit point, and the verdicts on
/// its own requests.
void commit_pipeline::deliver() {
  auto due = order_.take_deliveries();
  if (due.empty()) return;
  bool has_txns = false;
  std::map<server_id, std::vector<verdict>> verdicts;
  for (const auto& item : due) {
    if (const auto* rejected = std::get_if<verdict>(&item))
      verdicts[rejected->origin.server].push_back(*rejected);
    else
      has_txns = true;
  }
  for (const auto& each : learners_.all()) {
    if (!each.accepted()) continue;
    if (const auto own = verdicts.find(each.id); own != verdicts.end())
      learners_.send(each, commit{shared_.log.committed(), std::move(own->second)});
    else if (has_txns)
      learners_.send(each, commit{shared_.log.committed(), {}});
  }
  shared_.out.emplace_back(effect::deliver{std::move(due)});
}

void commit_pipeline::describe(overview& to) const {
  to.pending_syncs = order_.waiting_syncs();
  to.sizes = sizes_;
}

}  // namespace troupe::broadcast::zab
