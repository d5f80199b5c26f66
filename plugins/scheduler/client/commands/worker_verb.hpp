/// `troupe worker`.
#pragma once

#include <troupe/commands/plugin.hpp>

namespace troupe::cli {

void add_worker_verb(command_host& host);

}  // namespace troupe::cli
