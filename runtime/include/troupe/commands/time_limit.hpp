/// The option `--time-limit`, which stops a COMMAND that hangs.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <chrono>

#include <troupe/commands/lifecycle.hpp>

namespace troupe::cli {

/// Begins at its construction.
class time_limit {
public:
  /// @param seconds zero for no limit.
  explicit time_limit(double seconds) : limit_(seconds) {}

  /// Stops the command if it still runs after the limit. Call it several times a second.
  void enforce(supervised_command& command) {
    if (limit_.count() <= 0 || clock::now() - start_ < limit_ || command.has_ended()) return;
    is_exceeded_ = true;
    command.stop();
  }
  [[nodiscard]] bool is_exceeded() const { return is_exceeded_; }

private:
  using clock = std::chrono::steady_clock;

  std::chrono::duration<double> limit_;
  clock::time_point start_ = clock::now();
  bool is_exceeded_ = false;
};

}  // namespace troupe::cli
