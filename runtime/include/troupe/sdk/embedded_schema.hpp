/// The compiled schemas that `troupe_add_plugin` embeds in a plugin's library.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <string_view>

#include <troupe/base/blob.hpp>

/// `troupe_add_plugin` replaces this definition. It is hidden, so each library finds its own. A
/// weak declaration alone would not do: gold gives it an address that is not null.
extern "C" __attribute__((weak, visibility("hidden"))) const char*
troupe_embedded_schema(std::size_t* size) {
  *size = 0;
  return nullptr;
}

namespace troupe::sdk {

/// Returns the schemas of the library that contains the caller, or a null blob.
__attribute__((visibility("hidden"))) inline blob embedded_schema() {
  std::size_t size = 0;
  const char* const bytes = troupe_embedded_schema(&size);
  return bytes == nullptr ? blob{} : blob{std::string_view{bytes, size}};
}

}  // namespace troupe::sdk
