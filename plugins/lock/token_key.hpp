/// The key with which tokens are signed for stores elsewhere.
#pragma once

#include <optional>
#include <string>

#include <troupe/sdk/options.hpp>

namespace locks {

/// The first word of the file.
/// @throws std::runtime_error with what is wrong, where, and what to do.
std::string read_token_key(const std::string& file);

/// Returns what `read_token_key` would refuse, if `troupe check` has examined the file.
std::optional<troupe::sdk::option_problem>
check_token_key(const troupe::sdk::option_values& options);

}  // namespace locks
