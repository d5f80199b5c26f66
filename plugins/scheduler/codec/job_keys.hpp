/// The keys of a job file. Each field of the schema has a standard key beside its own name.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace scheduler {

/// Returns the standard key of a field: `mostAttempts` of `Task` gives `max_attempts`.
/// @param structure the struct in the schema: Job, Task, Demand or ErrorRule.
std::string standard_key(std::string_view structure, std::string_view field);

/// Whether `key` names the field: it is the field's name, that name in snake case, or the standard
/// key.
bool names_field(std::string_view key, std::string_view structure, std::string_view field);

/// Returns the words for the numbers of a field; none for most.
std::span<const char* const> words_for(std::string_view field);

/// Whether the field counts milliseconds, and so accepts a duration such as `5m`.
inline bool is_duration_field(std::string_view field) { return field.ends_with("Ms"); }

}  // namespace scheduler
