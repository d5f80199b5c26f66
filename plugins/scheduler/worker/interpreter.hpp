/// The interpreter that the `#!` line of a command names.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace scheduler::worker {

/// Returns the program and its arguments, or fails if this machine lacks the program.
/// @param command begins with `#!`.
/// @param search_path the command's PATH.
/// @param directory the command's working directory, or empty for the worker's.
troupe::result<std::vector<std::string>> find_interpreter(std::string_view command,
                                                          const std::string& search_path,
                                                          const std::string& directory);

}  // namespace scheduler::worker
