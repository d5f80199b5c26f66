/// A library for LD_PRELOAD that records the long turns of a program's event loops.
///
/// A turn is a thread's processor time between two calls of epoll_wait. Each turn of a millisecond
/// or more appends a line to the file TURN_METER_FILE: the turn's start in seconds since 1970, and
/// its length in milliseconds.

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>

namespace {

constexpr double min_recorded_s = 0.001;

double seconds_of(clockid_t clock) {
  timespec now{};
  ::clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

void record(double start_s, double length_s) {
  static const int file = [] {
    const char* path = ::secure_getenv("TURN_METER_FILE");
    return path == nullptr ? -1 : ::open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  }();
  // A missing line would look like a short turn.
  if (::dprintf(file, "%.6f %.3f\n", start_s, 1000 * length_s) < 0) std::abort();
}

int wait_between_turns(int set, epoll_event* events, int size, int timeout, const sigset_t* mask) {
  thread_local double start_s = 0, processor_start_s = 0;
  const auto length_s = seconds_of(CLOCK_THREAD_CPUTIME_ID) - processor_start_s;
  if (start_s > 0 && length_s >= min_recorded_s) record(start_s, length_s);
  const auto count = ::syscall(SYS_epoll_pwait, set, events, size, timeout, mask, _NSIG / 8);
  start_s = seconds_of(CLOCK_REALTIME);
  processor_start_s = seconds_of(CLOCK_THREAD_CPUTIME_ID);
  return static_cast<int>(count);
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved.
extern "C" [[gnu::visibility("default")]] int epoll_wait(int set, epoll_event* events, int size,
                                                         int timeout) {
  return wait_between_turns(set, events, size, timeout, nullptr);
}

extern "C" [[gnu::visibility("default")]] int epoll_pwait(int set, epoll_event* events, int size,
                                                          int timeout, const sigset_t* mask) {
  return wait_between_turns(set, events, size, timeout, mask);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
