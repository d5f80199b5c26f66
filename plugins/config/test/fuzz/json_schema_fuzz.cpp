/// The input is a schema, a line break and a value. Only a `validation_error` may be thrown.
#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "core/json_schema.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(bytes), size};
  const auto line_end = std::min(input.find('\n'), size);
  try {
    configuration::work_budget budget{100'000};
    configuration::validate(input.substr(0, line_end), input.substr(line_end), budget);
  } catch (const configuration::validation_error& error) {
    const std::string_view reason{error.what()};
    if (reason.ends_with(": ") || reason.ends_with(": ; change the value or the schema"))
      std::abort();
  }
  return 0;
}
