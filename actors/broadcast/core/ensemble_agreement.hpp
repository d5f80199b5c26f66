/// How the members of an ensemble agree on one ensemble id.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include <troupe/base/ids.hpp>

#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast {

/// Knows the tags that other servers have sent, and says which tag this server should store.
///
/// Only an established leader creates an id, and only while every voter follows it and has none.
/// Each message carries its sender's tag, so a voter that created an id as an earlier leader has
/// reported it by then. Two ids therefore never arise in one ensemble. A stored id never changes.
class ensemble_agreement {
public:
  using tag = zab::ensemble_tag;

  ensemble_agreement(server_id self, std::vector<server_id> voters,
                     std::vector<server_id> observers);

  /// After a reconfiguration, any member may have led, so all of them count as voters here.
  void set_members(std::vector<server_id> members) {
    voters_ = std::move(members);
    observers_.clear();
  }

  [[nodiscard]] const tag& own() const noexcept { return own_; }
  /// This server has made `next` durable.
  void stored(const tag& next);

  /// Records the tag of a message. Returns false if the sender belongs to another ensemble.
  [[nodiscard]] bool received(server_id from, const tag& theirs);

  /// The tag to store once `leader` has accepted this server's history.
  [[nodiscard]] tag as_learner(server_id leader) const;
  /// The tag to store as an established leader. `synced`: the learners that have its history.
  [[nodiscard]] tag as_leader(std::span<const server_id> synced,
                              const std::function<std::uint64_t()>& new_id) const;

private:
  /// Returns a tag without an id for a server that has sent nothing.
  [[nodiscard]] tag tag_of(server_id server) const;
  /// Whether each of `servers` is this server, or is synchronised and reports `id`.
  [[nodiscard]] bool all_report(std::span<const server_id> servers,
                                std::span<const server_id> synced, std::uint64_t id) const;

  server_id self_;
  std::vector<server_id> voters_, observers_;
  tag own_;
  std::map<server_id, tag> others_;  ///< From each server's newest message.
};

}  // namespace troupe::broadcast
