/// Reads the secrets of an attempt from the worker's secrets directory.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

#include "core/runs/job.hpp"

namespace scheduler::worker {

inline constexpr std::size_t max_secret_bytes = 64 << 10;

/// Whether `name` is 1 to 128 letters, digits and underscores, and does not start with a digit.
/// Such a name is a valid environment variable, and cannot lead out of a directory.
bool is_env_name(std::string_view name);

/// Returns the contents of DIRECTORY/NAME for each name, without one final line end. It follows
/// symbolic links, which only the directory's owner can create. A failure's message is for the
/// error class `missing_secret`, and never has a file's contents.
/// @param directory is empty if the worker has none.
troupe::result<variables> read_secrets(const std::string& directory,
                                       const std::vector<std::string>& names);

/// Returns the `features` of a worker that has this secrets directory.
std::vector<std::string> worker_features(const std::string& directory);

}  // namespace scheduler::worker
