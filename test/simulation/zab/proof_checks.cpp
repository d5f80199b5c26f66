#include "test/simulation/zab/proof_checks.hpp"

#include <algorithm>

namespace troupe::test::zab {
namespace {

/// Conversions between clocks round.
constexpr nanoseconds rounding{10};

std::string server_name(server_id server) { return "server " + std::to_string(server.value); }

}  // namespace

std::string proof_checks::established(std::uint32_t epoch, const drifting_clock& leader) {
  terms_[epoch].established = leader.true_now;
  terms_[epoch].extra_time_until = leader.true_time_of(leader.shows + extra_time_);
  return compare_terms();
}

std::string proof_checks::proven(server_id member, std::uint32_t epoch, nanoseconds until) {
  members_[member].epoch = epoch;
  members_[member].proof_until = until;
  auto& latest = terms_.at(epoch).proofs_until;
  if (until <= latest) return {};
  latest = until;
  return compare_terms();
}

std::string proof_checks::compare_terms() const {
  nanoseconds earlier_proofs{0};
  for (const auto& [epoch, each] : terms_) {
    if (earlier_proofs > each.extra_time_until)
      return "a proof outlasts the extra time of the leader of epoch " + std::to_string(epoch);
    earlier_proofs = std::max(earlier_proofs, each.proofs_until);
  }
  return {};
}

std::string proof_checks::check_host(server_id member, const broadcast::zab::overview& leader,
                                     const drifting_clock& clock) const {
  const auto& state = members_.at(member);
  if (state.proof_until <= clock.true_now) return {};
  const auto host = std::ranges::find(leader.hosts, member, &broadcast::zab::host_overview::server);
  if (host == leader.hosts.end() ||
      state.proof_until > clock.true_time_of(host->heard_at + extra_time_))
    return "the proof of " + server_name(member) + " outlasts the extra time at its own leader";
  // A later leader has restarted all timeouts.
  const auto covered =
      std::max(terms_.at(leader.epoch).established, clock.true_time_of(host->forgotten_until));
  if (state.forgotten_epoch <= leader.epoch && state.forgotten_until > covered + rounding)
    return "the leader does not know that " + server_name(member) + " has forgotten heartbeats";
  return {};
}

std::string proof_checks::check_heartbeats(const broadcast::zab::overview& leader,
                                           const drifting_clock& clock) const {
  for (const auto& learner : leader.learners) {
    const auto state = members_.find(learner.server);
    if (!learner.synced || state == members_.end() || state->second.epoch != leader.epoch) continue;
    const auto& unreported = state->second.unreported;
    const auto known_until = clock.true_time_of(clock.shows - learner.ping_age);
    if (!unreported.empty() && unreported.front().at + rounding < known_until)
      return "the leader lacks a heartbeat of " + server_name(learner.server);
  }
  return {};
}

session_id proof_checks::heard(server_id member, nanoseconds now) {
  return members_[member].unreported.emplace_back(heartbeat{{++last_session_}, now}).session;
}

void proof_checks::reported(const std::vector<session_id>& sessions) {
  for (auto& [server, state] : members_) {
    std::erase_if(state.unreported, [&](const heartbeat& each) {
      return std::ranges::count(sessions, each.session) > 0;
    });
  }
}

void proof_checks::crashed(server_id member, nanoseconds now) {
  auto& state = members_[member];
  state.unreported.clear();
  if (state.proof_until == nanoseconds{0}) return;
  state.forgotten_epoch = state.epoch;
  state.forgotten_until = std::min(now, state.proof_until);
  state.proof_until = {};
}

}  // namespace troupe::test::zab
