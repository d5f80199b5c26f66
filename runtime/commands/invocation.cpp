#include "runtime/commands/invocation.hpp"

#include <unistd.h>

namespace troupe::cli {

bool invocation::explains_waits() const {
  return has_timeout_option || ::isatty(STDERR_FILENO) != 0;
}

invocation& this_invocation() {
  static invocation current;
  return current;
}

}  // namespace troupe::cli
