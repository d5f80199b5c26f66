/// A job's unfinished runs, and what they mean for the admission of another one.
#pragma once

#include <string>
#include <vector>

#include "core/runs/admission.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct job_line {
  overlap_rules rules;
  job_load load = {};
  std::string last_executing = {}, first_waiting = {};
};

job_line line_of_job(book& with, const std::string& job);

/// Returns null for a quarantined run, which counts as executing.
const run_record* readable_run(book& with, const std::string& job, const std::string& run);

/// The calendar time since which the run has been waiting, or executing.
instant turn_time(const book& with, const run_record& run);

/// Returns why a run waits its turn, or an empty text if it does not.
std::string waiting_reason(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
