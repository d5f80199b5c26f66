/// Valid schedules that probably mean something else than their author expects.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/cron/schedule.hpp"

namespace scheduler {

/// Returns one sentence for each ambiguity. `parsed` must be the result of parsing `text`.
std::vector<std::string> schedule_warnings(std::string_view text, const schedule& parsed,
                                           instant now);

}  // namespace scheduler
