#include "link_table.hpp"

#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::groups::routing {
namespace {

constexpr duration reconnect_pause{500};
constexpr duration probe_period{1'000};
constexpr duration max_silence{3'000};
/// Also the period of new attempts that no request asks for, which end the finding.
constexpr duration unreachable_after{5'000};
constexpr duration max_offset_age{60'000};
/// Two clocks differ in their rates by at most one part in this many.
constexpr int drift_divisor = 1'000;

}  // namespace

std::map<member_id, std::string>
link_table::update(const std::map<member_id, std::string>& addresses, member_id self) {
  std::map<member_id, std::string> departed;
  for (const auto& [peer, state] : links_)
    if (!addresses.contains(peer)) departed.emplace(peer, state.address);
  std::erase_if(links_, [&](const auto& entry) { return departed.contains(entry.first); });
  for (const auto& [peer, address] : addresses)
    if (peer != self) links_.try_emplace(peer, link{address});
  return departed;
}

link_table::link* link_table::find_active(member_id peer) {
  const auto found = links_.find(peer);
  if (found == links_.end() || found->second.phase == link_phase::retired) return nullptr;
  return &found->second;
}

void link_table::connect(member_id peer, link& state) {
  TROUPE_CHECK(state.phase == link_phase::closed, "a link is opened twice");
  state.phase = link_phase::connecting;
  state.waiting_since = state.waiting_since.value_or(shared_.now);
  shared_.out.connect(peer, state.address);
}

void link_table::probe(member_id peer, link& state) {
  state.probed_at = shared_.now;
  state.waiting_since = state.waiting_since.value_or(shared_.now);
  shared_.out.probe(peer);
}

bool link_table::prepare(member_id peer) {
  auto* const state = find_active(peer);
  if (state == nullptr) return false;
  if (state->phase == link_phase::closed) connect(peer, *state);
  if (state->phase != link_phase::open) return false;
  const auto silence = shared_.now - state->since;
  if (silence >= probe_period && !state->probed_at) probe(peer, *state);
  return silence < max_silence;
}

duration link_table::current_offset(const link& state) const {
  return state.offset.value() - (shared_.now - state.since) / drift_divisor;
}

forward_terms link_table::terms_for(member_id peer, caller_kind caller, duration deadline) const {
  const auto& state = links_.at(peer);
  if (shared_.now - state.since > max_offset_age) return forward_terms{caller};
  return forward_terms{caller, std::max(deadline + current_offset(state), duration{1})};
}

std::vector<member_id> link_table::on_tick() {
  std::vector<member_id> ready;
  for (auto& [peer, state] : links_) {
    const auto pause = shared_.now - state.since;
    if (state.phase == link_phase::failed && pause >= reconnect_pause) {
      state.phase = link_phase::closed;
      ready.push_back(peer);
    }
    if (state.phase == link_phase::closed && state.waiting_since && pause >= unreachable_after)
      connect(peer, state);
  }
  return ready;
}

bool link_table::on_connected(member_id peer) {
  auto* const state = find_active(peer);
  if (state == nullptr) return false;
  state->phase = link_phase::handshake;
  state->offset.reset();
  probe(peer, *state);
  return true;
}

void link_table::on_failed(member_id peer, const std::string& reason) {
  auto* const state = find_active(peer);
  if (state == nullptr) return;
  state->phase = link_phase::failed;
  state->since = shared_.now;
  state->probed_at.reset();
  state->error = reason;
}

void link_table::on_probe_answer(member_id peer, duration clock) {
  auto* const state = find_active(peer);
  if (state == nullptr || !state->probed_at) return;
  const auto sent = *std::exchange(state->probed_at, std::nullopt);
  // The peer has read its clock between the probe and now, and both clocks are rounded down.
  const auto upper = clock - sent;
  auto offset = clock - shared_.now - duration{1};
  if (state->offset && current_offset(*state) <= upper)
    offset = std::max(offset, current_offset(*state));
  // A delayed answer alone would shorten all deadlines by its delay.
  if (upper - offset > probe_period && !std::exchange(state->has_repeated_probe, true))
    return probe(peer, *state);
  *state = {.address = std::move(state->address),
            .phase = link_phase::open,
            .since = shared_.now,
            .offset = offset};
}

void link_table::on_farewell(member_id peer) {
  if (auto* const state = find_active(peer))
    *state = {.address = std::move(state->address), .phase = link_phase::retired};
}

std::string link_table::address_of(member_id peer) const {
  const auto found = links_.find(peer);
  return found == links_.end() ? std::string{} : found->second.address;
}

std::string link_table::obstacle(member_id peer) const {
  const auto found = links_.find(peer);
  if (found == links_.end() || !found->second.waiting_since) return {};
  const auto& state = found->second;
  if (!state.error.empty()) return formatted("{}: {}", state.address, state.error);
  return state.address + (state.phase == link_phase::connecting ? ": the call has not returned"
                                                                : ": the member does not answer");
}

std::vector<member_id> link_table::unreachable() const {
  std::vector<member_id> peers;
  for (const auto& [peer, state] : links_)
    if (state.waiting_since && shared_.now - *state.waiting_since >= unreachable_after)
      peers.push_back(peer);
  return peers;
}

bool link_table::needs_ticks() const {
  return std::ranges::any_of(
      links_, [](const auto& entry) { return entry.second.waiting_since.has_value(); });
}

}  // namespace troupe::groups::routing
