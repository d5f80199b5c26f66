#include "decisions/nodes/active_runs.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

#include "decisions/nodes/job_state.hpp"

namespace scheduler {

const run_record* readable_run(book& with, const std::string& job, const std::string& run) {
  return with.aside().has_run(with.paths(), job, run) ? nullptr : with.run(job, run);
}

instant turn_time(const book& with, const run_record& run) {
  const auto changed = std::max(run.repaired, run.released);
  return changed == 0 ? run.begun : changed + with.clock_offset();
}

job_line line_of_job(book& with, const std::string& job) {
  const auto& trigger = trigger_of(with, job);
  job_line line{newest_definition(with, job).overlap};
  auto& load = line.load;
  load.queued = trigger.queued.size();
  load.max_backfills = trigger.backfill_active;
  load.is_stopping = trigger.stopping_until > with.elapsed();
  load.catching_up = trigger.catching_up || load.is_stopping;
  load.can_wait = with.tree().has_level(troupe::feature_level::v0_5);
  for (const auto& name : trigger.active) {
    const auto* run = readable_run(with, job, name);
    const bool is_backfill = run != nullptr && run->cause == run_cause::backfill;
    ++(is_backfill ? load.backfills : load.active);
    if (run != nullptr && run->waiting) {
      if (load.waiting++ == 0) line.first_waiting = name;
    } else if (run == nullptr || !run->overlaps) {
      ++load.executing;
      line.last_executing = name;
      load.catching_up = load.catching_up || is_backfill;
    }
  }
  return line;
}

std::string waiting_reason(book& with, const std::string& job, const std::string& run) {
  const auto* record = readable_run(with, job, run);
  if (record == nullptr || !record->waiting) return {};
  const auto line = line_of_job(with, job);
  if (line.load.executing > 0)
    return "run " + line.last_executing + " is active, and the job's runs must not overlap";
  if (line.load.is_stopping) return "workers have until cancel_grace to stop a deleted run";
  if (with.job(job)->paused || all_are_paused(with)) return "the job is paused";
  return "the job's runs start one at a time, in the order of their requests";
}

}  // namespace scheduler
