/// The check that each command makes before it writes to a server's data directory.
#pragma once

#include <optional>
#include <string>

#include <troupe/base/result.hpp>

namespace troupe::cli {

/// Calls `offline::check_directory_owner` with this process's command line.
std::optional<failure> check_own_directory(const std::string& directory,
                                           const std::string& import_source = {});

}  // namespace troupe::cli
