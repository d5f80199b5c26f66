/// The page of the web console that `troupe_add_plugin` embeds in a plugin's library.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <string_view>

#include <troupe/base/blob.hpp>

/// `troupe_add_plugin` replaces this definition, as it does that of `troupe_embedded_schema`.
extern "C" __attribute__((weak, visibility("hidden"))) const char*
troupe_embedded_page(std::size_t* size) {
  *size = 0;
  return nullptr;
}

namespace troupe::sdk {

/// Returns the JavaScript module of the library that contains the caller, or a null blob.
__attribute__((visibility("hidden"))) inline blob embedded_page() {
  std::size_t size = 0;
  const char* const bytes = troupe_embedded_page(&size);
  return bytes == nullptr ? blob{} : blob{std::string_view{bytes, size}};
}

}  // namespace troupe::sdk
