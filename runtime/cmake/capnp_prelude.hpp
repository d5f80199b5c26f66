/// Lets a recent clang compile Cap'n Proto 0.9. `capnp/blob.h` relies on the reversed form of a
/// member `operator==`, which C++20 no longer considers when a matching `operator!=` exists
/// (P2468). clang and clang-tidy read this file before each source.
#pragma once

#include <capnp/common.h>
#include <kj/string.h>

#if CAPNP_VERSION_MAJOR == 0
namespace kj {

inline bool operator==(const char* a, const StringPtr& b) { return b.operator==(StringPtr(a)); }

}  // namespace kj
#endif
