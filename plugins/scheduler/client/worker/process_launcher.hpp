/// Runs tasks as processes of this machine.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <kj/async-unix.h>
#include <kj/timer.h>

#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/process_tree.hpp>

#include "client/worker/launcher.hpp"
#include "client/worker/log_writer.hpp"

namespace scheduler::worker {

struct process_settings {
  /// The program for every task. If it is empty, each task's `command` runs.
  std::vector<std::string> program;
  std::string worker;  ///< The value of TROUPE_WORKER.
  int kill_after_ms = 0;
  /// Receives each line of the commands' stderr, prefixed with the task's name.
  std::function<void(std::string line)> log;
  /// Called when this machine cannot start a process, for example because TMPDIR is full.
  std::function<void(const std::string& reason)> on_fault;
  std::string log_directory = {};  ///< Receives the complete output of each attempt, unless empty.
  std::string secrets_directory = {};
  /// The only names of `env` and `secrets` that a task may give to `program`.
  std::vector<std::string> allowed_env = {};
  variables default_env = {};       ///< A task's `env` and `secrets` override these.
  std::int64_t max_log_bytes = -1;  ///< Of `log_directory`; negative for no limit.
};

/// Passes a task's data as environment variables and files, never as part of a command line.
class process_launcher final : public launcher {
public:
  process_launcher(process_settings settings, kj::UnixEventPort& events, kj::Timer& timer,
                   const troupe::cli::ending_signals& signals)
      : settings_(std::move(settings)), events_(events), timer_(timer), signals_(signals),
        log_writer_(
            settings_.log_directory.empty()
                ? nullptr
                : std::make_unique<log_writer>(settings_.log_directory, settings_.max_log_bytes)) {}

  kj::Promise<report_text> run(const assignment_text& task, const task_inputs& inputs,
                               kj::Promise<void> stop, output_sink on_output) override;

private:
  class execution;

  const process_settings settings_;
  kj::UnixEventPort& events_;
  kj::Timer& timer_;
  const troupe::cli::ending_signals& signals_;
  const std::unique_ptr<log_writer> log_writer_;  ///< Null without a log directory.
  troupe::cli::keeper_pool keepers_;
};

}  // namespace scheduler::worker
