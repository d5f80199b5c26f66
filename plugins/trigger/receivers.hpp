/// The named receivers of the deployment file (docs/operate/receivers.md).
#pragma once

#include <map>
#include <string>
#include <vector>

#include <troupe/sdk/options.hpp>

#include "settings.hpp"

namespace triggers {

/// Returns the options `receivers`, `proxy` and `findings_to`.
[[nodiscard]] std::vector<sdk::option_spec> receiver_options();
void check_receivers(const sdk::option_values& options, std::vector<sdk::option_problem>& problems);
/// Reads the receivers' files. It blocks.
/// @throws std::runtime_error naming the option and the file.
[[nodiscard]] std::map<std::string, receiver> load_receivers(const sdk::option_values& options);

/// Reads up to 64 KiB of the file that `option` names. It blocks.
/// @throws std::runtime_error naming the option and the file.
[[nodiscard]] std::string read_option_file(const sdk::option_values& options,
                                           const std::string& option);

[[nodiscard]] std::string unknown_receiver(const std::string& name);

}  // namespace triggers
