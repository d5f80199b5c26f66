#include "decisions/tasks/promises.hpp"

#include <optional>

#include <troupe/base/text.hpp>

#include "core/runs/attempt.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/timers.hpp"

namespace scheduler {

namespace {

/// The calendar time from which a run's SLA counts. It leaves out a clock step before the start.
instant sla_start(book& with, const std::string& job, const run_record& run) {
  // A backfill stands for fire times that were over long ago.
  if (run.cause == run_cause::backfill) return run.begun;
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr) return run.due;
  const auto& gaps = trigger->gaps;
  if (run.due >= gaps.stepped_at || run.begun < gaps.stepped_at) return run.due;
  return std::min(run.due + gaps.step, gaps.stepped_at);
}

/// When a run is later than promised; nothing if nothing was promised, or it was told of.
std::optional<instant> late_at(book& with, const std::string& job, const std::string& run,
                               const run_record& record) {
  const auto promise = with.definition(job, record.revision).job.promise;
  if (promise == 0 || record.overdue) return std::nullopt;
  const auto from = sla_start(with, job, record);
  const auto at = with.tree().elapsed_at(with.run_zxids(job, run).created, {from}).ms + promise;
  // The run had ended when its SLA passed.
  if (record.repaired != 0 && at <= record.repaired) return std::nullopt;
  return at;
}

void note_overdue(book& with, const task_name& name, const std::string& reason) {
  if (auto* trigger = with.trigger(name.job)) trigger->incidents.overdue_at = with.elapsed();
  with.seen.notices.push_back({"scheduler_overdue", name.job, name.run, name.task, reason});
}

}  // namespace

void arm_promise(book& with, const std::string& job, const std::string& run, run_record& record) {
  if (const auto at = late_at(with, job, run, record))
    arm(with, timer_of(job, run), *at, record.timer);
}

void check_promise(book& with, const std::string& job, const std::string& run, run_record& record) {
  arm(with, timer_of(job, run), 0, record.timer);
  const auto at = late_at(with, job, run, record);
  if (!at || with.elapsed() < *at) return;
  record.overdue = true;
  ++with.seen.runs_overdue;
  const auto why =
      troupe::formatted("the run has missed its SLA at {}; {} of {} tasks have ended; see `troupe "
                        "tasks explain {} {}`",
                        run_of(*at + with.clock_offset()), record.over, record.tasks, job, run);
  note_overdue(with, {job, run, ""}, why);
}

void check_promise(book& with, const task_name& name, task_record& task) {
  const auto at = late_at(task, with.definition(name, task).promise);
  if (!at || with.elapsed() < *at) return;
  task.overdue = true;
  ++with.seen.overdue;
  auto why = troupe::formatted("the task has missed its SLA at {}; it is {}",
                               run_of(*at + with.clock_offset()), to_string(task.state));
  if (is_held(task.state)) why += " on " + task.attempts.back().worker;
  why += troupe::formatted("; see `troupe tasks explain {} {}`", name.job, name.run);
  note_overdue(with, name, why);
}

bool is_overdue_in_line(book& with, const std::string& job, instant since) {
  const auto sla = newest_definition(with, job).promise;
  return sla != 0 && since + sla <= with.now();
}

}  // namespace scheduler
