/// The hash in stored names and keys.
#pragma once

#include <cstdint>
#include <string_view>

namespace scheduler {

/// FNV-1a. It must never change.
constexpr std::uint64_t stable_hash(std::string_view bytes) noexcept {
  std::uint64_t hash = 14695981039346656037ULL;
  for (const char c : bytes)
    hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211ULL;
  return hash;
}

}  // namespace scheduler
