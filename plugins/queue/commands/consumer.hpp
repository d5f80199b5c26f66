/// `troupe queue consume`: runs a command for each message.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/commands/recipe_commands.hpp>

namespace queues {

struct consumer_options {
  std::string queue;
  std::vector<std::string> command;
  double visibility_s = 30;
  double retry_delay_s = 1;
  std::uint64_t count = 0;  ///< Deliveries after which the consumer ends. Zero: no limit.
};

/// Returns the exit code. A signal ends the command, and returns its message to the queue.
int consume(troupe::cli::recipe_client& client, const consumer_options& options);

}  // namespace queues
