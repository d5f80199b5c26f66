#include "actors/broadcast/clock_exchange.hpp"

#include <variant>

namespace troupe::broadcast {

void clock_exchange::stamp(zab::message& outgoing) const {
  const auto& body = outgoing.body;
  const bool carries_time = std::holds_alternative<zab::ping>(body) ||
                            std::holds_alternative<zab::pong>(body) ||
                            std::holds_alternative<zab::join>(body);
  if (carries_time && time_->is_set())
    outgoing.clock = zab::clock_reading{time_->elapsed(local_), local_.wall()};
}

void clock_exchange::receive(const zab::member& core, server_id from,
                             const zab::message& incoming) {
  const auto& reading = incoming.clock;
  if (std::holds_alternative<zab::pong>(incoming.body)) {
    // A member of an older release sends no reading, and accepts the leader's clock.
    skews_.record(from, local_.now(),
                  reading ? reading->wall - reading->elapsed - time_->offset()
                          : time_->skew(local_));
    return;
  }
  if (!reading) return;
  if (!time_->is_set()) return time_->set(local_, reading->elapsed);
  if (!std::holds_alternative<zab::ping>(incoming.body) || core.leader_id() != from) return;
  const auto own = time_->elapsed(local_);
  const auto correction = filter_.correction(local_.now(), reading->elapsed - own);
  if (correction != milliseconds{0}) time_->set(local_, own + correction);
}

void clock_exchange::tick(const zab::member& core) {
  if (!core.leads()) return time_->set_quorum_skew({});
  skews_.record(self_, local_.now(), time_->skew(local_));
  time_->set_quorum_skew(skews_.of_quorum(core.members().voters(), local_.now()));
}

}  // namespace troupe::broadcast
