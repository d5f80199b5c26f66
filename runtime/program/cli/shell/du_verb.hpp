/// `troupe du`: the znodes, bytes and watches below each child of a znode.
#pragma once

#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/workplace.hpp>

namespace troupe::cli {

/// Call this after the plugins have declared their commands: a plugin's `du` takes precedence.
void add_du_verb(command_spec& app, const take_job& take);

}  // namespace troupe::cli
