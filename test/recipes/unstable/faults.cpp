#include <malloc.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <exception>
#include <string>

#include <troupe/sdk/plugin.hpp>

#include "test/recipes/unstable/unstable.hpp"

namespace unstable {
namespace {

volatile int zero = 0;

__attribute__((no_sanitize("undefined"))) void divide_by_zero() {
  zero = 7 / zero;
  std::raise(SIGFPE);  // ARM's division does not trap.
}

/// Without a file, the page may not be accessed (SIGSEGV). An empty file has no such page (SIGBUS).
void write_to_page(int file) {
  void* const page = file < 0 ? ::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
                              : ::mmap(nullptr, 1, PROT_WRITE, MAP_SHARED, file, 0);
  *static_cast<volatile char*>(page) = 1;
}

/// Each level allocates, so the stack usually ends inside the allocator.
std::size_t recurse(const std::string& text) {
  return zero != 0 ? 0 : recurse(std::string(text)) + text.size();
}

void loop_for(std::chrono::milliseconds length) {
  const auto end = std::chrono::steady_clock::now() + length;
  while (std::chrono::steady_clock::now() < end) {
  }
}

std::string fault_under_locks;

/// `malloc_stats` prints to `stderr` while it holds the allocator's lock.
void commit_under_locks(std::string_view fault) {
  fault_under_locks = fault;
  ::flockfile(stderr);
  cookie_io_functions_t stream{};
  stream.write = [](void*, const char*, std::size_t) -> ssize_t {
    commit(fault_under_locks);
    return -1;
  };
  stderr = ::fopencookie(nullptr, "w", stream);
  std::setvbuf(stderr, nullptr, _IONBF, 0);
  ::malloc_stats();
  commit(fault);  // A sanitizer's allocator prints nothing.
}

}  // namespace

void commit(std::string_view fault) {
  if (std::string_view{UNSTABLE_VERSION} != "1.0.0") return;
  if (fault == "divide") divide_by_zero();
  if (fault == "segv") write_to_page(-1);
  if (fault == "bus") write_to_page(::memfd_create("empty", 0));
  if (fault == "overflow") recurse(std::string(100, 'x'));
  if (fault == "illegal") std::raise(SIGILL);
  if (fault == "terminate") std::terminate();
  if (fault == "loop") loop_for(std::chrono::hours{1});
  while (fault == "block")
    ::pause();
  if (fault.starts_with("stall-"))  // For so many milliseconds.
    loop_for(std::chrono::milliseconds{std::stoi(std::string{fault.substr(6)})});
  if (fault.starts_with("wait-")) ::poll(nullptr, 0, std::stoi(std::string{fault.substr(5)}));
  if (fault == "stop") std::raise(SIGSTOP);
  if (fault.starts_with("locked-")) commit_under_locks(fault.substr(7));
}

}  // namespace unstable

TROUPE_PLUGIN("unstable", UNSTABLE_VERSION, "A recipe that fails on request",
              unstable::register_types)
