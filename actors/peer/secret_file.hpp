/// The rules for the files that the options `secret_file` and `next_secret_file` name.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <troupe/base/result.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::peer {

inline constexpr std::size_t max_secret_file_bytes = 4096;

/// Returns the contents without their final line ends, or the reason why they are no secret.
result<std::string> parse_secret(std::string contents);

/// Returns what a start would refuse, if `troupe check` has examined the file.
std::optional<sdk::option_problem> check_secret_file(const sdk::option_values& values,
                                                     const std::string& option);

/// Returns the secret in the file of `option` after a reload; empty if the option is not set. A
/// reload does not read a pipe again, so the result is then `current`.
std::string reloaded_secret(const sdk::option_values& values, const std::string& option,
                            const std::string& current);

}  // namespace troupe::peer
