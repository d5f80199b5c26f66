/// `troupe topic consume`: prints each message, or runs a command for it.
#pragma once

#include <string>
#include <vector>

#include <troupe/commands/recipe_commands.hpp>

namespace topics {

void add_consume_command(const troupe::cli::recipe_commands& commands);

/// The candidates for a mistyped name.
std::vector<std::string> known_topics(troupe::cli::recipe_client& client);

}  // namespace topics
