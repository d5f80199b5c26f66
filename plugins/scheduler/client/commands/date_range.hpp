/// The bounds of a range of fire times, as a user types them.
#pragma once

#include <optional>
#include <string>

#include "core/cron/schedule.hpp"

namespace troupe::cli {

/// Whether the word is a valid date of the form YYYY-MM-DD.
bool is_date_word(const std::string& word);

// These take a time, or a date in `zone`. They return nothing for any other word.
/// A date gives its first millisecond.
std::optional<scheduler::instant> range_start(const std::string& word,
                                              const scheduler::time_zone& zone);
/// A date gives its last millisecond.
std::optional<scheduler::instant> range_end(const std::string& word,
                                            const scheduler::time_zone& zone);

}  // namespace troupe::cli
