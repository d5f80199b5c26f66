/// The commands that `troupe queue consume` runs at one time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/commands/process_tree.hpp>

namespace queues {

class command_set {
public:
  using variables = std::vector<std::pair<std::string, std::string>>;
  struct outcome {
    std::uint64_t id = 0;
    /// Empty if the command was stopped, because it may then exit with 0 without having finished.
    std::optional<int> exit_code;
  };

  command_set(std::vector<std::string> words, const troupe::cli::ending_signals& signals)
      : words_(std::move(words)), signals_(signals) {}
  /// Stops the commands that still run, and waits for their end.
  ~command_set() noexcept;
  command_set(const command_set&) = delete;
  command_set& operator=(const command_set&) = delete;

  /// @throws std::system_error if no process can be created.
  void start(std::uint64_t id, variables environment, const std::string& input);
  /// Sends SIGTERM, and SIGKILL after a grace period.
  void stop(std::uint64_t id);
  /// Returns false if no command was running.
  bool stop_all();
  /// Removes the commands that have ended, without waiting.
  [[nodiscard]] std::vector<outcome> collect();
  /// Each descriptor becomes readable when its command ends.
  [[nodiscard]] std::vector<int> descriptors() const;

private:
  struct running {
    running(const troupe::cli::process_tree_options& options,
            const troupe::cli::ending_signals& signals)
        : tree(options, signals) {}

    troupe::cli::process_tree tree;
    bool was_stopped = false;
  };

  /// Returns false if the command has already ended.
  static bool terminate(running& command);

  const std::vector<std::string> words_;
  const troupe::cli::ending_signals& signals_;
  std::map<std::uint64_t, running> commands_;
};

}  // namespace queues
