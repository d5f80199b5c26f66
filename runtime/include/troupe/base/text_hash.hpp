/// A hash for comparing texts between servers.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Returns FNV-1a of 64 bits as 16 hexadecimal digits. It finds mistakes, not forgeries.
inline std::string text_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : text)
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  std::string digits;
  for (int shift = 60; shift >= 0; shift -= 4)
    digits += "0123456789abcdef"[hash >> shift & 0xf];
  return digits;
}

}  // namespace troupe
