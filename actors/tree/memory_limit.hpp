/// The tree's share of the available memory.
#pragma once

#include <algorithm>
#include <cstdint>

#include <troupe/sdk/available_memory.hpp>

namespace troupe::tree {

/// The default of `max_bytes` for so much memory. The rest is for connections, transactions in
/// flight, and znodes that change while a snapshot is written.
constexpr std::uint64_t default_max_bytes(std::uint64_t memory) {
  constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20U, fixed_cost = 64 * mebibyte;
  return std::max({(memory - std::min(memory, fixed_cost)) / 2, memory / 8, mebibyte});
}

/// The default of `max_watch_bytes` for so much memory.
constexpr std::uint64_t default_max_watch_bytes(std::uint64_t memory) { return memory / 8; }

}  // namespace troupe::tree
