/// The subscribers that a rollout targets, with the options `--percent` and `--label`.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/commands/recipe_commands.hpp>

namespace configuration {

struct target_options {
  std::uint32_t percent = 0;
  std::string label;
  bool has_percent = false, has_label = false;  ///< The command line has the option.
};

void add_target_options(troupe::cli::command_spec& command, target_options& options);

/// Changes the given parts of the rollout's target, and keeps the other one. A `revision` other
/// than zero must be the staged one.
int retarget_key(troupe::cli::recipe_client& client, const std::string& key, std::int64_t revision,
                 const target_options& options);

/// Names the first subscribers that got the staged value, and left without confirming it.
std::string unconfirmed_leavers(troupe::cli::recipe_client& client, const std::string& key);

}  // namespace configuration
