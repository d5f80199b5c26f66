#include "runtime/program/commands/invocation.hpp"

#include <unistd.h>

#include <troupe/base/text.hpp>
#include <troupe/commands/command_spec.hpp>

namespace troupe::cli {

bool invocation::explains_waits() const {
  return has_timeout_option || ::isatty(STDERR_FILENO) != 0;
}

void invocation::refuse_shortened_timeout() const {
  const std::chrono::milliseconds granted{shortened_timeout_ms.load()};
  if (!has_timeout_option || is_shell || granted.count() == 0) return;
  throw usage_error("--timeout",
                    formatted("this is the session timeout, and the server allows at most {:g}s; "
                              "to limit the wait, use --max-wait",
                              std::chrono::duration<double>{granted}.count()));
}

invocation& this_invocation() {
  static invocation current;
  return current;
}

bool prints_exact_bytes(std::string_view data) {
  // In the shell, the line break separates the output of two commands.
  return (data.contains('\0') || !is_utf8(data)) && !this_invocation().is_shell &&
         ::isatty(STDOUT_FILENO) == 0;
}

}  // namespace troupe::cli
