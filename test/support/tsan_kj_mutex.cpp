/// Shows KJ's mutex to ThreadSanitizer. Debian's KJ is not instrumented and locks with a futex, so
/// every result of `kj::Executor::executeSync` would be reported as a race. These definitions take
/// precedence over KJ's, announce the synchronisation, and call KJ's.
#if defined(__SANITIZE_THREAD__)

#include <sanitizer/tsan_interface.h>

#include <kj/mutex.h>

#include "tsan_original.hpp"

namespace kj::_ {

using troupe::test::original;

bool Mutex::lock(Exclusivity exclusivity, Maybe<Duration> timeout, LockSourceLocationArg location) {
  static const auto next =
      original<bool, Mutex*, Exclusivity, Maybe<Duration>, LockSourceLocationArg>();
  const bool is_locked = next(this, exclusivity, timeout, location);
  if (is_locked) __tsan_acquire(this);
  return is_locked;
}

void Mutex::unlock(Exclusivity exclusivity, Waiter* waiterToSkip) {
  static const auto next = original<void, Mutex*, Exclusivity, Waiter*>();
  __tsan_release(this);
  next(this, exclusivity, waiterToSkip);
}

void Mutex::wait(Predicate& predicate, Maybe<Duration> timeout, LockSourceLocationArg location) {
  static const auto next =
      original<void, Mutex*, Predicate&, Maybe<Duration>, LockSourceLocationArg>();
  __tsan_release(this);
  next(this, predicate, timeout, location);
  __tsan_acquire(this);
}

}  // namespace kj::_

#endif
