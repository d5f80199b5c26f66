/// Applies the rules of core/cron/schedule_rules.hpp to a new or changed job.
#pragma once

#include <string>

#include "core/runs/job.hpp"

namespace scheduler {

/// Whether the job must keep firing in the hour that repeats when its zone's clocks go back.
bool implies_repeat_dst(const job_definition& job);

/// Returns why the job's schedule is refused, or an empty text. A crontab's line means what it
/// means to cron, so it is never refused.
std::string problem_of_new_schedule(const job_definition& job);

}  // namespace scheduler
