#include "runtime/sdk/faults/thread_activity.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <string_view>

namespace troupe::sdk::faults {
namespace {

char scheduler_state(pid_t thread, char unknown) noexcept {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "/proc/self/task/%d/stat", thread);
  const int file = ::open(text.data(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return unknown;
  const auto size = std::max<ssize_t>(::read(file, text.data(), text.size()), 0);
  ::close(file);
  // "ID (NAME) STATE ...", where the name may contain parentheses.
  const std::string_view line{text.data(), static_cast<std::size_t>(size)};
  const auto name_end = line.rfind(')');
  return name_end != line.npos && name_end + 2 < line.size() ? line[name_end + 2] : unknown;
}

}  // namespace

thread_activity activity_of(const thread_slot& thread) noexcept {
  thread_activity found;
  found.state = scheduler_state(thread.thread_id, found.state);
  clockid_t clock{};
  timespec used{};
  if (::pthread_getcpuclockid(thread.thread, &clock) == 0 && ::clock_gettime(clock, &used) == 0)
    found.processor_time = std::chrono::seconds{used.tv_sec} + nanoseconds{used.tv_nsec};
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0)
    found.process_page_faults = static_cast<std::uint64_t>(usage.ru_majflt);
  return found;
}

nanoseconds busy_time(const thread_activity& before, const thread_activity& after,
                      nanoseconds elapsed) noexcept {
  // The thread may also wait for a lock whose holder waits for a page.
  if (after.process_page_faults != before.process_page_faults) return nanoseconds{0};
  if (after.state == 'S') return elapsed;
  return std::clamp(after.processor_time - before.processor_time, nanoseconds{0}, elapsed);
}

}  // namespace troupe::sdk::faults
