/// Carries `trigger resume` from its handler to the dispatcher, which keeps receivers' pauses in
/// memory.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace triggers {

/// Use it only on the recipe's thread.
class resume_signal {
public:
  using listener = std::function<void(const std::string& receiver)>;

  /// Replaces the listener. The connection ends with the lifetime of `next`.
  void connect(const std::shared_ptr<listener>& next) { listener_ = next; }

  void send(const std::string& receiver) const {
    if (const auto current = listener_.lock()) (*current)(receiver);
  }

private:
  std::weak_ptr<listener> listener_;
};

}  // namespace triggers
