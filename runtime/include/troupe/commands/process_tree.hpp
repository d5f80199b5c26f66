/// A command and all its descendants, for programs that run several commands at a time.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <signal.h>
#include <sys/types.h>

#include <array>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <kj/io.h>

#include <troupe/commands/ending_signals.hpp>

namespace troupe::cli {

class keeper_pool;

struct process_tree_options {
  std::vector<std::string> words;
  /// Environment variables that are added to the caller's.
  std::vector<std::pair<std::string, std::string>> variables;
  /// The descriptors that become the command's stdin, stdout and stderr.
  std::array<int, 3> streams{};
  /// The time between SIGTERM and SIGKILL.
  int grace_ms = 0;
  /// A directory that is removed if the caller dies while the command runs. May be empty.
  std::string scratch_directory = {};
  /// The command's working directory. Empty for the caller's.
  std::string directory = {};
  /// If false, the command gets only `variables`.
  bool inherits_environment = true;
  /// Must outlive the `process_tree`. Without a pool, the start forks the program.
  keeper_pool* keepers = nullptr;
};

/// Reuses the keepers, the processes that supervise one command at a time, because a fork of the
/// program costs more than a short command. A keeper has the environment, working directory, user
/// and signal mask of the time of its fork, so the pool's owner must not change those. One thread
/// at a time.
class keeper_pool {
public:
  keeper_pool() = default;
  ~keeper_pool() noexcept;
  keeper_pool(const keeper_pool&) = delete;
  keeper_pool& operator=(const keeper_pool&) = delete;

private:
  friend class process_tree;

  struct member {
    kj::AutoCloseFd control;  ///< Carries commands and exit codes. Closing it ends an idle keeper.
    std::chrono::steady_clock::time_point expires_at;
    bool is_busy = true;
  };

  /// Returns the id of the command's keeper, which needs one call of `wait` or `retire`.
  pid_t start(const process_tree_options& options, const ending_signals& signals,
              kj::AutoCloseFd& line);
  /// Returns the command's exit code.
  int wait(pid_t pid);
  /// Waits for the exit of a keeper that is idle, or whose `line` is closed.
  void retire(pid_t pid) noexcept;

  std::map<pid_t, member> members_;
};

/// Runs a command in a session of its own, so that the caller's terminal does not signal it. The
/// tree ends with the last process of that session. A descendant that has started another session
/// then keeps running. Until then, it is stopped with the others, and when the caller dies.
class process_tree {
public:
  /// A command that cannot be run reports that on its stderr, and exits with 126 or 127.
  /// @param signals supplies the signal mask that the command starts with.
  /// @throws std::system_error if no process can be created.
  process_tree(const process_tree_options& options, const ending_signals& signals);
  /// Kills the remaining processes, and waits for them.
  ~process_tree() noexcept;
  process_tree(const process_tree&) = delete;
  process_tree& operator=(const process_tree&) = delete;

  /// Sends SIGTERM to every process of the tree, and SIGKILL after the grace period.
  void terminate() const;
  /// Sends SIGTERM to every process of the tree, unless an earlier call has. The command gets
  /// unlimited time; descendants that outlive it get the grace period.
  void request_exit() const;
  /// A descriptor that reaches end of file when the tree has ended.
  [[nodiscard]] int ended() const noexcept { return line_.get(); }
  /// Waits for the end. Returns the command's exit code, or 128 plus the number of the signal that
  /// ended it. Call it at most once.
  int wait();

private:
  keeper_pool* const pool_;  ///< May be null.
  kj::AutoCloseFd line_;     ///< The socket to the keeper process.
  pid_t keeper_ = -1;        ///< Negative after `wait`.
};

}  // namespace troupe::cli
