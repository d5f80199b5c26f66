// Links whose delay grows, messages that overtake others, and wrong proofs of a quorum.
#include <algorithm>
#include <chrono>
#include <utility>

#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {

using namespace std::chrono_literals;

void ensemble::choose_proofs() {
  if (!options_.leases) {
    for (auto& machine : servers_)
      machine.speed = static_cast<unsigned>(95 + random_.below(11));
  }
  settings_.sync_limit = proof_sync_limit;
  if (options_.planted == bug::proof_ignores_drift) settings_.sync_limit += proof_sync_limit / 9;
  settings_.ping_interval = milliseconds{200 + random_.below(500)};
}

void ensemble::enqueue(link& way, core::effect::send&& sent) {
  const auto delay = std::min(way.max_delay, (now_ - way.congested_since) * way.growth / 100);
  const bool is_heartbeat = std::holds_alternative<core::touched>(sent.message.body);
  const bool is_urgent = options_.proofs && sent.is_urgent &&
                         !(is_heartbeat && options_.planted == bug::pong_overtakes_heartbeats);
  auto place = way.messages.end();
  while (is_urgent && place != way.messages.begin() && !std::prev(place)->is_urgent &&
         !random_.chance(1, 8)) {
    --place;
    ++counts_.overtaken;
  }
  way.messages.insert(place, {std::move(sent.message), asked_at_.size(), now_ + delay, is_urgent});
}

/// Each earlier congestion ends. The new one affects a member's links in one direction or in both,
/// and may spare one peer.
void ensemble::congest(server& slow) {
  say("congest " + std::to_string(slow.id.value));
  const auto direction = random_.below(3);
  const auto spared = any().id;
  const auto growth = static_cast<int>(20 + random_.below(300));
  const milliseconds max_delay{random_.below(20'000)};
  for (auto& [ends, way] : links_) {
    const auto [from, to] = ends;
    const bool is_slow = (direction != 0 && to == slow.id && from != spared) ||
                         (direction != 1 && from == slow.id && to != spared);
    way.congested_since = now_;
    way.growth = is_slow ? growth : 0;
    way.max_delay = max_delay;
  }
  undisturbed_ = static_cast<int>(random_.below(600));
  congested_ = slow.id;
}

/// A congested leader is deposed, and then receives the answers that were on their way.
bool ensemble::begin_slow_fault(server& victim) {
  const auto congested = std::exchange(congested_, {});
  if (congested != server_id{} && at(congested).leads != 0 && random_.chance(2, 3)) {
    depose(at(congested));
    for (auto& [ends, way] : links_)
      way.stalls = false;
    undisturbed_ = 400;
    return true;
  }
  if (!random_.chance(1, victim.leads != 0 ? 2 : 10)) return false;
  congest(victim);
  return true;
}

void ensemble::check_proof(server& machine, const core::any_effect& effect) {
  std::optional<monotonic_time> until;
  if (const auto* const lead = std::get_if<core::effect::lead>(&effect)) {
    report(proofs_.established(lead->epoch, clock_of(machine)));
  } else if (const auto* const touch = std::get_if<core::effect::touch>(&effect)) {
    proofs_.reported(touch->sessions);
  } else if (const auto* const settled = std::get_if<core::effect::settled>(&effect)) {
    machine.leader = *settled;
  } else if (const auto* const serving = std::get_if<core::effect::serving>(&effect)) {
    if (!serving->serves) proofs_.stopped_serving(machine.id);
    if (serving->serves) until = serving->proof_until;
  } else if (const auto* const proven = std::get_if<core::effect::proven>(&effect)) {
    until = proven->until;
  }
  if (!until) return;
  ++counts_.proofs;
  const auto [leader_id, epoch] = machine.leader;
  report(proofs_.proven(machine.id, epoch, clock_of(machine).true_time_of(*until)));
  const auto& leader = at(leader_id);
  if (leader_id != machine.id && leader.leads == epoch)
    report(proofs_.check_host(machine.id, view_of_sessions(leader), clock_of(leader)));
}

/// Two planted bugs swap the times that a leader keeps of each learner.
core::overview ensemble::view_of_sessions(const server& leader) const {
  auto view = leader.process->look_around();
  for (auto& learner : view.learners) {
    const auto host = std::ranges::find(view.hosts, learner.server, &core::host_overview::server);
    if (options_.planted == bug::extra_time_from_ping && host != view.hosts.end())
      host->heard_at = leader.clock - learner.ping_age;
    if (options_.planted == bug::heartbeats_known_at_arrival) learner.ping_age = learner.silence;
  }
  return view;
}

void ensemble::exchange_heartbeats(server& machine) {
  if (!machine.process || !machine.process->serves()) return;
  const bool has_proof = machine.clock <= machine.process->proof_until();
  if (!has_proof) ++counts_.lapses;
  if (machine.leads != 0)
    return report(proofs_.check_heartbeats(view_of_sessions(machine), clock_of(machine)));
  if (!has_proof || !random_.chance(1, 4)) return;
  machine.process->tell_touched({proofs_.heard(machine.id, now_)});
  act(machine);
}

void ensemble::falsify_proof(const server& to, core::message& message) const {
  const auto planted = options_.planted;
  if (auto* const opening = std::get_if<core::join>(&message.body)) {
    if (planted == bug::restart_unannounced) opening->has_restarted = false;
  } else if (auto* const answer = std::get_if<core::pong>(&message.body)) {
    if (planted == bug::proof_from_pong_arrival && to.leads != 0) answer->number = to.last_ping;
  } else if (auto* const ping = std::get_if<core::ping>(&message.body); ping && ping->proof) {
    if (planted == bug::share_from_ping_arrival) ping->proof->pong_sent_at = to.clock;
    if (planted == bug::share_of_whole_proof && ping->proof->remaining > 0s)
      ping->proof->remaining = settings_.proof_length();
  }
}

}  // namespace troupe::test::zab
