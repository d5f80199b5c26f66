/// Finds the histories that restores have replaced. Only the operator deletes them.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/sdk/disk.hpp>

namespace troupe::storage {

/// Begins the name of such a subdirectory of the data directory.
inline constexpr const char* before_restore_prefix = "before-restore-";

/// The readable bytes of each history, by its path from the data directory.
using replaced_data = std::map<std::string, std::uint64_t>;

/// Also finds `DATA_DIR-before-TIME` beside the data directory, where the Helm chart keeps them.
replaced_data find_replaced_data(sdk::disk& disk);

}  // namespace troupe::storage
