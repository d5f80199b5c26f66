/// The error and the work limit that all parts of the schema check share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace configuration {

class validation_error : public std::runtime_error {
public:
  explicit validation_error(const std::string& reason, bool limit = false)
      : std::runtime_error(reason), is_limit(limit) {}

  bool is_limit;  ///< The input may be valid, but it is too large or too deep.
};

/// The steps that the validations of one call may still take. A step is about as much work as
/// finding one property, or copying `bytes_per_step` bytes.
struct work_budget {
  static constexpr std::uint64_t steps_per_call = 2'000'000, bytes_per_step = 32;

  std::uint64_t steps = steps_per_call;

  /// @throws validation_error if fewer steps are left.
  void spend(std::uint64_t amount) {
    if (amount > steps)
      throw validation_error{
          troupe::formatted("the validation takes more than {} steps; use a smaller value or a "
                            "simpler schema, or set fewer keys at once",
                            steps_per_call),
          true};
    steps -= amount;
  }
  void spend_on(std::string_view text) { spend(1 + text.size() / bytes_per_step); }
};

/// Cuts a text that may quote the input, and keeps it valid UTF-8.
inline std::string excerpt(std::string_view text) {
  std::string result{text.substr(0, 300)};
  std::ranges::replace_if(result, [](unsigned char byte) { return byte < ' ' || byte > '~'; }, '?');
  return result;
}

}  // namespace configuration
