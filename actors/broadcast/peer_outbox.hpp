/// A member's open links, and the messages that one step of its core sends over them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <troupe/roles/peer.hpp>

#include "actors/broadcast/codec/message_codec.hpp"

namespace troupe::broadcast {

/// Encodes messages and groups them by server, so that all messages of a step leave together.
class peer_outbox {
public:
  /// A message with several writes or verdicts is split if it exceeds `max_message_bytes`.
  explicit peer_outbox(std::size_t max_message_bytes) : max_message_bytes_(max_message_bytes) {}

  /// See `role::peer::link_up` for `takes_tails` and `level`.
  void link_up(server_id peer, std::uint64_t link, bool takes_tails = false,
               feature_level level = min_level);
  /// Returns false, and changes nothing, if `link` is not the current link to `peer`.
  [[nodiscard]] bool link_down(server_id peer, std::uint64_t link);
  [[nodiscard]] bool is_current(server_id peer, std::uint64_t link) const;
  [[nodiscard]] const std::map<server_id, std::uint64_t>& links() const noexcept { return links_; }

  /// Drops a message that the receiver's program does not know.
  void add(server_id to, zab::message&& message, bool is_urgent = false);
  /// Ends the step: calls `send` for each linked server with messages, and drops the others.
  template <class Send>
  void flush(Send send) {
    for (auto& [to, batch] : std::exchange(queued_, {})) {
      const auto link = links_.find(to);
      if (link == links_.end()) continue;
      constexpr auto channel = role::peer::channel::broadcast;
      if (!batch.urgent.empty())
        send(role::peer::send{channel, to, link->second, std::move(batch.urgent), {}, true});
      if (!batch.messages.empty()) {
        send(role::peer::send{channel, to, link->second, std::move(batch.messages),
                              std::move(batch.tails)});
      }
    }
  }

private:
  struct queued_batch {
    std::vector<blob> messages;
    std::vector<std::vector<blob>> tails;  ///< As in `role::peer::send`.
    std::vector<blob> urgent;              ///< These leave first.
  };

  const std::size_t max_message_bytes_;
  std::map<server_id, std::uint64_t> links_;
  std::map<server_id, feature_level> levels_;  ///< Of the programs behind the newest links.
  std::map<server_id, queued_batch> queued_;   ///< Empty between steps.
  bool takes_tails_ = false;                   ///< One component has all the links.
};

}  // namespace troupe::broadcast
