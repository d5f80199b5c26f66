/// The form in which a job's schedule is stored.
#pragma once

#include <string>

namespace scheduler {

/// Rewrites `@every 1.5h` in seconds and `@at 2026-11-22T05:00:00Z` in milliseconds, as stored
/// definitions have them; those are compared as text. Returns any other text unchanged.
std::string portable_schedule(std::string text);

}  // namespace scheduler
