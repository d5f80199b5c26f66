/// The partition of an entity's key is this hash modulo the number of partitions.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::groups {

/// A stored format (docs/internals/formats.md): members that disagree give a key two owners.
[[nodiscard]] constexpr std::uint64_t key_hash(std::string_view key) noexcept {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : key)
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  // The low bits of FNV-1a depend only on the low bits of each byte.
  return hash ^ (hash >> 32U);
}

}  // namespace troupe::groups
