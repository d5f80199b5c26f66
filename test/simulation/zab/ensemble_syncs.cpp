// Syncs at all servers, leaders that are deposed without noticing, and wrong ways to skip a ping.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {

void ensemble::sync_step() {
  if (faults_ && random_.chance(1, 12)) begin_sync(any());
  if (isolated_ != server_id{} && random_.chance(1, 100))
    links_[{any().id, isolated_}].stalls = false;
  for (auto& machine : servers_) {
    if (machine.leads != 0 && !machine.unprepared.empty() && random_.chance(1, 2))
      prepare_sync(machine);
    if (machine.leads != 0) answer_planted_syncs(machine);
  }
}

void ensemble::begin_sync(server& machine) {
  if (!machine.process || !machine.process->serves()) return;
  const origin source{machine.id, 0, 0, asked_at_.size()};
  asked_at_.push_back(committed_.empty() ? zxid{} : committed_.back().zxid);
  say("sync " + std::to_string(source.sequence) + " at " + std::to_string(machine.id.value));
  if (machine.leads != 0) return machine.unprepared.push_back(source);
  std::vector<write_request> requests{{source, {}, nullptr, 0, sync_op{"/"}}};
  if (machine.process->forward_to_leader(requests)) act(machine);
}

void ensemble::take_syncs(server& leader, const std::vector<write_request>& requests) {
  for (const auto& request : requests) {
    leader.unprepared.push_back(request.origin);
    if (options_.planted != bug::sync_answers_ping) continue;
    const auto sender = request.origin.server;
    leader.process->received(sender,
                             {conversations_[{leader.id, sender}], core::pong{leader.last_ping}});
    act(leader);
  }
}

void ensemble::prepare_sync(server& leader) {
  const auto source = leader.unprepared.front();
  leader.unprepared.pop_front();
  auto& process = *leader.process;
  const auto after =
      leader.counter > 0 ? zxid::of(leader.leads, leader.counter) : process.log().last();
  const verdict answer{source, {}, after, {{error_code::ok, "/", {}}}};
  const auto& voters = process.members().voters();
  const bool has_lease = settings_.lease > nanoseconds{0} && process.look_around().holds_lease;
  const bool needs_learner = !has_lease && !voters.is_quorum(std::vector{leader.id});
  ++counts_.syncs;
  if (!voters.is_voter(source.server)) ++counts_.observer_syncs;
  if (voters != process.members().current_voters()) ++counts_.joint_syncs;
  if (asked_at_[source.sequence].epoch() > leader.leads) ++counts_.deposed_syncs;

  const bool planted = wrongly_skips_ping(leader, source.server);
  if (planted && options_.planted == bug::sync_confirms_earlier) {
    for (auto& earlier : leader.open_syncs)
      earlier.planted = true;
  }
  const auto open_before = leader.open_syncs.size();
  leader.open_syncs.push_back({answer, has_lease, planted});
  note_confirmations(leader);
  if (planted) return;
  process.proposed(leader.leads, {answer});
  act(leader);
  if (needs_learner && leader.open_syncs.size() <= open_before) ++counts_.unpinged_syncs;
}

// ------------------------------------------------------------ a deposed leader

void ensemble::depose(server& leader) {
  const auto companion = random_.chance(1, 3) ? leader.id : any().id;
  say("depose " + std::to_string(leader.id.value) + " with " + std::to_string(companion.value));
  ++counts_.cuts;
  isolated_ = leader.id;
  undisturbed_ = 1200;
  const auto stays = [&](const server& each) {
    return each.id == leader.id || each.id == companion;
  };
  for (auto& other : servers_) {
    if (stays(other)) continue;
    cut_unnoticed(leader.id, other);
    set_link(companion, other.id, false);
    if (!other.process) start(other);
  }
  for (const auto& first : servers_)
    for (const auto& second : servers_)
      if (first.id < second.id && !stays(first) && !stays(second))
        set_link(first.id, second.id, true);
}

/// The last messages of `other`, often with a sync, stay on their way and arrive much later.
void ensemble::cut_unnoticed(server_id deposed, server& other) {
  auto& way = links_[{other.id, deposed}];
  if (!way.up) return;
  if (options_.syncs && random_.chance(1, 2)) begin_sync(other);
  auto delayed = std::exchange(way.messages, {});
  late_ = deposed;
  set_link(deposed, other.id, false);
  late_ = {};
  way.messages = std::move(delayed);
  way.stalls = true;
}

// ------------------------------------------------------------------ the checks

bool ensemble::note_arrival(server& receiver, server_id from, const link& way) {
  if (!way.up && !links_[{receiver.id, from}].unnoticed) return false;
  receiver.heard_after[from] = std::max(receiver.heard_after[from], way.messages.front().asked);
  if (receiver.leads != 0) note_confirmations(receiver);
  return true;
}

/// A server confirms the syncs that had begun when it sent a message to the leader.
void ensemble::note_confirmations(server& leader) {
  std::vector<server_id> witnesses;
  for (auto& open : leader.open_syncs) {
    if (open.confirmed) continue;
    witnesses.assign(1, leader.id);
    for (const auto& [id, asked] : leader.heard_after)
      if (asked > open.answer.origin.sequence) witnesses.push_back(id);
    open.confirmed = leader.process->members().voters().is_quorum(witnesses);
  }
}

/// `check_refusal` checks that the answer is not stale.
void ensemble::check_sync(server& machine, const verdict& answer) {
  if (!options_.syncs) return;
  const auto report = [&](const std::string& what) {
    violated("server " + std::to_string(machine.id.value) + " answered request " +
             std::to_string(answer.origin.sequence) + what);
  };
  if (answer.after > (machine.tree.empty() ? zxid{} : machine.tree.back().zxid))
    report(" before it had applied " + to_string(answer.after));
  const auto open = std::ranges::find(machine.open_syncs, answer.origin,
                                      [](const open_sync& each) { return each.answer.origin; });
  if (machine.leads == 0 || open == machine.open_syncs.end()) return;
  note_confirmations(machine);
  if (options_.checks_confirmations && !open->confirmed)
    report(", a sync that no quorum has confirmed");
  if (!committed_.empty() && committed_.back().zxid.epoch() > machine.leads)
    ++counts_.overtaken_syncs;
  machine.open_syncs.erase(open);
}

// ---------------------------------------------------------------- planted bugs

/// Each bug changes one condition of `ping_rounds::is_confirmed_by`.
bool ensemble::wrongly_skips_ping(const server& leader, server_id sender) const {
  if (options_.planted == bug::none) return false;
  const auto learners = leader.process->look_around().learners;
  const auto from = std::ranges::find(learners, sender, &core::learner_overview::server);
  if (from == learners.end() || !from->synced) return false;
  const auto& members = leader.process->members();
  const std::vector both{leader.id, sender};
  switch (options_.planted) {
  case bug::sync_counts_observer:
    return !from->votes;
  case bug::sync_ignores_weights:
    return quorum_system::majority(members.voters().voters()).is_quorum(both);
  case bug::sync_needs_two_voters:
    return from->votes;
  case bug::sync_uses_first_voters:
    return settings_.voters.is_quorum(both);
  case bug::sync_needs_only_old_quorum:
    return members.current_voters().is_quorum(both);
  case bug::sync_confirms_earlier:
    return members.voters().is_quorum(both);
  default:
    return false;
  }
}

/// Like the core, a planted bug waits for the transactions that were proposed before the sync.
void ensemble::answer_planted_syncs(server& leader) {
  std::vector<core::proposal> due;
  for (const auto& open : leader.open_syncs)
    if (open.planted && open.answer.after <= leader.process->log().committed())
      due.emplace_back(open.answer);
  check_delivery(leader, due);
}

}  // namespace troupe::test::zab
