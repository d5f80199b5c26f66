/// `troupe queue consume`: runs a command for each message.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/reconnector.hpp>

namespace queues {

struct consumer_options {
  std::string queue;
  std::vector<std::string> command;
  std::uint32_t concurrency = 1, prefetch = 0;
  double visibility_s = 30;
  double retry_delay_s = -1;  ///< Negative: exponential backoff.
  double time_limit_s = 0;    ///< Zero: no limit.
  double max_outage_s = troupe::cli::unlimited_outage;
  std::uint64_t count = 0;  ///< Deliveries after which the consumer ends. Zero: no limit.
};

/// The candidates for a mistyped name.
std::vector<std::string> known_queues(troupe::cli::recipe_client& client);

/// Returns the exit code. docs/use/long-running.md describes signals and outages.
int consume(troupe::cli::recipe_client& client, const consumer_options& options);

}  // namespace queues
