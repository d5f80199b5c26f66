#include <troupe/sdk/handler_scope.hpp>

#include <unistd.h>

#include <thread>
#include <utility>

#include <troupe/sdk/handler_probe.hpp>

#include "runtime/sdk/faults/signal_stack.hpp"
#include "runtime/sdk/faults/thread_slot.hpp"
#include "runtime/sdk/faults/watchdog_link.hpp"

namespace troupe::sdk {
namespace {

using faults::thread_slot;

std::atomic<thread_slot*> all_slots{nullptr};
/// This model never allocates, so a signal handler may read the variable.
[[gnu::tls_model("initial-exec")]] thread_local thread_slot* slot_of_thread = nullptr;
/// The function of the thread's `handler_probe`, or null.
[[gnu::tls_model("initial-exec")]] thread_local const std::function<void()>* active_probe = nullptr;

thread_slot& take_free_slot() {
  for (auto* slot = all_slots.load(); slot != nullptr; slot = slot->next)
    if (!slot->taken.exchange(true)) return *slot;
  auto* const slot = new thread_slot;
  slot->next = all_slots;
  do {
    slot->index = slot->next != nullptr ? slot->next->index + 1 : 0;
  } while (!all_slots.compare_exchange_weak(slot->next, slot));
  return *slot;
}

/// Holds a slot for the life of a thread.
class slot_lease {
public:
  slot_lease() : slot_(take_free_slot()) {
    slot_.thread_id = ::gettid();
    slot_.thread = ::pthread_self();
    slot_of_thread = &slot_;
  }
  ~slot_lease() {
    slot_of_thread = nullptr;
    slot_.taken = false;
  }
  slot_lease(const slot_lease&) = delete;
  slot_lease& operator=(const slot_lease&) = delete;

private:
  thread_slot& slot_;
  const faults::signal_stack signal_stack_;
};

const handler_scope* innermost_scope() noexcept {
  return slot_of_thread != nullptr ? slot_of_thread->innermost.load(std::memory_order_relaxed)
                                   : nullptr;
}

}  // namespace

thread_slot* faults::first_slot() noexcept { return all_slots; }
thread_slot* faults::own_slot() noexcept { return slot_of_thread; }

handler_scope::handler_scope(const handler_owner& owner, handler_kind kind, std::string_view name,
                             const call_identity& call) noexcept
    : outer_(innermost_scope()), handler_{&owner, kind, name, {}, call} {
  if (outer_ != nullptr && call == call_identity{}) handler_.call = outer_->handler_.call;
  enter();
}

handler_scope::handler_scope(handler_kind kind, std::string_view name,
                             std::string_view timer) noexcept
    : outer_(innermost_scope()) {
  if (outer_ == nullptr) return;
  handler_ = {outer_->handler_.owner, kind, name, timer, outer_->handler_.call};
  enter();
}

handler_scope::handler_scope(const call_identity& call) noexcept : outer_(innermost_scope()) {
  if (outer_ == nullptr) return;
  handler_ = outer_->handler_;
  handler_.call = call;
  enter();
}

void handler_scope::enter() noexcept {
  if (slot_of_thread == nullptr) [[unlikely]] {
    thread_local const slot_lease lease;
    if (slot_of_thread == nullptr) return;  // The thread is ending.
  }
  if (active_probe != nullptr) (*active_probe)();
  auto& slot = *slot_of_thread;
  serial_ = slot.last_serial.load(std::memory_order_relaxed) + 1;
  slot.last_serial.store(serial_, std::memory_order_relaxed);
  slot.innermost = this;
  if (outer_ == nullptr) handler_.owner->watchdog->wake_if_idle();
}

handler_scope::~handler_scope() {
  if (serial_ == 0) return;
  if (active_probe != nullptr) (*active_probe)();
  auto& slot = *slot_of_thread;
  // Both accesses are sequentially consistent: a reader either is seen, or does not see this scope.
  slot.innermost = outer_;
  while (slot.readers != 0)
    std::this_thread::yield();
}

handler_probe::handler_probe(std::function<void()> before_change) noexcept
    : before_change_(std::move(before_change)) {
  active_probe = &before_change_;
}

handler_probe::~handler_probe() { active_probe = nullptr; }

std::string_view name_of(fault_outcome outcome) noexcept {
  constexpr std::string_view names[] = {"crashed", "hung", "slow"};
  return names[static_cast<std::size_t>(outcome)];
}

std::string_view name_of(handler_kind kind) noexcept {
  constexpr std::string_view names[] = {"call", "timer", "hook", "guard", "decision", "message"};
  return names[static_cast<std::size_t>(kind)];
}

}  // namespace troupe::sdk
