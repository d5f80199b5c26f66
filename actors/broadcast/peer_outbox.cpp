#include "actors/broadcast/peer_outbox.hpp"

#include <variant>

#include <troupe/base/check.hpp>

namespace troupe::broadcast {

void peer_outbox::link_up(server_id peer, std::uint64_t link, bool takes_tails,
                          feature_level level) {
  TROUPE_CHECK(queued_.empty(), "no message that is meant for an old link leaves on a new one");
  links_[peer] = link;
  levels_[peer] = level;
  takes_tails_ = takes_tails;
}

bool peer_outbox::link_down(server_id peer, std::uint64_t link) {
  if (!is_current(peer, link)) return false;
  links_.erase(peer);
  return true;
}

bool peer_outbox::is_current(server_id peer, std::uint64_t link) const {
  const auto current = links_.find(peer);
  return current != links_.end() && current->second == link;
}

void peer_outbox::add(server_id to, zab::message&& message, bool is_urgent) {
  const bool is_complaint = std::holds_alternative<zab::leader_complaint>(message.body);
  if (is_complaint && levels_[to] < feature_level::v0_9) return;
  auto& [messages, tails, urgent] = queued_[to];
  if (is_urgent) return urgent.push_back(codec::encode(message));
  if (!std::holds_alternative<zab::entries>(message.body))
    return codec::encode_in_parts(std::move(message), max_message_bytes_, messages);
  if (!takes_tails_) return messages.push_back(codec::encode(message));
  auto chunks = codec::encode_in_chunks(message);
  messages.push_back(std::move(chunks.head));
  if (chunks.tail.empty()) return;
  tails.resize(messages.size());
  tails.back() = std::move(chunks.tail);
}

}  // namespace troupe::broadcast
