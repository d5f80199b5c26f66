# The events that this module logs. `./dev docs` makes docs/reference/log-events.md from them;
# test/release/reference/log_events.py describes the format.

sections:
  Recipes and plugins:
    scheduler_alerts_not_taken:
      meaning: The `alerts` receiver does not answer.
      action: Check its URL.
    scheduler_alerts_refused:
      meaning: The `alerts` receiver rejected an alert.
      action: Check its URL.
    scheduler_backfill_shortened:
      meaning: >-
        The clock stepped back, so a backfill's range now ends at the present; the schedule starts the later fire times.
    scheduler_backlog_deleted:
      meaning: A call has deleted runs in a job's backlog, or the job with its backlog. `reason` has their number.
    scheduler_cannot_begin:
      meaning: The scheduler failed to start on a new leader and retries.
      action: Follow `reason`.
    scheduler_handler_hung:
      meaning: An actor of a pool still runs although its attempt has ended. The pool offers one slot less.
      action: Give the handler's blocking calls a timeout. A restart of the process frees the slot.
    scheduler_handler_returned:
      meaning: A hung actor of a pool has ended, and the pool offers its slot again.
    scheduler_retry_overlaps:
      meaning: A pool starts a task's retry although the actor of an earlier attempt is still hung.
    scheduler_load_unknown:
      meaning: The load function of a pool of actors has thrown. The pool keeps its last load.
    scheduler_event_refused:
      meaning: A znode below `events/` was invalid and was removed.
      action: Correct it and create it again.
    scheduler_failure_not_announced:
      meaning: A failed run has not reached its job's [`on_failure`](../recipes/scheduler.md#undelivered-events).
      action: Follow `reason`, and look at the run.
    scheduler_follower_not_started:
      meaning: A run did not start a job that follows it, because a history has lost a run that it needs, or because no further run could wait for it.
      action: Follow `reason`.
    scheduler_instant_dropped:
      meaning: The scheduler began to skip a job's fire times, or dropped an event or a followed run.
      action: Run `troupe tasks explain`.
    scheduler_task_ran_early:
      meaning: In a run from before an upgrade, a task had started before its inputs, and the scheduler could not repeat it.
      action: Run `troupe tasks rerun JOB RUN --task TASK`.
    scheduler_job_not_compacted:
      meaning: The scheduler could not archive runs, and retries.
    scheduler_job_redefined:
      meaning: >-
        A job has a new revision. `changes` has the changed keys, with the old and new values of those that cannot hold a secret.
    scheduler_job_unreadable:
      meaning: A new leader cannot read a job or lacks its time zone.
      action: Define the job again, or install the zone.
    scheduler_overdue:
      meaning: A run or task missed its deadline.
      action: Run `troupe tasks explain`.
    scheduler_quota_full:
      meaning: A job's [quota](../operate/quotas.md), mount or tree is full; its runs wait, and output is dropped.
      action: Delete runs, or raise that limit.
    scheduler_report_refused:
      meaning: A worker's report is invalid.
      action: Fix the worker.
    scheduler_retention_cut_short:
      meaning: A job's oldest history and logs are [evicted](scheduler.md#retention).
      action: Raise the limit that is nearly full, or lower `history_days`.
    scheduler_run_failed:
      meaning: A run has [failed](../recipes/scheduler.md#failed-runs).
      action: Run `troupe tasks explain`.
    scheduler_run_not_repaired:
      meaning: "`troupe tasks rerun --failed` has skipped a run."
      action: Follow `reason`.
    scheduler_set_aside:
      meaning: >-
        A job, run or worker is quarantined: its znode is unreadable, or its next step fails.
      action: Follow `reason`.
    scheduler_tasks_not_moved:
      meaning: The scheduler could not reassign tasks, and retries.
    scheduler_work_failed:
      meaning: A decision failed, for example on a full disk; the scheduler retries it in parts.
    scheduler_work_left:
      meaning: One part of a failed decision still fails; the scheduler retries it with backoff.
      action: Follow `reason`, or report a bug.

indirect:
  leader/leader_term.cpp:
    'effects_\.warnings\.push_back\(\s*\{': warning
    'notices\.push_back\(\s*\{': warning
    'complain\(': warning
