/// Lets GCC and clang compile Cap'n Proto 0.9. `capnp/blob.h` relies on the reversed form of a
/// member `operator==`, which C++ no longer considers when a matching `operator!=` exists (P2468).
#pragma once

namespace kj {

class StringPtr;

template <class Complete = StringPtr>
bool operator==(const char* a, const StringPtr& b) {
  return static_cast<const Complete&>(b).operator==(Complete(a));
}

}  // namespace kj
