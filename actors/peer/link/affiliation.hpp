/// Decides whether another server's history belongs to this server's ensemble.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/roles/peer.hpp>

#include "actors/peer/codec/greeting.hpp"

namespace troupe::peer {

/// Whether both servers have an ensemble id, and the ids differ.
[[nodiscard]] bool ids_differ(const role::peer::affiliation& own, const hello& other) noexcept;

/// Whether a server with affiliation `own` must refuse the sender of `other`.
[[nodiscard]] bool is_foreign(const role::peer::affiliation& own, const hello& other) noexcept;

/// The reason for such a refusal, for this server's log. An id of 0 means none.
[[nodiscard]] std::string describe_foreign(std::uint64_t own, std::uint64_t other);

}  // namespace troupe::peer
