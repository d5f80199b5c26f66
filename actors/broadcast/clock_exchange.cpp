#include "actors/broadcast/clock_exchange.hpp"

#include <variant>

namespace troupe::broadcast {

void clock_exchange::stamp(zab::message& outgoing) {
  const auto& body = outgoing.body;
  const bool carries_time =
      std::holds_alternative<zab::ping>(body) || std::holds_alternative<zab::pong>(body) ||
      std::holds_alternative<zab::join>(body) || std::holds_alternative<zab::new_leader>(body);
  if (!carries_time) return;
  staleness_.sent(outgoing);
  if (std::holds_alternative<zab::join>(body)) {
    conversation_ = outgoing.conversation;
    joined_at_ = local_.uptime();
  }
  auto& reading = outgoing.clock.emplace();
  reading.wall = local_.wall();
  if (time_->is_set()) reading.elapsed = time_->elapsed(local_);
}

void clock_exchange::receive(const zab::member& core, server_id from,
                             const zab::message& incoming) {
  staleness_.received(core, from, incoming);
  const auto& reading = incoming.clock;
  if (!reading) return;
  if (reading->elapsed && !time_->is_set()) time_->set(local_, *reading->elapsed);
  if (std::holds_alternative<zab::pong>(incoming.body) ||
      std::holds_alternative<zab::join>(incoming.body)) {
    const auto elapsed = reading->elapsed ? *reading->elapsed : time_->elapsed(local_);
    return skews_.record(from, local_.now(), reading->wall - elapsed - time_->offset());
  }
  if (!reading->elapsed || core.leader_id() != from) return;
  const auto earliest = sent_after(incoming);
  if (!earliest) return;
  if (std::holds_alternative<zab::new_leader>(incoming.body)) filter_.leader_changed();
  const auto own = time_->elapsed(local_);
  const auto now = local_.uptime();
  const auto correction = filter_.correction(now, *reading->elapsed - own, now - *earliest);
  if (correction != milliseconds{0}) time_->set(local_, own + correction);
}

std::optional<monotonic_time> clock_exchange::sent_after(const zab::message& incoming) const {
  if (incoming.conversation != conversation_) return std::nullopt;
  const auto* const ping = std::get_if<zab::ping>(&incoming.body);
  return ping != nullptr && ping->proof ? ping->proof->pong_sent_at : joined_at_;
}

void clock_exchange::tick(const zab::member& core) {
  staleness_.tick(core);
  if (!core.leads()) return;
  skews_.record(self_, local_.now(), time_->skew(local_));
  const auto& voters = core.members().voters();
  time_->set_quorum_skew(time_->is_set() ? skews_.of_quorum(voters, local_.now())
                                         : skews_.reached_by_quorum(voters, local_.now()));
}

}  // namespace troupe::broadcast
