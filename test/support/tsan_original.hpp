/// For definitions that announce a library's synchronisation to ThreadSanitizer.
#pragma once

#include <dlfcn.h>

namespace troupe::test {

/// The library's definition of the function that calls this. A member function takes `this` as its
/// first argument.
template <class Result, class... Arguments>
[[gnu::noinline]] auto original() {
  Dl_info caller{};
  dladdr(__builtin_return_address(0), &caller);
  return reinterpret_cast<Result (*)(Arguments...)>(dlsym(RTLD_NEXT, caller.dli_sname));
}

}  // namespace troupe::test
