#include "actors/storage/core/crc32c.hpp"

#include <limits>

#include <isa-l/crc.h>

namespace troupe::storage {

std::uint32_t crc32c(std::string_view bytes, std::uint32_t before) noexcept {
  // ISA-L takes an int as the length, and leaves the initial and final inversion to its caller.
  std::uint32_t crc = ~before;
  while (!bytes.empty()) {
    const auto chunk = bytes.substr(0, std::numeric_limits<int>::max());
    auto* data = reinterpret_cast<unsigned char*>(const_cast<char*>(chunk.data()));
    crc = crc32_iscsi(data, static_cast<int>(chunk.size()), crc);
    bytes.remove_prefix(chunk.size());
  }
  return ~crc;
}

}  // namespace troupe::storage
