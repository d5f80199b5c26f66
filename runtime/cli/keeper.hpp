/// The process between the program and a command that runs under a lock.
///
/// Orphans of the command become the keeper's children, and it has no others: so it knows exactly
/// what belongs to the command, and when all of that is gone. It outlives a program that is killed.
/// All stay in the program's process group, so a terminal treats them as one job.
#pragma once

#include <string>
#include <vector>

#include "runtime/cli/ending_signals.hpp"

namespace troupe::cli {

/// What the program tells the keeper.
struct keeper_order {
  enum class kind {
    pass_on,  ///< `signal` is for the command
    typed,    ///< the same, but the terminal has sent it to the whole process group
    end_all,  ///< the lock is lost
  };
  kind what = kind::end_all;
  int signal = 0;
};

/// What the keeper runs.
struct kept_command {
  std::vector<std::string> words;
  std::vector<std::string> variables;  ///< NAME=VALUE
  int grace_ms = 0;                    ///< between SIGTERM and SIGKILL
};

/// Makes the keeper of a process that was just forked, while `signals` existed. It reads its
/// `orders` from a socket, kills everything if that is closed, and exits with the command's code.
[[noreturn]] void be_keeper(kept_command command, int orders,
                            const ending_signals& signals) noexcept;

/// The exit code in a status of `waitpid`, or 128 and the number of the signal.
int exit_code_in(int status) noexcept;

}  // namespace troupe::cli
