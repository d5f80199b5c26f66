#include "actors/broadcast/serving_state.hpp"

#include <vector>

#include <troupe/base/check.hpp>

namespace troupe::broadcast {

using role::broadcast::server_mode;

void serving_state::begin(bool leads, monotonic_time now) {
  TROUPE_CHECK(!serves_ && !announced_, "a member stops serving before it begins again");
  serves_ = began_ = true;
  leads_ = leads;
  since_ = now;
  ++barriers_;
}

bool serving_state::barrier_passed() {
  TROUPE_CHECK(barriers_ > 0 && !announced_,
               "a member announces that it serves only after the tree has caught up");
  announced_ = --barriers_ == 0 && serves_;
  return announced_;
}

bool serving_state::lacks_quorum(const zab::member& core, const peer_outbox& peers) const {
  if (serves_ && !leads_) return false;  // A follower needs only the link to its leader.
  std::vector<server_id> reachable{self_};
  for (const auto& [peer, link] : peers.links())
    reachable.push_back(peer);
  return !core.members().current_voters().is_quorum(reachable);
}

server_mode serving_state::mode(const zab::member* core) const {
  if (!announced_) return server_mode::starting;
  TROUPE_CHECK(serves_ && core != nullptr, "only a serving member is announced");
  if (leads_) return server_mode::leader;
  return core->members().current_voters().is_voter(self_) ? server_mode::follower
                                                          : server_mode::observer;
}

role::broadcast::serving_changed serving_state::announcement(const zab::member* core,
                                                             std::uint32_t start,
                                                             const serving_deadline& limit) const {
  return {.serving = announced_,
          .mode = mode(core),
          .leading = announced_ && leads_,
          .applied = core ? core->log().committed() : zxid{},
          .server = self_,
          .start = start,
          .writable = announced_,
          .valid_until = limit.serves_until(),
          .unnoticed = max_unnoticed_,
          .history_in_doubt = history_in_doubt_};
}

}  // namespace troupe::broadcast
