/// Finds out how much memory this process may use.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/disk.hpp>

namespace troupe::tree {

/// The smallest of the physical memory, the limits of the process's cgroups, and its resource
/// limits, read from /proc and /sys. Nothing if none is known, as in the simulator.
std::optional<std::uint64_t> available_memory(sdk::disk& disk);

/// The default of `max_bytes` for so much memory. The rest is for connections, transactions in
/// flight, and znodes that change while a snapshot is written.
std::uint64_t default_max_bytes(std::uint64_t memory);

}  // namespace troupe::tree
