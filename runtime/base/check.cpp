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

}  // namespace

bool audits_enabled() noexcept { return audits.load(std::memory_order_relaxed); }

void enable_audits() noexcept { audits.store(true, std::memory_order_relaxed); }

void set_log_flush(void (*flush)()) noexcept { log_flush = flush; }

void check_failed(std::string_view condition, std::string_view explanation, std::string_view file,
                  int line) noexcept {
  if (auto* const flush = log_flush.load()) flush();
  // The abort lets a recipe's crash be reported, so a full pipe must not end in the deadline.
  constexpr int max_wait_for_room_ms = 1000;
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&output, 1, max_wait_for_room_ms) == 0) std::abort();
  exit_deadline deadline;
  deadline.set();
  std::fprintf(stderr,
               "troupe: broken invariant: %.*s\n  condition: %.*s\n  at: %.*s:%d\n  This is a bug "
               "in Troupe, or in code that uses it. The process stops, because continuing could\n"
               "  acknowledge incorrect results. Please report it with the lines above.\n",
               static_cast<int>(explanation.size()), explanation.data(),
               static_cast<int>(condition.size()), condition.data(), static_cast<int>(file.size()),
               file.data(), line);
  std::fflush(stderr);
  deadline.cancel();
  std::abort();
}

}  // namespace troupe
