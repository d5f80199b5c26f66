/// What signals mean to a long-running command (docs/use/long-running.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <troupe/commands/ending_signals.hpp>

namespace troupe::cli {

/// The first signal drains the command, and each later one stops its work. The owner waits for
/// `descriptor` in its own way, with a thread or an event loop. The class is not thread-safe.
class shutdown_signals {
public:
  struct request {
    enum class kind : std::uint8_t { drain, stop };
    kind what = kind::drain;
    int signal = 0;
    /// The word that begins the message, and the name of the worker's event.
    std::string event;
    std::string explanation;
  };

  /// @param drain says what happens after the first signal, such as "running tasks finish first".
  explicit shutdown_signals(std::string drain) : drain_(std::move(drain)) {}

  /// Returns the next request, or nothing, without waiting. Signals that arrive together with the
  /// first one are part of its request.
  [[nodiscard]] std::optional<request> next();
  /// Is readable while a signal waits for `next`.
  [[nodiscard]] int descriptor() const { return blocked_.told(); }
  /// Zero until `next` has returned a request.
  [[nodiscard]] int first_signal() const { return first_signal_; }
  /// For starting a `process_tree`.
  [[nodiscard]] const ending_signals& blocked() const { return blocked_; }

private:
  const std::string drain_;
  const ending_signals blocked_;
  int first_signal_ = 0;
  std::chrono::steady_clock::time_point first_signal_at_;
};

}  // namespace troupe::cli
