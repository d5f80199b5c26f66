/// What each thread that runs handlers shows to the watchdog thread and to its signal handler.
#pragma once

#include <pthread.h>
#include <sys/types.h>

#include <atomic>
#include <cstddef>
#include <cstdint>

#include <troupe/sdk/handler_scope.hpp>

namespace troupe::sdk::faults {

/// A thread takes a slot with its first scope, and frees it for reuse when it ends.
struct thread_slot {
  std::atomic<const handler_scope*> innermost{nullptr};
  /// While this is not zero, the thread waits before it destroys a scope.
  std::atomic<int> readers{0};
  /// The serial of the newest scope. Only the slot's thread writes it.
  std::atomic<std::uint64_t> last_serial{0};
  std::atomic<bool> taken{true};
  /// Valid for a reader that has found a scope.
  pid_t thread_id = 0;
  pthread_t thread{};
  thread_slot* next = nullptr;  ///< Constant once the slot is in the list, like `index`.
  std::size_t index = 0;        ///< The number of older slots.
};

/// The head of the list of all slots. Slots are never freed.
thread_slot* first_slot() noexcept;
/// Null if this thread has run no handler. Safe in a signal handler.
thread_slot* own_slot() noexcept;

/// Lets another thread read a slot's scopes, with their owners and texts. It holds up the end of
/// those scopes.
class pinned_scopes {
public:
  explicit pinned_scopes(thread_slot& slot) noexcept : slot_(slot) {
    ++slot_.readers;
    innermost_ = slot_.innermost;
  }
  ~pinned_scopes() { --slot_.readers; }
  pinned_scopes(const pinned_scopes&) = delete;
  pinned_scopes& operator=(const pinned_scopes&) = delete;

  /// Null if the thread runs no handler.
  [[nodiscard]] const handler_scope* innermost() const noexcept { return innermost_; }

private:
  thread_slot& slot_;
  const handler_scope* innermost_;
};

}  // namespace troupe::sdk::faults
