/// A member's ensemble id, kept on its disk and in agreement with the other members.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <troupe/roles/peer.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/broadcast/core/ensemble_agreement.hpp"
#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// Stores what `ensemble_agreement` decides. A directory gets the file twice in its life, so the
/// writes happen on the calling thread, and no message can overtake them.
class ensemble_identity {
public:
  ensemble_identity(sdk::ports& ports, const role::peer::membership& members);

  /// Reads the origin and the id of a recovered history. A server that has run alone creates an id.
  void load(const zab::epochs& stored);

  /// Call before `core` gets the message. Returns false if `core` must not get it.
  [[nodiscard]] bool admit(zab::member& core, server_id from, const zab::message& message);
  /// Call regularly, and when a learner has become synchronised.
  void review(const zab::member& core);

  [[nodiscard]] const zab::ensemble_tag& tag() const noexcept { return agreement_.own(); }
  /// Returns the affiliation for the peer links if it has changed since the last call.
  [[nodiscard]] std::optional<role::peer::affiliation> take_affiliation(const zab::epochs& stored,
                                                                        std::uint64_t lineage);
  /// The disk error that must stop this server; empty if there is none.
  [[nodiscard]] const std::string& error() const noexcept { return error_; }

private:
  /// Returns false if `next` is not stored.
  bool store(const zab::ensemble_tag& next);
  [[nodiscard]] std::uint64_t new_id();

  sdk::disk& disk_;
  sdk::entropy& entropy_;
  ensemble_agreement agreement_;
  history_origin origin_;
  role::peer::affiliation announced_{.pending = true};
  std::string error_;
};

/// Returns the error that stops a member whose history contradicts that of its ensemble.
[[nodiscard]] std::string divergence_error(const std::string& reason);

}  // namespace troupe::broadcast
