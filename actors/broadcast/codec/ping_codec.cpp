// The messages that carry a lease or a proof of a quorum.
#include <algorithm>
#include <cstdint>

#include "actors/broadcast/codec/capnp_values.hpp"
#include "actors/broadcast/core/zab/lease.hpp"

namespace troupe::broadcast::codec {
namespace {

void put_learner_time(wire::ZabMessage::Builder into, monotonic_time time) {
  into.initProof().setLearnerTime(time.since_start.count());
}

/// The limits keep a peer's values from overflowing a sum.
monotonic_time get_learner_time(wire::ZabMessage::Reader from) {
  constexpr std::int64_t max_ns = std::int64_t{1} << 62;
  return monotonic_time{nanoseconds{std::clamp(from.getProof().getLearnerTime(), -max_ns, max_ns)}};
}

nanoseconds at_most(nanoseconds limit, std::uint64_t count) {
  return nanoseconds{std::min(count, static_cast<std::uint64_t>(limit.count()))};
}

}  // namespace

void put(wire::ZabMessage::Builder into, const zab::leader_accepted& message) {
  into.setLeaderAccepted(message.epoch);
  into.setBound(static_cast<std::uint64_t>(message.bound.count()));
  put_learner_time(into, message.sent_at);
}

void put(wire::ZabMessage::Builder into, const zab::pong& message) {
  into.setPong(message.number);
  into.setLoading(message.loading);
  into.setDeclinesLead(message.declines_lead);
  into.setBound(static_cast<std::uint64_t>(message.bound.count()));
  put_learner_time(into, message.sent_at);
}

void put(wire::ZabMessage::Builder into, const zab::ping& message) {
  into.setPing(message.number);
  if (!message.proof) return;
  put_learner_time(into, message.proof->pong_sent_at);
  into.getProof().setRemaining(static_cast<std::uint64_t>(message.proof->remaining.count()));
  into.getProof().setLast(message.last.value);
}

zab::leader_accepted get_leader_accepted(wire::ZabMessage::Reader from) {
  return {from.getLeaderAccepted(), at_most(zab::longest_lease, from.getBound()),
          get_learner_time(from)};
}

zab::pong get_pong(wire::ZabMessage::Reader from) {
  return {from.getPong(), at_most(zab::longest_lease, from.getBound()), from.getLoading(),
          from.getDeclinesLead(), get_learner_time(from)};
}

zab::ping get_ping(wire::ZabMessage::Reader from) {
  if (!from.hasProof()) return {from.getPing()};
  const auto pong_sent_at = get_learner_time(from);
  constexpr auto max_proof = std::chrono::hours{2};  // `sync_limit` is at most an hour.
  const auto remaining = at_most(max_proof, from.getProof().getRemaining());
  return {from.getPing(), zab::proof_share{pong_sent_at, remaining}, {from.getProof().getLast()}};
}

}  // namespace troupe::broadcast::codec
