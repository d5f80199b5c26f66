/// `troupe config watch`: prints each value of a key, or runs a command for it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/reconnector.hpp>

namespace configuration {

struct watch_options {
  std::string subscriber;  ///< Empty: the watcher takes no part in rollouts.
  std::vector<std::string> labels, command;
  std::uint64_t count = 0;  ///< Zero: no limit.
  double max_outage_s = troupe::cli::unlimited_outage;
};

void add_watch_options(troupe::cli::command_spec& command, watch_options& options);
/// Returns the exit code. docs/use/long-running.md describes signals and outages.
int watch_key(troupe::cli::recipe_client& client, const std::string& key,
              const watch_options& options);

/// The candidates for a mistyped name.
std::vector<std::string> known_keys(troupe::cli::recipe_client& client);

}  // namespace configuration
