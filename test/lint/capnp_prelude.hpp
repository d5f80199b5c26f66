/// Lets a recent clang parse Cap'n Proto 0.9. `capnp/blob.h` relies on the reversed form of a
/// member `operator==`, which C++20 no longer considers when a matching `operator!=` exists
/// (P2468).
#pragma once

namespace kj {

class StringPtr;
bool operator==(const char* a, const StringPtr& b);

}  // namespace kj
