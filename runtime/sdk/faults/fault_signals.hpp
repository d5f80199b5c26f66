/// The handlers of the signals with which a process crashes.
#pragma once

#include <cstddef>

#include "runtime/sdk/faults/thread_slot.hpp"

namespace troupe::sdk::faults {

/// Makes the process report a crash inside a `handler_scope` before it ends. Every signal then goes
/// to the action that it had before. Call it before any deployment starts; a second call does
/// nothing.
void install_signal_handlers();

/// Ends the process with SIGABRT on the thread that has hung, so that the backtrace and the core
/// dump show that thread. The caller has pinned its scopes.
[[noreturn]] void abort_hung_thread(const thread_slot& thread);

/// Lets the signal handlers run on the calling thread after its stack has overflowed. Does nothing
/// if they are not installed, or if the thread has a signal stack.
class signal_stack {
public:
  signal_stack() noexcept;
  ~signal_stack();
  signal_stack(const signal_stack&) = delete;
  signal_stack& operator=(const signal_stack&) = delete;

private:
  static constexpr std::size_t size = std::size_t{128} << 10U;
  void* memory_ = nullptr;
};

}  // namespace troupe::sdk::faults
