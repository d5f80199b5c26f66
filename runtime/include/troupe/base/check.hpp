/// Assertions that stay on in release builds.
#pragma once

#include <string_view>

namespace troupe {

/// Says which invariant does not hold, where, and ends the process: going on with a broken
/// invariant could acknowledge what is not true. Never for errors that input can cause.
[[noreturn]] void check_failed(std::string_view condition, std::string_view explanation,
                               std::string_view file, int line) noexcept;

/// Prints the error of a result whose value the program has read, and ends the process.
[[noreturn]] void abort_for_unchecked_error(std::string_view code, std::string_view text) noexcept;

/// Whether `TROUPE_AUDIT` checks its conditions. The simulator switches this on for its process.
[[nodiscard]] bool audits_enabled() noexcept;
void enable_audits() noexcept;

}  // namespace troupe

/// Ends the process unless `condition` holds; `explanation` says what it means that it does not.
#define TROUPE_CHECK(condition, explanation)                                                       \
  do {                                                                                             \
    if (!(condition)) [[unlikely]]                                                                 \
      ::troupe::check_failed(#condition, explanation, __FILE__, __LINE__);                         \
  } while (false)

/// Like `TROUPE_CHECK`, for a condition that is too costly to evaluate outside the simulator.
#define TROUPE_AUDIT(condition, explanation)                                                       \
  do {                                                                                             \
    if (::troupe::audits_enabled() && !(condition)) [[unlikely]]                                   \
      ::troupe::check_failed(#condition, explanation, __FILE__, __LINE__);                         \
  } while (false)
