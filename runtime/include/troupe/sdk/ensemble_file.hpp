/// The file in which a member keeps its ensemble id (docs/internals/formats.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <optional>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/result.hpp>
#include <troupe/sdk/disk.hpp>

namespace troupe::sdk {

/// Returns nothing if the data directory has no such file.
result<std::optional<ensemble_tag>> read_ensemble_file(disk& directory);
io_status write_ensemble_file(disk& directory, const ensemble_tag& tag);

}  // namespace troupe::sdk
