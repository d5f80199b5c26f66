/// Validation against a subset of JSON Schema draft 7, in bounded time and stack space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace configuration {

inline constexpr std::size_t max_schema_bytes = std::size_t{64} << 10U;

class validation_error : public std::runtime_error {
public:
  explicit validation_error(const std::string& reason, bool limit = false)
      : std::runtime_error(reason), is_limit(limit) {}

  bool is_limit;  ///< The input may be valid, but it is too large or too deep.
};

/// The steps that the validations of one call may still take.
struct work_budget {
  std::uint64_t steps = 1'000'000;
};

/// @throws validation_error if `validate` cannot use the schema.
void check_schema(std::string_view schema);
/// @throws validation_error unless the value is JSON that matches the schema.
void validate(std::string_view schema, std::string_view value, work_budget& budget);

}  // namespace configuration
