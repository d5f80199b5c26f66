/// The lifecycle of a command that works for a recipe until it is stopped
/// (docs/use/long-running.md).
///
///     lifecycle life{client, {.max_outage_s = given.max_outage_s, .drain = "the job finishes"}};
///     while (life.keep_going()) {
///       if (const auto job = life.wait("take", params)) handle(life, *job);
///     }
///     return exit_ok;
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <kj/io.h>

#include <troupe/commands/process_tree.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/reconnector.hpp>
#include <troupe/commands/shutdown_signals.hpp>

namespace troupe::cli {

struct lifecycle_options {
  double max_outage_s = unlimited_outage;
  /// What happens after the first signal, for its message.
  std::string drain;
  /// If set, the supervised command gets SIGTERM at most so long after the first signal.
  std::optional<milliseconds> sigterm_delay = std::nullopt;
};

class supervised_command;

/// Adds signals to a `reconnector`: the first one drains, and the second stops the supervised
/// commands or, if none runs, ends the process. A thread handles them, so they take effect while
/// the command's own thread waits for a server. The functions throw as the reconnector's do.
class lifecycle {
public:
  lifecycle(recipe_client& client, lifecycle_options options);
  ~lifecycle() noexcept;
  lifecycle(const lifecycle&) = delete;
  lifecycle& operator=(const lifecycle&) = delete;

  /// Returns false after the first signal. Otherwise it waits until there is a session.
  [[nodiscard]] bool keep_going();
  [[nodiscard]] bool is_draining();
  [[nodiscard]] reconnector& sessions() { return sessions_; }

  /// Calls the recipe in the current session. Returns nothing if that is lost, or if the refusal is
  /// temporary. The call must not have a `wait_ms`.
  std::optional<json_value> try_call(const std::string& method, const json_value& params);
  /// Repeats the call until it is answered, also in later sessions and during a drain.
  json_value call(const std::string& method, const json_value& params);
  /// As `try_call`, for a call that waits. The first signal ends it by closing the session, and so
  /// releases what the call may just have got.
  std::optional<json_value> wait(const std::string& method, const json_value& params);
  /// For an event loop: waits until `descriptor` is readable, a supervised command has ended or the
  /// drain begins, but at most for `timeout`.
  void wait_for_event(int descriptor, milliseconds timeout);

private:
  friend class supervised_command;

  void handle_signals();
  // These need `mutex_`.
  void read_signals();
  void begin_drain();
  void stop(int signal);
  [[nodiscard]] bool has_signal() const { return signals_.first_signal() != 0; }

  recipe_client& client_;
  const lifecycle_options options_;
  reconnector sessions_;
  const kj::AutoCloseFd thread_wakeup_;   ///< An eventfd: the state below has changed.
  const kj::AutoCloseFd command_wakeup_;  ///< An eventfd: the drain has begun.

  std::mutex mutex_;  ///< Guards the following members.
  shutdown_signals signals_;
  bool is_destroyed_ = false;
  /// When the supervised command gets SIGTERM. Empty before the drain, and after that time.
  std::optional<std::chrono::steady_clock::time_point> sigterm_at_;
  client::blocking_session* waiting_session_ = nullptr;  ///< Set during `wait`.
  std::vector<supervised_command*> commands_;

  std::thread thread_;
};

struct supervised_options {
  std::vector<std::string> words;
  /// Environment variables that are added to the caller's.
  std::vector<std::pair<std::string, std::string>> variables;
  /// The command's stdin. Without it, the command reads the caller's.
  std::optional<std::string> input = std::nullopt;
  /// Whether the destructor kills a running command without a grace period.
  bool kills_at_once = false;
  /// For a caller that runs many short commands. Must outlive them.
  keeper_pool* keepers = nullptr;
};

/// The user's COMMAND. Several can run at a time.
class supervised_command {
public:
  /// The time between SIGTERM and SIGKILL.
  static constexpr int grace_ms = 5000;

  supervised_command(lifecycle& life, const supervised_options& options);
  /// Stops a command that still runs, and waits for its end.
  ~supervised_command() noexcept;
  supervised_command(const supervised_command&) = delete;
  supervised_command& operator=(const supervised_command&) = delete;

  [[nodiscard]] bool has_ended() const;
  /// Waits for the end, but at most for `timeout`. It also returns when the drain begins.
  [[nodiscard]] bool ends_within(milliseconds timeout) const;
  /// Sends SIGTERM once, and sets no time limit.
  void request_exit() const { tree_.request_exit(); }
  /// Sends SIGTERM, and SIGKILL after the grace period.
  void stop();
  /// Waits for the end, and returns the exit code. Returns nothing if the command had to be
  /// stopped, because it may then exit with 0 although it has not finished. Call it at most once.
  std::optional<int> wait();

private:
  friend class lifecycle;
  void stop_locked();

  lifecycle& life_;
  const bool kills_at_once_;
  kj::AutoCloseFd input_;  ///< Closed once the command has its own copy.
  process_tree tree_;
  bool was_stopped_ = false;  ///< Guarded by the lifecycle's mutex.
};

}  // namespace troupe::cli
