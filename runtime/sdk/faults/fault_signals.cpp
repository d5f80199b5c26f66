#include "runtime/sdk/faults/fault_signals.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <string_view>

#include "runtime/sdk/faults/fault_report.hpp"
#include "runtime/sdk/faults/signal_stack.hpp"
#include "runtime/sdk/faults/watchdog_link.hpp"

namespace troupe::sdk::faults {
namespace {

struct fatal_signal {
  int number;
  std::string_view name;
  struct sigaction previous = {};
};

std::array<fatal_signal, 5> fatal_signals{{{SIGSEGV, "SIGSEGV"},
                                           {SIGFPE, "SIGFPE"},
                                           {SIGBUS, "SIGBUS"},
                                           {SIGILL, "SIGILL"},
                                           {SIGABRT, "SIGABRT"}}};
std::atomic<bool> handlers_installed{false};
std::atomic<const thread_slot*> hung_thread{nullptr};

/// Whether the thread's own code caused the signal. `kill` from outside is no fault of a handler.
bool is_own_fault(const siginfo_t& info) noexcept {
  return info.si_code > 0 || (info.si_code == SI_TKILL && info.si_pid == ::getpid());
}

/// The signal is blocked now. It arrives when the handler returns, so the core dump has the
/// registers and the details of the fault.
void end_by_default_action(int number, siginfo_t* info) noexcept {
  struct sigaction action{};
  action.sa_handler = SIG_DFL;
  ::sigaction(number, &action, nullptr);
  if (::syscall(SYS_rt_tgsigqueueinfo, ::getpid(), ::gettid(), number, info) != 0) ::raise(number);
}

void on_fatal_signal(int number, siginfo_t* info, void* context) {
  const int saved_errno = errno;
  const auto& fault = *std::ranges::find(fatal_signals, number, &fatal_signal::number);
  auto* const slot = own_slot();
  const auto* const handler = slot != nullptr ? slot->innermost.load() : nullptr;
  const bool has_hung = slot != nullptr && slot == hung_thread;
  const bool has_crashed = !has_hung && handler != nullptr && is_own_fault(*info);
  if (has_crashed) {
    report_fatal_fault(*slot, *handler, fault_outcome::crashed, fault.name,
                       handler->handler().owner->watchdog->last_sender());
  }
  // Last, because unwinding a corrupt stack can crash again.
  if (has_hung || has_crashed) log_backtrace(__builtin_return_address(0));
  cancel_deadline();

  const auto& previous = fault.previous;
  bool must_end = has_hung || has_crashed;
  if (previous.sa_handler == SIG_DFL || previous.sa_handler == SIG_IGN) {
    must_end = must_end || previous.sa_handler == SIG_DFL || info->si_code > 0;
  } else {
    // Such an action is meant to run once: the repeated fault then ends the process.
    must_end = must_end || (static_cast<unsigned>(previous.sa_flags) & SA_RESETHAND) != 0;
    if ((previous.sa_flags & SA_SIGINFO) != 0)
      previous.sa_sigaction(number, info, context);
    else
      previous.sa_handler(number);
  }
  if (must_end) end_by_default_action(number, info);
  errno = saved_errno;
}

}  // namespace

void install_signal_handlers() {
  if (handlers_installed.exchange(true)) return;
  signal_stack::enable();
  prepare_backtraces();
  struct sigaction action{};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  ::sigemptyset(&action.sa_mask);
  for (const auto& fault : fatal_signals)
    ::sigaddset(&action.sa_mask, fault.number);
  for (auto& fault : fatal_signals)
    ::sigaction(fault.number, &action, &fault.previous);
}

void abort_hung_thread(const thread_slot& thread) {
  hung_thread = &thread;
  if (!handlers_installed) cancel_deadline();
  ::pthread_kill(thread.thread, SIGABRT);
  // The thread may have blocked the signal, or the application's handler may return.
  wakeup{}.wait_for(std::chrono::seconds{1});
  std::abort();
}

}  // namespace troupe::sdk::faults
