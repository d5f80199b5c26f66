/// ZooKeeper clients can write any bytes into the znode of an instance.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "test/instance_property.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (!services::survives_draining({reinterpret_cast<const char*>(data), size})) std::abort();
  return 0;
}
