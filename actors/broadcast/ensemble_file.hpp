/// The file in which a member keeps its ensemble id (docs/formats.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/result.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast {

inline constexpr const char* ensemble_file = "ensemble";

/// Returns nothing if the data directory has no such file.
result<std::optional<zab::ensemble_tag>> read_ensemble_file(sdk::disk& disk);
sdk::io_status write_ensemble_file(sdk::disk& disk, const zab::ensemble_tag& tag);

}  // namespace troupe::broadcast
