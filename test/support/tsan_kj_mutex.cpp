/// Shows KJ's mutex to ThreadSanitizer. Debian's KJ is not instrumented and locks with a futex, so
/// every result of `kj::Executor::executeSync` would be reported as a race. These definitions take
/// precedence over KJ's, announce the synchronisation, and call KJ's.
#if defined(__SANITIZE_THREAD__)

#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>

#include <kj/mutex.h>

namespace kj::_ {
namespace {

/// KJ's definition of the member function that calls this. It takes `this` as its first argument.
template <class Result, class... Arguments>
[[gnu::noinline]] auto original() {
  Dl_info caller{};
  dladdr(__builtin_return_address(0), &caller);
  return reinterpret_cast<Result (*)(Mutex*, Arguments...)>(dlsym(RTLD_NEXT, caller.dli_sname));
}

}  // namespace

bool Mutex::lock(Exclusivity exclusivity, Maybe<Duration> timeout, LockSourceLocationArg location) {
  static const auto next = original<bool, Exclusivity, Maybe<Duration>, LockSourceLocationArg>();
  const bool is_locked = next(this, exclusivity, timeout, location);
  if (is_locked) __tsan_acquire(this);
  return is_locked;
}

void Mutex::unlock(Exclusivity exclusivity, Waiter* waiterToSkip) {
  static const auto next = original<void, Exclusivity, Waiter*>();
  __tsan_release(this);
  next(this, exclusivity, waiterToSkip);
}

void Mutex::wait(Predicate& predicate, Maybe<Duration> timeout, LockSourceLocationArg location) {
  static const auto next = original<void, Predicate&, Maybe<Duration>, LockSourceLocationArg>();
  __tsan_release(this);
  next(this, predicate, timeout, location);
  __tsan_acquire(this);
}

}  // namespace kj::_

#endif
