/// Warns of a command whose `#!` line has no effect.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::cli {

/// Returns a warning if only white space and comments precede a `#!` line. A later one may belong
/// to a here-document.
std::optional<std::string> script_warning(const std::string& task, std::string_view command);

}  // namespace troupe::cli
