/// Describes an exception from a plugin's code.
#pragma once

#include <exception>
#include <string>

namespace troupe::sdk::detail {

/// Call it only in a `catch` block.
inline std::string current_exception_text() {
  try {
    throw;
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "the thrown object is not a std::exception";
  }
}

}  // namespace troupe::sdk::detail
