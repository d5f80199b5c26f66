/// Finds out in which of several nested handlers a thread spends its time.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <functional>

namespace troupe::sdk {

/// While it exists, its thread calls `before_change` just before any `handler_scope` begins or
/// ends. `describe_running_handler` then returns the handler that has run since the previous call.
/// Probes do not nest, and the function must not throw.
class handler_probe {
public:
  explicit handler_probe(std::function<void()> before_change) noexcept;
  ~handler_probe();
  handler_probe(const handler_probe&) = delete;
  handler_probe& operator=(const handler_probe&) = delete;

private:
  const std::function<void()> before_change_;
};

}  // namespace troupe::sdk
