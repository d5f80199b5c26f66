#include <troupe/base/check.hpp>

#include <atomic>
#include <cstdio>
#include <cstdlib>

namespace troupe {
namespace {

std::atomic<bool> audits{false};

}  // namespace

bool audits_enabled() noexcept { return audits.load(std::memory_order_relaxed); }

void enable_audits() noexcept { audits.store(true, std::memory_order_relaxed); }

void check_failed(std::string_view condition, std::string_view explanation, std::string_view file,
                  int line) noexcept {
  std::fprintf(stderr,
               "troupe: broken invariant: %.*s\n  condition: %.*s\n  at: %.*s:%d\n  This is a bug "
               "in Troupe, or in code that uses it. The process stops, because continuing could\n"
               "  acknowledge incorrect results. Please report it with the lines above.\n",
               static_cast<int>(explanation.size()), explanation.data(),
               static_cast<int>(condition.size()), condition.data(), static_cast<int>(file.size()),
               file.data(), line);
  std::fflush(stderr);
  std::abort();
}

}  // namespace troupe
