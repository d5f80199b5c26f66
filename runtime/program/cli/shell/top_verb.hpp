/// `troupe top`: the busiest clients, mounts and paths of one member, or of all.
#pragma once

#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/workplace.hpp>

namespace troupe::cli {

/// Call this after the plugins have declared their commands: a plugin's `top` takes precedence.
void add_top_verb(command_spec& app, const take_job& take);

}  // namespace troupe::cli
