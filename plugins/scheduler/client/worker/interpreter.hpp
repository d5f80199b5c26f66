/// The interpreter that the `#!` line of a command names.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace scheduler::worker {

/// Returns the program and its arguments, or nothing if the command names no interpreter.
std::vector<std::string> interpreter_of(std::string_view command);

}  // namespace scheduler::worker
