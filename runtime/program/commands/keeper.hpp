/// The process between the program and a command that runs under a lock.
///
/// Orphans of the command become the keeper's children, and it has no others: so it knows exactly
/// what belongs to the command, and when all of that is gone. It outlives a program that is killed.
/// A descendant with a session of its own is not waited for, but ends if the command is stopped.
/// All stay in the program's process group, so a terminal treats them as one job.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/process_tree.hpp>

namespace troupe::cli {

/// What the program tells the keeper.
struct keeper_order {
  enum class kind {
    pass_on,  ///< `signal` is for the command
    typed,    ///< the same, but the terminal has sent it to the whole process group
    end_all,  ///< the lock is lost
    drain,    ///< SIGTERM for all, once; the grace period begins when the command has ended
  };
  kind what = kind::end_all;
  int signal = 0;
};

/// What the keeper runs.
struct kept_command {
  std::vector<std::string> words;
  std::vector<std::string> variables;  ///< NAME=VALUE
  int grace_ms = 0;                    ///< between SIGTERM and SIGKILL
  /// See `process_tree`: the keeper leaves the program's session.
  std::optional<process_tree_options> detached = {};
};

kept_command detached_command(const process_tree_options& options);

/// Stores one end of a new socket in `ours`, and returns the keeper's end.
kj::AutoCloseFd open_socket_pair(kj::AutoCloseFd& ours);

/// Forks the keeper, and returns its id. It reads its orders from the socket `line`, kills
/// everything if that is closed, and exits with the command's code.
/// @param control if given, receives a second socket. Instead of exiting, the keeper may then send
/// the code there, close `line`, and wait for a `keeper_request`.
pid_t start_keeper(kept_command command, const ending_signals& signals, kj::AutoCloseFd& line,
                   kj::AutoCloseFd* control = nullptr);

/// A keeper that has ended meanwhile needs no orders.
void tell_keeper(int line, const keeper_order& order);

/// Waits for a child process, and returns its exit code.
int code_of(pid_t child);
void await_exit(pid_t child) noexcept;

/// Returns this process's environment, with `added` in place of variables of the same names.
std::vector<std::string>
environment_with(const std::vector<std::pair<std::string, std::string>>& added,
                 bool inherits = true);

/// The exit code in a status of `waitpid`, or 128 and the number of the signal.
int exit_code_in(int status) noexcept;

}  // namespace troupe::cli
