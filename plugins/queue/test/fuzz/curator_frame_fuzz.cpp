/// A frame that is accepted is written back unchanged.
#include <cstdint>
#include <cstdlib>

#include "core/curator_frame.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const std::string_view frame{reinterpret_cast<const char*>(bytes), size};
  if (const auto items = queues::read_frame(frame); items && queues::write_frame(*items) != frame)
    std::abort();
  return 0;
}
