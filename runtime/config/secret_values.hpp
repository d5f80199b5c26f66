/// Finds the values of options such as `secret` in a deployment's text, so that errors omit them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe::config {

/// Returns each value in `line` whose key names a secret. The key may end
/// `previous_line`. The search needs neither valid YAML nor a correctly spelled key.
std::vector<std::string> find_secret_values(std::string_view previous_line, std::string_view line);

/// Replaces each part of `message` that repeats eight or more characters of a secret by "...".
std::string omit_secrets(std::string message, const std::vector<std::string>& secrets);

}  // namespace troupe::config
