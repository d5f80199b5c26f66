#include "methods/codec/result_fields.hpp"

#include "codec/amounts.hpp"
#include "codec/placement_codec.hpp"
#include "core/runs/masked_result.hpp"

namespace scheduler {
namespace {

std::string state_name(std::string_view upper_case) {
  std::string name{upper_case};
  for (auto& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return name;
}

void put_backlog(const backlog_status& backlog, wire::BacklogFacts::Builder to) {
  to.setRuns(backlog.size());
  to.setScheduled(backlog.scheduled);
  to.setPostponed(backlog.postponed);
  to.setDeleting(backlog.deleting);
  to.setHeld(backlog.held);
  to.setOldestMs(backlog.oldest);
  auto tenants = to.initTenants(list_size(backlog.tenants));
  for (unsigned i = 0; i < tenants.size(); ++i) {
    tenants[i].setName(text_of(backlog.tenants[i].first));
    tenants[i].setAmount(backlog.tenants[i].second);
  }
}

}  // namespace

void put_fields(const assignment_text& assignment, wire::Assignment::Builder to) {
  to.setJob(text_of(assignment.task.job));
  to.setRun(text_of(assignment.task.run));
  to.setTask(text_of(assignment.task.task));
  to.setAttempt(assignment.attempt);
  to.setFence(assignment.fence);
  to.setCancelled(assignment.cancelled);
  to.setPayload(data_of(assignment.payload));
  to.setItem(data_of(assignment.item));
  to.setTimeoutMs(assignment.limits.start_to_close);
  to.setHeartbeatTimeoutMs(assignment.limits.heartbeat);
  if (!assignment.env.empty()) {
    auto env = to.initEnv(list_size(assignment.env));
    unsigned i = 0;
    for (const auto& [name, value] : assignment.env) {
      env[i].setName(text_of(name));
      env[i++].setValue(text_of(value));
    }
  }
  if (!assignment.secrets.empty())
    put_texts(to.initSecrets(list_size(assignment.secrets)), assignment.secrets);
  to.setFireTime(text_of(assignment.fire_time));
  to.setDate(text_of(assignment.date));
}

void put_fields(const attempt_record& attempt, wire::AttemptFacts::Builder to) {
  to.setAttempt(attempt.number);
  to.setFence(attempt.fence);
  to.setWorker(text_of(attempt.worker));
  to.setAssignedMs(attempt.assigned);
  to.setStartedMs(attempt.started);
  to.setEndedMs(attempt.ended);
  to.setReason(text_of(std::string{to_string(attempt.why)}));
  to.setError(text_of(attempt.error));
  to.setLog(text_of(attempt.log));
}

void put_fields(const task_outcome& task, wire::TaskFacts::Builder to) {
  to.setTask(text_of(task.name));
  to.setState(text_of(state_name(to_string(task.state))));
  to.setReason(text_of(std::string{to_string(task.why)}));
  to.setReadyMs(task.first_ready);
  to.setOverdue(task.overdue);
  if (!task.missing_worker.empty()) to.setMissingWorker(text_of(task.missing_worker));
  put_each(task.attempts, to.initAttempts(list_size(task.attempts)));
}

void put_fields(const result_outcome& outcome, wire::Outcome::Builder to) {
  static_assert(static_cast<int>(result_code::incomplete_result) ==
                static_cast<int>(wire::OutcomeCode::INCOMPLETE_RESULT));
  to.setCode(static_cast<wire::OutcomeCode>(outcome.code));
  to.setTask(text_of(outcome.task));
  to.setResult(data_of(outcome.result));
  if (!outcome.message.empty()) to.setMessage(text_of(outcome.message));
  if (!outcome.error.empty()) to.setError(text_of(outcome.error));
}

void put_fields(const log_page& page, wire::LogPage::Builder to) {
  to.setAttempt(page.attempt);
  to.setOffset(page.offset);
  to.setText(text_of(page.text));
  to.setNextOffset(page.next_offset());
  to.setComplete(page.complete);
}

void put_fields(const run_facts& run, wire::RunFacts::Builder to) {
  to.setRun(text_of(run.run));
  to.setState(static_cast<std::uint8_t>(run.state));
  to.setDueMs(run.due);
  to.setBegunMs(run.begun);
  to.setEndedMs(run.ended);
  to.setTasks(run.tasks);
  to.setOverdue(run.overdue);
  to.setJob(text_of(run.job));
  to.setRevision(run.revision);
  to.setArchived(run.archived);
  to.setWaiting(text_of(run.waiting));
  to.setStartedBy(text_of(run.started_by));
  to.setRepairedBy(text_of(run.repaired_by));
  to.setTenant(text_of(run.tenant));
  to.setPriority(run.priority);
  to.setInBacklog(run.in_backlog);
  to.setKey(text_of(run.key));
  to.setEvicted(run.is_evicted());
  if (!run.placement.empty()) put_placement(run.placement, to.initPlacement());
}

void put_fields(const task_details& task, wire::TaskDetails::Builder to) {
  const auto& record = task.record;
  to.setState(text_of(state_name(to_string(record.state))));
  to.setReason(text_of(std::string{to_string(record.why)}));
  to.setAttempt(record.attempt);
  to.setCommand(text_of(task.definition.command));
  to.setPayload(data_of(task.definition.payload));
  to.setItem(data_of(record.item));
  to.setParameters(data_of(task.parameters));
  const auto& upstream = task.definition.upstream;
  put_texts(to.initDependsOn(list_size(upstream)), upstream);
  to.setWorkerGraceMs(task.worker_grace);
  const bool is_read = task.has_dependents && !task.definition.discards_result;
  const auto* const allowed_masking = task.has_secrets && is_read ? "none" : "any";
  to.setMasking(allowed_masking);
  to.setWorkerKind(worker_kind_name(needed_kind(task.definition.command)));
  to.setItems(record.items);
  to.setFannedOut(task.fanned_out);
  to.setTenant(text_of(task.tenant));
  const auto& rules = task.definition.retry.errors;
  auto classes = to.initErrorClasses(list_size(rules));
  for (unsigned i = 0; i < classes.size(); ++i)
    classes.set(i, text_of(rules[i].error_class));
  to.setKey(text_of(task.key));
  to.setProgress(data_of(record.progress));
  to.setResult(data_of(record.result));
  if (!record.attempts.empty()) to.setError(text_of(record.attempts.back().error));
  const auto* const kept_result = task.has_dependents ? "whole" : "cut";
  to.setResultUse(task.definition.discards_result ? "none" : kept_result);
  to.setStdoutMasking(allowed_masking);
  to.setWaitForChildren(task.definition.wait_for_children);
  to.setCronEnvironment(task.definition.cron_environment);
  to.setStarted(!record.attempts.empty() && record.attempts.back().started != 0);
  to.setResultMasked(has_masked_result(record));
}

void put_fields(const job_status& job, wire::JobFacts::Builder to) {
  to.setJob(text_of(job.job));
  to.setRevision(job.revision);
  to.setPaused(job.paused);
  to.setQuarantined(job.quarantined);
  to.setSchedule(text_of(job.schedule));
  to.setTimezone(text_of(job.zone));
  to.setTasks(job.tasks);
  to.setNextMs(job.next);
  to.setActiveRuns(job.active_runs);
  to.setFailing(job.failing);
  to.setLastSuccessMs(job.last_success);
  to.setJobSet(text_of(job.job_set));
  to.setHeldFireTimes(job.held_fire_times);
  if (job.backlog.total() + job.backlog.deleting > 0) put_backlog(job.backlog, to.initBacklog());
  to.setRecentlySucceeded(job.recent.succeeded);
  to.setRecentlyFailed(job.recent.failed);
  to.setByProgram(job.by_program);
  to.setRepairableRuns(job.repairable_runs);
  to.setDeleted(job.is_deleted);
  to.setQueued(job.queued);
  to.setLastMs(job.last);
  to.setHeldWithoutRun(job.held_without_run);
  to.setHiddenFollowers(job.hidden_followers);
  put_each(job.runs, to.initRuns(list_size(job.runs)));
}

void put_fields(const pool_status& pool, wire::PoolFacts::Builder to) {
  to.setPool(text_of(pool.pool));
  to.setQuarantined(!pool.record);
  if (!pool.record) return;
  if (pool.record->limit != no_limit) to.setLimit(pool.record->limit);
  to.setUsed(pool.record->used);
  to.setPaused(pool.record->paused);
}

void put_fields(const waiting_status& waiting, wire::WaitingKind::Builder to) {
  const auto& needs = waiting.record.needs;
  to.setKind(text_of(waiting.kind));
  to.setJob(text_of(waiting.record.job));
  to.setPool(text_of(needs.pool));
  put_texts(to.initLabels(list_size(needs.labels)), needs.labels);
  to.setSinceMs(waiting.since);
  to.setReason(text_of(waiting.record.obstacle));
}

void put_fields(const worker_status& worker, wire::WorkerFacts::Builder to) {
  to.setWorker(text_of(worker.worker));
  to.setSession(worker.session.value);
  to.setSinceMs(worker.since);
  to.setTasks(worker.tasks);
  put_texts(to.initAssignments(list_size(worker.assignments)), worker.assignments);
  const auto& from = worker.settings;
  to.setHungSlots(from.hung_slots);
  if (!from.hung.empty()) put_texts(to.initHung(list_size(from.hung)), from.hung);
  to.setStalled(worker.is_stalled);
  to.setDrained(worker.is_drained);
  to.setTaskLoad(worker.task_load);
  put_amounts(worker.used, to.initUsed(list_size(worker.used)));
  to.setError(text_of(worker.error));
  put_texts(to.initIgnoredKeys(list_size(worker.ignored_keys)), worker.ignored_keys);
  auto settings = to.initSettings();
  settings.setSlots(from.slots);
  settings.setLoad(from.load);
  settings.setDraining(from.draining);
  put_texts(settings.initLabels(list_size(from.labels)), from.labels);
  put_texts(settings.initJobs(list_size(from.jobs)), from.jobs);
  put_texts(settings.initFeatures(list_size(from.features)), from.features);
  put_amounts(from.capacity, settings.initResources(list_size(from.capacity)));
}

}  // namespace scheduler
