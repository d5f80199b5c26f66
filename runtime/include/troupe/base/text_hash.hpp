/// A hash for comparing texts between servers.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace troupe {

/// Returns FNV-1a of 64 bits as 16 hexadecimal digits. It finds mistakes, not forgeries.
inline std::string text_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : text)
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return hex_number(hash, 16);
}

}  // namespace troupe
