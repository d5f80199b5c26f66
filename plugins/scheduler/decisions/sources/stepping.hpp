/// How a job's schedule follows a step of calendar time.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// While the mount is paused, a job that is due checks this often whether it has been resumed.
inline constexpr duration look_at_paused = 10'000;

/// Adapts the job's trigger to the clock steps since the last call, and returns their sum.
duration follow_steps(book& with, const std::string& job);

/// The leader notices a clock step within this time.
inline constexpr duration step_notice_time = 5'000;

}  // namespace scheduler
