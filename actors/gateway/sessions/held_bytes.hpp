/// The option `max_held_bytes` of the ZooKeeper and native ports.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <troupe/sdk/available_memory.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::gateways {

/// The default follows the available memory, so that clients cannot exhaust a small server.
inline std::size_t max_held_bytes_of(const sdk::option_values& options, sdk::disk& disk) {
  if (options.has("max_held_bytes")) return options.bytes("max_held_bytes");
  constexpr std::uint64_t min_default = 32 << 20, max_default = 512 << 20;
  const auto memory = sdk::available_memory(disk);
  return memory ? std::clamp(*memory / 4, min_default, max_default) : max_default;
}

}  // namespace troupe::gateways
