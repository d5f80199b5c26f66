#include <troupe/base/check.hpp>

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>

#include "runtime/base/exit_deadline.hpp"
#include "runtime/base/log_flush.hpp"

namespace troupe {
namespace {

std::atomic<bool> audits{false};
std::atomic<void (*)()> log_flush{nullptr};

/// Writes the pending log lines, lets `print` write to stderr, and aborts.
template <class Print>
[[noreturn]] void abort_after(Print print) noexcept {
  if (auto* const flush = log_flush.load()) flush();
  // The abort lets a recipe's crash be reported, so a full pipe must not end in the deadline.
  constexpr int max_wait_for_room_ms = 1000;
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&output, 1, max_wait_for_room_ms) == 0) std::abort();
  exit_deadline deadline;
  deadline.set();
  print();
  std::fflush(stderr);
  deadline.cancel();
  std::abort();
}

}  // namespace

bool audits_enabled() noexcept { return audits.load(std::memory_order_relaxed); }

void enable_audits() noexcept { audits.store(true, std::memory_order_relaxed); }

void set_log_flush(void (*flush)()) noexcept { log_flush = flush; }

void check_failed(std::string_view condition, std::string_view explanation, std::string_view file,
                  int line) noexcept {
  abort_after([&] {
    std::fprintf(
        stderr,
        "troupe: broken invariant: %.*s\n  condition: %.*s\n  at: %.*s:%d\n  This is a bug "
        "in Troupe, or in code that uses it. The process stops, because continuing could\n"
        "  acknowledge incorrect results. Please report it with the lines above.\n",
        static_cast<int>(explanation.size()), explanation.data(),
        static_cast<int>(condition.size()), condition.data(), static_cast<int>(file.size()),
        file.data(), line);
  });
}

void abort_for_unchecked_error(std::string_view code, std::string_view text) noexcept {
  if (text.empty()) text = "(no message)";
  abort_after([&] {
    std::fprintf(stderr,
                 "troupe: the program has read the value of a result that holds an error\n"
                 "  error: %.*s%s%.*s\n  Test a result before you read its value, as in "
                 "`if (!result) return result.error();`.\n",
                 static_cast<int>(code.size()), code.empty() ? "" : code.data(),
                 code.empty() ? "" : ": ", static_cast<int>(text.size()), text.data());
  });
}

}  // namespace troupe
