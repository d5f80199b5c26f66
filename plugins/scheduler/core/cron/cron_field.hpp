/// One field of a cron expression.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace scheduler {

/// What a field may contain.
struct cron_field {
  std::string_view name;  ///< for messages
  unsigned low = 0;
  unsigned high = 0;                             ///< at most 63
  std::span<const std::string_view> words = {};  ///< of the values from `low` on
  bool high_is_low = false;  ///< `high` is another spelling of `low`, as 7 is for Sunday.
};

/// The values that a field's text means, as bits. `text` is `*`, `?` or a list of numbers, names
/// and ranges, each with an optional step. A range such as SAT-SUN or 22-2 wraps around.
troupe::result<std::uint64_t> parse_cron_field(std::string_view text, const cron_field& field);

/// Returns the value of a number, a name or a name's first three letters; nothing if invalid.
std::optional<unsigned> parse_cron_value(std::string_view text, const cron_field& field) noexcept;

/// Splits a schedule at white space.
std::vector<std::string_view> cron_words(std::string_view text);

/// Splits a field at commas, keeping empty elements.
std::vector<std::string_view> cron_elements(std::string_view text);

/// Compares two words, ignoring the case of ASCII letters.
bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept;

}  // namespace scheduler
