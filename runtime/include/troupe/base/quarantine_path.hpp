/// Where the ensemble keeps the faults of plugin handlers (docs/internals/formats.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <string_view>

namespace troupe {

/// The znode exists from the first fault on. Only the server and super users can change it.
inline constexpr std::string_view quarantine_path = "/zookeeper/quarantine";

}  // namespace troupe
