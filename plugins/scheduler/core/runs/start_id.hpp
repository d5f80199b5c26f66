/// A run stores the id of the start that created it, so that every attempt of that start learns
/// that the run is new. The id comes from the call's request id.
#pragma once

#include <cstdint>

namespace scheduler {

/// Of a run that no call has created, or that is older than feature level 8.
inline constexpr std::uint64_t no_start_id = 0;

/// A native request id with this bit names one start in all sessions. Its next seven bits count the
/// attempts, so that a client can repeat a start whose first result the server has evicted.
inline constexpr std::uint64_t portable_request_bit = std::uint64_t{1} << 63U;
inline constexpr unsigned portable_start_bits = 56;

/// Only the low 56 bits of `start` count. They must be unique among all clients.
constexpr std::uint64_t portable_request_id(std::uint64_t start, std::uint64_t attempt) noexcept {
  constexpr auto start_mask = (std::uint64_t{1} << portable_start_bits) - 1;
  return portable_request_bit | attempt << portable_start_bits | (start & start_mask);
}

/// Returns the start id for a request id that is unique only within its session. The odd factor
/// keeps apart the sessions, although their ids and their request ids may both be consecutive.
constexpr std::uint64_t start_id_in_session(std::uint64_t session, std::uint64_t request) noexcept {
  constexpr std::uint64_t golden_ratio = 0x9e37'79b9'7f4a'7c15;
  return session * golden_ratio + request;
}

/// Returns the start id for one position of a call's list, so that a key that occurs twice is new
/// only once.
constexpr std::uint64_t start_id_in_list(std::uint64_t call, std::uint64_t position) noexcept {
  constexpr std::uint64_t odd_factor = 0xc2b2'ae3d'27d4'eb4f;
  return call == no_start_id ? no_start_id : call + position * odd_factor;
}

}  // namespace scheduler
