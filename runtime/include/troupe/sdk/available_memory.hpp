/// Finds out how much memory this process may use.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/disk.hpp>

namespace troupe::sdk {

/// The smallest of the physical memory, the limits of the process's cgroups, and its resource
/// limits, read from /proc and /sys. Nothing if none is known, as in the simulator.
std::optional<std::uint64_t> available_memory(disk& files);

}  // namespace troupe::sdk
