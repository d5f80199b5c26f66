@0x975075e6c8ae94eb;
# The scheduler's interface, and the records in its znodes (plugins/scheduler/core/znodes/layout.hpp).
# Whatever ZooKeeper clients read or write is text instead. Rules of evolution: README.md.
# A comment documents the declaration before it, and becomes a help text.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("scheduler::wire");
using Recipe = import "recipe.capnp";

const runStates :List(Text) = ["active", "succeeded", "failed", "cancelled"];
const dependencyRules :List(Text) = ["all_success", "all_done", "one_success", "none_failed"];

interface Scheduler {
  # Jobs, their runs, and the workers that run their tasks. Times are milliseconds since 1970, and 0
  # means "not yet". Durations are milliseconds, and 0 means "none".

  defineJob @0 (call :Recipe.CallOptions, job :Job $Recipe.jsonRequired,
                byProgram :Bool $Recipe.addedIn(7))
            -> (revision :UInt32, keepsCommands :Bool, keepsResultModes :Bool $Recipe.jsonHidden,
                keepsUniqueKeys :Bool $Recipe.jsonHidden $Recipe.addedIn(5))
      $Recipe.sessionless;
  # Creates a job, or replaces its definition for later runs. An identical one changes nothing.
  # A first or another definition needs the grant `admin`, and an identical one only `read`.
  # With `by_program`, the call replaces only a definition that such a call has stored.

  startRun @1 (call :Recipe.CallOptions, job :Text $Recipe.jsonRequired, key :Text,
               parameters :Data, now :Bool $Recipe.addedIn(5),
               priority :Int32 = -1 $Recipe.addedIn(6), allowEmpty :Bool $Recipe.addedIn(7),
               tenant :Text $Recipe.addedIn(7), delayMs :Int64 $Recipe.addedIn(7),
               startAtMs :Int64 $Recipe.timestamp $Recipe.addedIn(7),
               fromTask :Bool $Recipe.jsonSetByTask(["now"]) $Recipe.addedIn(8),
               labels :List(Text) $Recipe.addedIn(9),
               costs :List(Amount) $Recipe.addedIn(9), patienceMs :Int64 $Recipe.addedIn(9))
           -> (run :Text, begun :Bool $Recipe.jsonName("started"), waiting :Text $Recipe.addedIn(5),
               reusedKey :Bool $Recipe.addedIn(5), usedDefault :Bool $Recipe.addedIn(7))
           $Recipe.sessionless;
  # Starts a run. `key` is required: any text of up to 256 bytes. Every method accepts `k-KEY` as
  # the run's name.
  # The same key starts no second run until its run is deleted or has been over for `keep_runs`. A
  # failed run holds its key for as long as it can be repaired. The call fails with `key_taken`, and
  # with the run's path, if that run was cancelled or has other parameters than the given ones.
  # `started` reports that this call, or an earlier attempt of it, has created the run, and
  # `reused_key` that an earlier run had the key.
  # Unless `now` is set, the run waits its turn under the job's `overlap`; `waiting` says why.
  # A task of the job sets `from_task`, which means `now` unless the job's `overlap` is `allow`.
  # Over HTTP, the header Troupe-Task does that.
  # A `priority` from 0 to 9, highest first, replaces the priorities of the run's tasks.
  # The job's `parameters` replace omitted ones, and `used_default` reports that. Empty ones count
  # as omitted unless `allow_empty` is set, so set it whenever you pass `parameters`.
  # The run starts no earlier than after `delay_ms`, or at `start_at_ms`; give at most one. In the
  # job's backlog, the runs of each `tenant` take turns.
  # `labels` are added to those of the run's tasks, and `costs` replace theirs. For `patience_ms`
  # after the run is due, only the workers with its lowest stated cost get its tasks. The call fails
  # with `job_full` if the job's waiting runs have 32 other such placements.

  backfill @2 (call :Recipe.CallOptions, job :Text $Recipe.jsonRequired,
               fromMs :Int64 $Recipe.timestamp,
               untilMs :Int64 $Recipe.timestamp $Recipe.jsonRequired,
               atATime :UInt32 $Recipe.jsonName("max_active"), now :Bool $Recipe.addedIn(5),
               force :Bool $Recipe.addedIn(5)) -> () $Recipe.sessionless;
  # Starts a run for each fire time in a range, with a limit on the runs that are active at once.
  # Each run waits its turn under the job's `overlap`, unless `now` is set or `max_active` exceeds 1.
  # The job's own `max_active` applies too, and a higher one here is refused.
  # `force` includes the fire times whose history was evicted or lost in a restore; they may have run.

  control @3 (call :Recipe.CallOptions, action :Action, job :Text, run :Text, task :Text,
              priority :Int32, now :Bool $Recipe.jsonSetByTask([]) $Recipe.addedIn(5),
              allHeld :Bool $Recipe.addedIn(8))
          -> (tasks :UInt32, waiting :Text $Recipe.addedIn(5),
              followers :List(Text) $Recipe.addedIn(5)) $Recipe.sessionless;
  # Applies `action` to a job, a run, a task or all jobs. Leave `run` and `task` empty if the action
  # does not need them. Returns the number of affected tasks, after the last batch of a large run.
  # `set_priority` without a `task` changes a whole run, whether it waits or has started.
  # For `delete_job`, `tasks` is the number of runs that were in the job's backlog.
  # For an action that repairs a run, `now`, `waiting` and `followers` are those of `rerun`.
  # `dismiss_held` without a `run` drops the held fire times, and cancels the held runs whose start
  # time was in the lost interval. `all_held` also cancels those that were in line or are booked for
  # later. With a `run`, it drops only that one. It returns the number of runs, as `release_held` does.

  setPool @4 (call :Recipe.CallOptions, pool :Text, limit :UInt32, paused :Bool,
              reset :List(PoolSetting) $Recipe.jsonZeroes $Recipe.addedIn(9))
          -> () $Recipe.sessionless;
  # Limits or pauses the tasks of a pool, and keeps an omitted setting. `reset` sets the limit to 0
  # or resumes the pool, and so does 0 or false in JSON. The pool without a name contains all tasks.

  describeRun @5 (job :Text $Recipe.jsonRequired, run :Text)
              -> (text :Text, summary :RunFacts, tasks :List(TaskFacts),
                  waiting :Text $Recipe.addedIn(7), progress :Data $Recipe.addedIn(7),
                  parameters :Data $Recipe.addedIn(7), obstacles :List(Text) $Recipe.addedIn(9),
                  runsAhead :Int32 = -1 $Recipe.addedIn(9)) $Recipe.sessionless;
  # Returns a run with its tasks and attempts, as text and as fields. For an empty `run`, or a fire
  # time without a run, there is only the text, which explains the job's state. `waiting` says why
  # an active run executes no task. `progress` is the last one of its first executing task that has
  # reported any. Only a caller that may read them gets `progress` and the run's `parameters`.
  # `obstacles` names the pauses, full pools and missing workers that hold back its ready tasks.
  # For a run in line, `runs_ahead` estimates how many runs of the job's backlog start before it.

  register @6 (call :Recipe.CallOptions, worker :Text $Recipe.jsonRequired, record :Text,
               settings :WorkerSettings $Recipe.jsonInline, takeoverKey :Text $Recipe.addedIn(4))
           -> () $Recipe.needsSession;
  # Makes this session the named worker until the session ends. Call it again to change the
  # settings. `record` is the text form of the settings; give one of the two. `takeover_key` is a
  # random secret of the worker's process. With the same key, a new session takes the name from a
  # lost one at once.

  poll @7 (call :Recipe.CallOptions, worker :Text $Recipe.jsonRequired, known :List(Text),
           cursor :Text $Recipe.addedIn(9))
       -> (assignments :List(Assignment), removed :List(Text) $Recipe.addedIn(9),
           cursor :Text $Recipe.addedIn(9)) $Recipe.needsSession;
  # Returns all assignments of the worker, as soon as their names differ from `known`, one of them
  # is cancelled, or the wait times out. A new one may have the `details` of its task.
  # A worker with many tasks also gets a `cursor`. A call that passes it instead of `known` returns
  # only the new and changed assignments, and the names of the `removed` ones. After an empty
  # `cursor`, pass `known` again.

  report @8 (call :Recipe.CallOptions, worker :Text $Recipe.jsonRequired, reports :List(Report),
             startNext :UInt32 $Recipe.addedIn(7))
         -> (hearings :List(Hearing) $Recipe.jsonName("replies"),
             next :List(NextTask) $Recipe.addedIn(6)) $Recipe.needsSession;
  # Reports the progress or the end of up to 256 assignments. Returns one reply for each report.
  # For a worker with the feature `next-task`, a call that ends an attempt may also assign tasks.
  # It returns them in `next`, and a waiting `poll` does not end for them. The worker promises to start
  # `start_next` of them at once, so this call may also count as their report `running`.

  listRuns @9 (job :Text, state :UInt8 = 255 $Recipe.jsonEnum(.runStates),
               fromMs :Int64 $Recipe.timestamp,
               untilMs :Int64 = 9223372036854775807 $Recipe.timestamp, limit :UInt32 = 100,
               after :Text, skipHistory :Bool $Recipe.addedIn(6),
               newestFirst :Bool $Recipe.addedIn(7), backlog :Bool $Recipe.addedIn(7),
               tenant :Text $Recipe.addedIn(8), withoutTenant :Bool $Recipe.addedIn(8))
      -> (runs :List(RunFacts), next :Text) $Recipe.sessionless;
  # Lists the runs whose fire time is in a range: first the recent ones, then the history from the
  # newest day. `job` and `state` are optional filters. Unless `next` is empty, pass it as `after`
  # to continue. `skip_history` leaves out the archived runs, which cannot be repaired.
  # `newest_first` orders one job's runs by time. `backlog` lists the runs in one job's backlog
  # instead, which are otherwise omitted. `tenant` or `without_tenant` selects some of the backlog's
  # runs; a page can then be empty although it is not the last.

  runOnce @10 (call :Recipe.CallOptions, name :Text $Recipe.jsonRequired, slot :Int64)
          -> (mine :Bool, newest :Int64) $Recipe.needsSession;
  # Claims a numbered slot of a name. `mine` is true only for the first session that asks for this
  # slot or a later one.

  deletePool @11 (call :Recipe.CallOptions, pool :Text) -> () $Recipe.sessionless;
  # Removes a pool's limit and pause. Fails while the pool has assigned or waiting tasks. For the
  # pool without a name, it removes only the limit, at any time.

  describeTask @12 (job :Text $Recipe.jsonRequired, run :Text $Recipe.jsonRequired,
                    task :Text $Recipe.jsonRequired, withoutResult :Bool $Recipe.addedIn(9))
               -> (details :TaskDetails $Recipe.jsonInline) $Recipe.sessionless;
  # Returns a task's inputs and its result. Fails once the run has moved to the history. It fails
  # with `incomplete_result` if the result was cut or masked, unless `without_result` omits that.

  listJobs @13 (after :Text, search :Text, failing :Bool $Recipe.addedIn(4))
      -> (jobs :List(JobFacts), next :Text, allPaused :Bool,
          deletedJobs :List(JobFacts) $Recipe.addedIn(9)) $Recipe.sessionless;
  # Lists up to 100 jobs that the caller may read, each with its ten newest runs. Pass `next` as
  # `after` for the next page; `next` is empty on the last one. `search` selects the names that
  # contain it, in any case; a page can then be empty although it is not the last. Likewise,
  # `failing` selects the jobs whose newest finished run has failed. `deleted_jobs` has the page's
  # jobs whose deletion is in progress.

  describeJob @14 (job :Text $Recipe.jsonRequired, revision :UInt32)
              -> (summary :JobFacts, definition :Job,
                  webhookUrl :Text $Recipe.jsonHidden $Recipe.addedIn(9)) $Recipe.sessionless;
  # Returns a job with its 100 newest runs, and the current definition or that of `revision`.
  # The definition has the URL of a webhook masked. Only the native protocol returns the whole URL.

  listWorkers @15 (after :Text)
      -> (workers :List(WorkerFacts), next :Text, complete :Bool $Recipe.addedIn(9),
          invalidWorkers :List(WorkerFacts) $Recipe.addedIn(9)) $Recipe.sessionless;
  # Lists up to 100 workers that the caller may read. Pass a non-empty `next` as `after` for more.
  # A drained worker is also listed while it is offline, with the session 0 and no slots.
  # `invalid_workers` has the page's workers whose name or record is invalid. `complete` reports
  # that the caller may read all workers, so that the page hides none.

  readLog @16 (job :Text $Recipe.jsonRequired, run :Text $Recipe.jsonRequired,
               task :Text $Recipe.jsonRequired, attempt :UInt32, offset :UInt64,
               moreTasks :List(Text) $Recipe.addedIn(9))
      -> (page :LogPage $Recipe.jsonInline, morePages :List(LogPage) $Recipe.addedIn(9))
      $Recipe.sessionless;
  # Returns the stored end of an attempt's stdout and stderr, from the byte `offset` on. Attempt 0
  # is the newest one. To follow a log, call again twice a second with the returned `attempt`, and
  # with `next_offset` as `offset`, until `complete` is true. `more_pages` has the first page of the
  # newest attempt for the first of `more_tasks`, as many as fit into the reply.

  appendLogs @17 (call :Recipe.CallOptions, worker :Text $Recipe.jsonRequired,
                  chunks :List(LogChunk)) -> () $Recipe.needsSession;
  # Adds output to the logs of up to 64 of the worker's attempts, with up to 256 KiB in all. Call it
  # at most once a second, and before the report that ends an attempt. Repeating a chunk changes
  # nothing. The server drops a chunk that it has no room for.

  rerun @18 (call :Recipe.CallOptions, job :Text $Recipe.jsonRequired,
             run :Text $Recipe.jsonRequired, task :Text, latest :Bool,
             now :Bool $Recipe.jsonSetByTask([]) $Recipe.addedIn(5))
        -> (tasks :UInt32, revision :UInt32, newestRevision :UInt32,
            waiting :Text $Recipe.addedIn(5), followers :List(Text) $Recipe.addedIn(5))
        $Recipe.sessionless;
  # Repeats a run's unsuccessful tasks, or else `task`, and the tasks that have run after them.
  # With `latest`, the run continues with the job's current definition, which must fit its graph.
  # Returns the number of tasks, the revision that the run uses, and the job's current revision.
  # Unless `now` is set, a finished run waits its turn under the job's `overlap`; `waiting` says why.
  # `followers` names the jobs that have followed this run already. Their runs are not repeated.

  checkJob @19 (job :Job $Recipe.jsonRequired, pending :List(Text)) -> () $Recipe.sessionless;
  # Fails if `define_job` would refuse the job, and changes nothing. `pending` names jobs that the
  # caller is going to define first.

  checkBackfill @20 (job :Text $Recipe.jsonRequired, fromMs :Int64 $Recipe.timestamp,
                     untilMs :Int64 $Recipe.timestamp $Recipe.jsonRequired)
                -> (fireTimes :UInt32, existing :List(RunFacts), more :Bool,
                    leftOutUntilMs :Int64 $Recipe.timestamp $Recipe.addedIn(5),
                    leftOut :UInt32 $Recipe.addedIn(5)) $Recipe.sessionless;
  # Returns the number of fire times in a range, and those of their runs that exist, which a
  # backfill does not repeat. Both cover at most 1,000 fire times; `more` reports further ones.
  # `left_out` of them may have run without a record, and need `force`. In the whole range, none
  # after `left_out_until_ms` does.

  listWaiting @21 (after :Text) -> (kinds :List(WaitingKind), next :Text) $Recipe.sessionless;
  # Lists up to 100 kinds of tasks that wait for a worker, of the jobs that the caller may read.
  # Pass a non-empty `next` as `after` for more.

  awaitRuns @22 (call :Recipe.CallOptions, waiter :Text $Recipe.jsonRequired, reset :Bool,
                 add :List(AwaitedRun), remove :List(AwaitedRun), serial :UInt64)
            -> (ended :List(EndedRun), unknownWaiter :Bool) $Recipe.sessionless;
  # Waits until one of a client's runs has ended. The leader remembers the runs of each `waiter`, a
  # random name, so a call sends only the changes: `reset` begins with an empty set, then `remove`
  # and `add` apply, with up to 1,000 runs each. Number the calls with `serial`: a delayed call then
  # cannot remove a run that a later one has added. An ended run is returned until it is removed. A
  # call with `reset` or without a timeout returns at once, only with those of `add` that have ended,
  # and does not disturb a waiting call. After `unknown_waiter`, the call has had no effect: send all
  # runs with `reset`.

  rerunFailed @23 (call :Recipe.CallOptions, job :Text $Recipe.jsonRequired, latest :Bool)
              -> (runs :UInt32, evicted :UInt32 $Recipe.addedIn(8)) $Recipe.sessionless;
  # Repairs every failed run of a job that still has its tasks, as `rerun` does, within the job's
  # `max_active`. Returns their number. `evicted` counts the failed runs that cannot be repaired,
  # because they moved to the history early for lack of room.

  deleteBacklog @24 (call :Recipe.CallOptions, job :Text $Recipe.jsonRequired, tenant :Text,
                     allTenants :Bool) -> (runs :UInt32) $Recipe.sessionless;
  # Deletes one tenant's waiting, booked, postponed and held runs in a job's backlog, or with
  # `all_tenants` all of them, and returns their number. An empty `tenant` stands for the runs
  # without one. Their keys are free at once, and later runs are kept. The memory of a long backlog
  # is freed in the background, while `describe_job` shows `deleting`.

  startRuns @25 (call :Recipe.CallOptions, job :Text $Recipe.jsonRequired, runs :List(RunInputs),
                 now :Bool, fromTask :Bool $Recipe.jsonSetByTask(["now"]))
            -> (accepted :UInt32, started :List(Bool), reusedKey :List(Bool), runs :List(Text))
            $Recipe.sessionless;
  # Starts up to 1,000 runs in order, each as `start_run` would. Their keys, tenants and parameters
  # may have 1 MiB together. The call handles the first `accepted` runs, at least one, and each
  # result list has that many entries. Send the others in a new call. If the first run is refused,
  # the call fails with its error, and changes nothing.

  drainWorker @26 (call :Recipe.CallOptions, worker :Text $Recipe.jsonRequired,
                   draining :Bool = true) -> (tasks :UInt32) $Recipe.sessionless;
  # Gives a worker no new tasks, and moves those that it has not started. Returns the number of tasks
  # that it still has; it is idle once `list_workers` shows none. The drain survives a restart under
  # the same name, and lasts for a week after the worker has gone. Meanwhile, `list_workers` still
  # shows the worker. With `draining` false, the call ends the drain. It needs the grant `admin`.

  listPools @27 (after :Text) -> (pools :List(PoolFacts), next :Text) $Recipe.sessionless;
  # Lists up to 100 pools that the caller may read. Pass a non-empty `next` as `after` for more.

  listTasks @28 (job :Text $Recipe.jsonRequired, run :Text $Recipe.jsonRequired, after :Text)
      -> (tasks :List(TaskFacts), next :Text) $Recipe.sessionless;
  # Lists a run's tasks by name. Unlike `describe_run`, it reaches all tasks of a large run, and cuts
  # no error message. Pass a non-empty `next` as `after` for more. Fails once the run has moved to
  # the history.

  readResults @29 (job :Text $Recipe.jsonRequired, runs :List(Text) $Recipe.jsonRequired,
                   task :Text, items :Bool, offset :UInt32, upstream :Bool)
              -> (outcomes :List(Outcome), total :UInt32) $Recipe.sessionless;
  # Returns the outcome of `task`, or else of the only final task, for each of up to 1,000 runs. It
  # does not wait. With `items`, it takes one run, and returns an outcome for each item of a
  # fanned-out task, or one for any other task. A page omits the first `offset` of `total` outcomes.
  # A missing run or task ends the page, and fails the call that begins with it.
  # With `upstream`, the run may be active, and a task that has not succeeded has an empty result.
}

struct Outcome {                # A task's result, or the reason why there is none.
  code @0 :OutcomeCode;
  task @1 :Text;                # The task that has the result or the error, if there is one.
  result @2 :Data;
  message @3 :Text;             # For people. It explains every code but `ok`.
  error @4 :Text;               # With `run_failed`, the error of the task's last attempt.
}

enum OutcomeCode {
  ok @0;
  active @1;                    # The run has not ended, or is being repaired.
  runFailed @2;
  runCancelled @3;
  noResult @4;                  # For example, the task was skipped, or the run is in the history.
  incompleteResult @5;          # The worker has cut the result, or masked a secret in it.
}

struct PoolFacts {
  pool @0 :Text;                # The pool of all tasks is named `~all`.
  limit @1 :Int64 = -1;         # The maximum number of assigned tasks, if the pool has one.
  used @2 :UInt32;              # The number of assigned tasks.
  paused @3 :Bool;
  quarantined @4 :Bool;         # The pool's znode is corrupt. Only the name is set.
}

struct RunInputs {
  # One run of `start_runs`. The fields are those of `start_run`.
  key @0 :Text $Recipe.jsonRequired;
  parameters @1 :Data;
  priority @2 :Int32 = -1;
  allowEmpty @3 :Bool;
  tenant @4 :Text;
  delayMs @5 :Int64;
  startAtMs @6 :Int64 $Recipe.timestamp;
  labels @7 :List(Text) $Recipe.addedIn(9);
  costs @8 :List(Amount) $Recipe.addedIn(9);
  patienceMs @9 :Int64 $Recipe.addedIn(9);
}

struct Placement {              # Where the tasks of one run may go.
  labels @0 :List(Text);        # They are added to those of the run's tasks.
  costs @1 :List(Amount);       # They replace those of the run's tasks.
  patienceMs @2 :Int64;         # For so long after the run is due, only the lowest cost will do.
}

struct AwaitedRun {
  job @0 :Text;
  run @1 :Text;
  waitingTask @2 :Text;         # The assignment, JOB.RUN.TASK, whose handler waits for the run.
}

struct EndedRun {
  job @0 :Text;
  run @1 :Text;                 # The name as the caller has given it.
  summary @2 :RunFacts;         # Absent if the run is missing or unreadable; `describe_run` says why.
  task @3 :Text;                # Retired: see `outcome`.
  details @4 :TaskDetails;      # Retired: see `outcome`.
  outcome @5 :Outcome $Recipe.addedIn(9);
  # That of the only final task. If it is absent, call `read_results`.
}

struct BacklogFacts {
  runs @0 :UInt32;              # The runs in the backlog that have not started.
  scheduled @1 :UInt32;         # Those whose start time has not come.
  oldestMs @2 :Int64 $Recipe.timestamp;  # Since when the oldest of the others has waited.
  tenants @3 :List(Amount);     # The largest tenants, with their waiting and postponed runs.
  postponed @4 :UInt32 $Recipe.addedIn(8);  # The active runs that RetryLater has postponed.
  deleting @5 :UInt32 $Recipe.addedIn(8);   # Deleted runs that still take memory.
  held @6 :UInt32 $Recipe.addedIn(9);       # Those of `runs` that a restore has held.
}

struct WaitingKind {            # The waiting tasks of one job that have the same demands.
  kind @0 :Text;
  job @1 :Text;
  pool @2 :Text;
  labels @3 :List(Text);
  sinceMs @4 :Int64 $Recipe.timestamp;  # The time at which the oldest task became ready.
  reason @5 :Text;              # Why no worker has got one, if the scheduler knows.
}

struct LogPage {
  attempt @0 :UInt32;           # 0 if the task has had no attempt yet.
  offset @1 :UInt64;            # Where `text` starts. If this exceeds the request, bytes are lost.
  text @2 :Text;                # At most 64 KiB. Escape its control characters before showing it.
  nextOffset @3 :UInt64;        # Where `text` ends.
  complete @4 :Bool;            # The attempt has ended, or the task has ended without an attempt.
}

struct LogChunk {
  name @0 :Text;                # The name of the assignment.
  attempt @1 :UInt32;           # The assignment's attempt number.
  fence @2 :UInt64;             # The assignment's fencing token.
  offset @3 :UInt64;            # How many bytes the attempt printed before `data`.
  data @4 :Data;
}

struct JobFacts {
  job @0 :Text;
  revision @1 :UInt32;          # The revision of the current definition.
  paused @2 :Bool;
  quarantined @3 :Bool;         # A znode of the job is corrupt. Only the name is set.
  schedule @4 :Text;
  timezone @5 :Text;
  tasks @6 :UInt32;
  nextMs @7 :Int64 $Recipe.timestamp;  # The next fire time.
  activeRuns @8 :UInt32;
  runs @9 :List(RunFacts);      # The job's runs, newest first.
  failing @10 :Bool;            # The newest finished run has failed.
  lastSuccessMs @11 :Int64 $Recipe.timestamp;  # The end of the newest successful run.
  jobSet @12 :Text;             # The set of files that `troupe tasks apply` took the job from.
  heldFireTimes @13 :UInt32 $Recipe.addedIn(5);  # They may have run before a restore.
  backlog @14 :BacklogFacts $Recipe.addedIn(7);  # Absent if no run is in the backlog.
  recentlySucceeded @15 :UInt32 $Recipe.addedIn(7);
  # The runs that have succeeded in the last 50 to 60 seconds. A new leader counts from zero.
  recentlyFailed @16 :UInt32 $Recipe.addedIn(7);  # Likewise, the runs that have failed.
  byProgram @17 :Bool $Recipe.addedIn(7);  # `define_job` with `by_program` may replace the job.
  repairableRuns @18 :UInt32 $Recipe.addedIn(7);  # The runs that `rerun_failed` would repair.
  deleted @19 :Bool $Recipe.addedIn(9);  # The job is being deleted. Only name and revision are set.
  queued @20 :UInt32 $Recipe.addedIn(9);  # The fire times that wait for a run to end.
  lastMs @21 :Int64 $Recipe.timestamp $Recipe.addedIn(9);
  # The time up to which the schedule has been followed.
  heldWithoutRun @22 :UInt32 $Recipe.addedIn(9);  # The part of `held_fire_times` that has no run.
  hiddenFollowers @23 :UInt32 $Recipe.addedIn(9);  # The followers that the caller may not read.
}

struct WorkerFacts {
  worker @0 :Text;
  settings @1 :WorkerSettings $Recipe.jsonInline;
  session @2 :UInt64;
  sinceMs @3 :Int64 $Recipe.timestamp;  # The time of the registration.
  tasks @4 :UInt32;             # The number of assigned tasks.
  assignments @5 :List(Text);   # The first 20 assigned tasks, as JOB.RUN.TASK.
  hungSlots @6 :UInt32 $Recipe.addedIn(7);  # Hung handlers take these slots; `slots` omits them.
  hung @7 :List(Text) $Recipe.addedIn(7);   # The tasks of the first 8 hung handlers.
  stalled @8 :Bool $Recipe.addedIn(7);      # The worker has not started a task in time.
  drained @9 :Bool $Recipe.addedIn(9);
  # `drain_worker` keeps new tasks from the worker. In contrast, `draining` is its own setting.
  taskLoad @10 :Int64 $Recipe.addedIn(9);   # The weights of the assigned tasks; `load` omits them.
  used @11 :List(Amount) $Recipe.addedIn(9);  # The resources that those tasks occupy.
  error @12 :Text $Recipe.addedIn(9);       # Why it gets no tasks, if it is invalid or offline.
  ignoredKeys @13 :List(Text) $Recipe.addedIn(9);  # The unknown keys in its record.
}

struct RunFacts {
  run @0 :Text;
  state @1 :UInt8 $Recipe.jsonEnum(.runStates);
  dueMs @2 :Int64 $Recipe.timestamp;  # The fire time.
  begunMs @3 :Int64 $Recipe.jsonName("started_ms") $Recipe.timestamp;
  endedMs @4 :Int64 $Recipe.timestamp;
  tasks @5 :UInt32;
  overdue @6 :Bool;             # The run has missed its SLA.
  job @7 :Text;                 # The job's name. It is set only in a list of runs.
  revision @8 :UInt32;          # The revision of the job's definition that the run uses.
  archived @9 :Bool;            # Only the run's summary is left, so it cannot be repaired.
  waiting @10 :Text $Recipe.addedIn(5);     # Why an active run has to wait its turn, if it does.
  startedBy @11 :Text $Recipe.addedIn(5);   # The user who requested the run, if any.
  repairedBy @12 :Text $Recipe.addedIn(5);  # The user who last repaired the run, if any.
  key @13 :Text $Recipe.addedIn(7);         # The key that the run was started with, if any.
  tenant @14 :Text $Recipe.addedIn(7);
  priority @15 :Int32 = -1 $Recipe.addedIn(7);  # The priority that the run was started with.
  inBacklog @16 :Bool $Recipe.addedIn(7);   # The run has no tasks yet. `due_ms` is its start time.
  evicted @17 :Bool $Recipe.addedIn(7);     # It was archived within `keep_runs`, for lack of room.
  placement @18 :Placement $Recipe.addedIn(9);  # Absent if the run was started without one.
}

struct TaskFacts {
  task @0 :Text;
  state @1 :Text;               # The task's state, such as ready, running, succeeded or dead.
  reason @2 :Text;              # Why the task is in that state.
  readyMs @3 :Int64 $Recipe.timestamp;
  overdue @4 :Bool;             # The task has missed its SLA.
  attempts @5 :List(AttemptFacts);  # The last ten attempts, oldest first.
  missingWorker @6 :Text $Recipe.addedIn(9);  # Why no worker can take the ready task, if so.
}

struct AttemptFacts {
  attempt @0 :UInt32;
  fence @1 :UInt64;
  worker @2 :Text;
  assignedMs @3 :Int64 $Recipe.timestamp;
  startedMs @4 :Int64 $Recipe.timestamp;
  endedMs @5 :Int64 $Recipe.timestamp;
  reason @6 :Text;              # How the attempt ended.
  error @7 :Text;               # The error message; `describe_run` has its first 200 bytes.
  log @8 :Text;                 # Where the worker keeps its log.
}

struct TaskDetails {
  state @0 :Text;               # The task's state, such as ready, running, succeeded or dead.
  reason @1 :Text;              # Why the task is in that state.
  attempt @2 :UInt32;           # The attempt's number; 0 before the first attempt.
  command @3 :Text;
  payload @4 :Data;
  item @5 :Data;                # The input item, if the task is part of a fan-out.
  parameters @6 :Data;          # The parameters of the run.
  dependsOn @7 :List(Text);
  items @8 :UInt32;             # The number of tasks in the fan-out: TASK~0, TASK~1, and so on.
  progress @9 :Data;
  result @10 :Data;
  error @11 :Text;              # The error message of the last attempt.
  workerGraceMs @12 :Int64;     # How long a worker keeps the task after the loss of its session.
  masking @13 :Text $Recipe.addedIn(5);
  # `none` if a masked result must fail the attempt, because other tasks read it, and else `any`.
  workerKind @14 :Text $Recipe.addedIn(6);
  # The kind of worker that the task needs: shell or handler.
  fannedOut @15 :Bool $Recipe.addedIn(7);
  # The task has shards or `for_each`, so only its items have results.
  key @16 :Text $Recipe.addedIn(7);     # The key that the run was started with, if any.
  tenant @17 :Text $Recipe.addedIn(7);
  errorClasses @18 :List(Text) $Recipe.addedIn(7);  # The classes that the task's `errors` name.
  resultUse @19 :Text $Recipe.addedIn(8);
  # `whole` if other tasks depend on this one, `none` if its result is discarded, and else `cut`.
  stdoutMasking @20 :Text $Recipe.addedIn(8);  # The same as `masking`.
  waitForChildren @21 :Bool $Recipe.addedIn(8);  # Retired: a worker always waits.
  cronEnvironment @22 :Bool $Recipe.addedIn(8);
  started @23 :Bool $Recipe.addedIn(8);  # A worker has reported the start of the last attempt.
  resultMasked @24 :Bool $Recipe.addedIn(8);  # The result has *** in place of a secret's value.
}

struct EvictionRecord {
  fireTime @0 :Int64;           # The newest fire time whose run was evicted from the history.
  keyedEnd @1 :Int64;           # The latest end of an evicted run that had a key.
  at @2 :Int64;                 # The last eviction, in elapsed time.
  keysUntil @3 :Int64;          # Surplus runs hold keys from the history until then; elapsed time.
  listedAfter @4 :Int64;
  listedUntil @5 :Int64;
  listed @6 :List(Int64);       # All evicted fire times in (listedAfter, listedUntil], ascending.
  failures @7 :UInt32;          # The failed runs that were evicted early.
  failuresAt @8 :Int64;         # The last such eviction, in elapsed time.
}

struct OnceRecord {
  slot @0 :Int64;
  session @1 :UInt64;
  at @2 :Int64;
}

enum PoolSetting {
  limit @0;
  paused @1;
}

enum Action {
  pauseJob @0;
  resumeJob @1;
  cancelRun @2;
  rerun @3;                     # Runs the tasks again that did not succeed.
  pauseTask @4;
  resumeTask @5;
  cancelTask @6;
  skipTask @7;                  # Skips a task that is dead, or unfinished and without a worker.
  markSuccess @8;               # Marks such a task as succeeded.
  setPriority @9;
  deleteJob @10;                # Deletes a job, its runs and its history in the background.
  deleteRun @11;                # Deletes a run, even if it has moved to the history.
  pauseAll @12;                 # The mount starts no runs and assigns no tasks.
  resumeAll @13;
  stopBackfill @14;             # Stops a job's backfill. Its active runs continue.
  dismissHeld @15;              # Drops a job's held fire times and runs; see `control` for which.
  handOver @16;                 # Lets `define_job` with `by_program` replace a job.
  releaseHeld @17;              # Lets a job's held runs continue, or only the one that `run` names.
  endRestoreWait @18;           # Ends a job's wait for a run that a restore may have lost.
}

struct WorkerSettings {
  slots @0 :UInt32 = 1;         # How many tasks the worker runs at once.
  load @1 :Int64;               # The worker's load apart from the scheduler's tasks.
  labels @2 :List(Text);
  resources @3 :List(Amount);
  draining @4 :Bool;            # The worker takes no new tasks.
  jobs @5 :List(Text);
  # The jobs to take. A name may end in `*`, and `*` alone takes all jobs. Only a worker with the
  # feature `only-commands` may omit them.
  features @6 :List(Text) $Recipe.addedIn(4);
  # What the worker passes on to tasks: `env`, `secrets`. With `only-commands` it gets only the tasks
  # that have a command, and without it only the others. With `next-task`, `report` may return
  # further tasks.
}

struct Assignment {
  name @0 :Text;                # JOB.RUN.TASK. A report names its assignment by it.
  text @1 :Data;                # The following fields, as ZooKeeper clients find them in the inbox.
  job @2 :Text;
  run @3 :Text;
  task @4 :Text;
  attempt @5 :UInt32;
  fence @6 :UInt64;             # The fencing token of this attempt.
  cancelled @7 :Bool;           # The worker should stop, and report the state `cancelled`.
  payload @8 :Data;
  item @9 :Data;                # The input item, if the task is part of a fan-out.
  timeoutMs @10 :Int64;         # The time limit of this attempt.
  heartbeatTimeoutMs @11 :Int64;  # The worker must report `running` at least this often.
  env @12 :List(Variable);      # The job's variables, overridden by the task's.
  secrets @13 :List(Text);      # The names of the job's and the task's secrets.
  fireTime @14 :Text;           # The run's fire time in the job's zone, in RFC 3339 form.
  date @15 :Text;               # The date of `fire_time`, as YYYY-MM-DD.
  details @16 :TaskDetails $Recipe.addedIn(7);
  # As in `next` of `report`. Only `poll` sets it, for an assignment that is new to the worker.
  brief @17 :Bool $Recipe.addedIn(8);
  # Only the names, `attempt`, `fence` and `cancelled` are set. Do not start such an attempt; a poll
  # whose `known` lacks its name delivers it. This needs the worker's feature `brief-polls`.
}

struct NextTask {
  assignment @0 :Assignment;
  details @1 :TaskDetails;
  # What `describe_task` returns, without `payload` and `item`. If this is absent, call that method.
  started @2 :Bool $Recipe.addedIn(7);  # The task is running, and needs no report `running`.
}

struct Variable {
  name @0 :Text;
  value @1 :Text;
}

struct Report {
  name @0 :Text;                # The name of the assignment.
  text @1 :Data;                # The report in its text form. If set, the other fields are ignored.
  state @2 :ReportState;        # Default: running.
  attempt @3 :UInt32;           # The assignment's attempt number.
  fence @4 :UInt64;             # The assignment's fencing token.
  output @5 :Data;              # The progress, the result or the error message.
  errorClass @6 :Text;          # The class of a failure, which the task's error rules match.
  retry @7 :Bool = true;        # False makes a failure permanent.
  items @8 :List(Data);         # On success, the items for a task that fans out over this one.
  log @9 :Text;                 # Where the worker keeps its log.
  note @10 :Text $Recipe.addedIn(5);  # A remark on the attempt, for `troupe tasks explain`.
  retryAfterMs @11 :Int64 = -1 $Recipe.addedIn(7);
  # With the state `failed`, a value from 0 on repeats the task after this time, and uses no attempt.
}

enum ReportState {
  running @0;
  succeeded @1;
  failed @2;
  cancelled @3;
}

enum Hearing {
  accepted @0;
  giveUp @1 $Recipe.jsonName("cancel");          # The task is cancelled: stop, and report that.
  stale @2;                                      # The task is not this worker's: stop.
  known @3 $Recipe.jsonName("duplicate");        # The report was counted before.
  notUnderstood @4 $Recipe.jsonName("invalid");
}

struct Amount {
  name @0 :Text;
  amount @1 :Int64;
}

struct Demand {
  needs @0 :List(Amount) $Recipe.jsonName("resources");  # What the worker must have free.
  labels @1 :List(Text);        # The worker must have all of them.
  apart @2 :Text $Recipe.jsonName("anti_affinity");
  # Tasks with the same name here never share a worker.
  pool @3 :Text;                # The pool that limits concurrency.
  costs @4 :List(Amount);       # Placement costs from 0 to 10,000, by a worker's label or name.
  spread @5 :Text;              # `zone` spreads the tasks over the labels zone-a, zone-b, and so on.
}

struct ErrorRule {
  errorClass @0 :Text;
  retry @1 :Bool = true;        # False makes the failure permanent.
  backoffMs @2 :Int64;          # Replaces the task's backoff.
}

struct Task {
  # A task in a job's definition.

  name @0 :Text;
  payload @1 :Data;             # Input for the worker.
  upstream @2 :List(Text) $Recipe.jsonName("depends_on");
  rule @3 :UInt8 $Recipe.jsonEnum(.dependencyRules);  # The required upstream outcome.
  priority @4 :Int32;           # 0 to 9, highest first.
  weight @5 :UInt32 = 1;        # The load that the task puts on a worker.
  delayMs @6 :Int64;            # The wait after the rule is met.
  eachOf @7 :Text $Recipe.jsonName("for_each");  # Fan out over the items of this upstream task.
  mostItems @8 :UInt32 = 100 $Recipe.jsonName("max_items");
  demand @9 :Demand $Recipe.jsonInline;
  mostAttempts @10 :UInt32 = 3 $Recipe.jsonName("max_attempts");
  backoffMs @11 :Int64 = 1000;  # The bound of the random wait before the first retry.
  longestBackoffMs @12 :Int64 = 60000 $Recipe.jsonName("max_backoff_ms");
  # The limit of that bound. The default rises to a larger `backoff_ms`.
  growthPercent @13 :UInt32 = 200;  # Each further retry multiplies the bound by this.
  mostLosses @14 :UInt32 = 8 $Recipe.jsonName("max_losses");  # The limit on lost workers.
  errors @15 :List(ErrorRule);
  scheduleToStartMs @16 :Int64 $Recipe.jsonName("start_timeout_ms");  # Limits the wait to start.
  startToCloseMs @17 :Int64 $Recipe.jsonName("timeout_ms");           # Limits one attempt.
  scheduleToCloseMs @18 :Int64 $Recipe.jsonName("total_timeout_ms");  # Limits all attempts.
  heartbeatMs @19 :Int64 $Recipe.jsonName("heartbeat_timeout_ms");    # Limits a gap in reports.
  near @20 :Text;               # An upstream task whose worker is preferred.
  promiseMs @21 :Int64 $Recipe.jsonName("sla_ms");  # The task is overdue this long after ready.
  shards @22 :UInt32;           # Fan out over the items 0, 1, and so on.
  command @23 :Text;            # What `troupe worker --shell` runs.
  result @24 :ResultMode;
  env @25 :List(Variable);      # Environment variables, which override the job's.
  secrets @26 :List(Text);      # Names of files in the worker's secrets directory.
  waitForChildren @27 :Bool $Recipe.addedIn(5);  # Retired: an attempt always waits for them.
  cronEnvironment @28 :Bool $Recipe.addedIn(5);  # The command starts in $HOME, as under cron.
  strictSecrets @29 :Bool $Recipe.addedIn(5);    # Retired: that rule always applies.
}

enum ResultMode {
  keep @0;
  none @1;                      # The task's result is discarded, however large it is.
}

struct Job {
  # One revision of a job's definition.

  name @0 :Text;
  tasks @1 :List(Task);
  schedule @2 :Text;            # A cron expression, `@every 90s` or `@at MS`. Empty: none.
  zone @3 :Text $Recipe.jsonName("timezone");       # An IANA time zone. Empty: UTC.
  repeatDst @4 :Bool;           # Fire twice at a local time that occurs twice. A new definition
                                # gets it if it has a zone, and its minute or hour starts with `*`.
  spreadMs @5 :Int64 $Recipe.jsonName("jitter_ms");  # The maximum delay of a run's start.
  misfire @6 :UInt8 $Recipe.jsonEnum(["fire_once", "fire_all", "skip"]);
  # What happens to missed fire times.
  mostMissed @7 :UInt32 = 10 $Recipe.jsonName("max_missed");
  toleranceMs @8 :Int64 = 60000 $Recipe.jsonName("misfire_tolerance_ms");
  # A fire time that is noticed later than this is missed.
  startDeadlineMs @9 :Int64;    # An older fire time never starts a run.
  overlap @10 :UInt8 $Recipe.jsonEnum(["allow", "forbid", "replace", "queue"]);
  # What happens to a fire time while a run is active.
  mostActive @11 :UInt32 = 100 $Recipe.jsonName("max_active");
  mostQueued @12 :UInt32 = 10 $Recipe.jsonName("max_queued");
  graceMs @13 :Int64 = 10000 $Recipe.jsonName("worker_grace_ms");
  # How long a lost worker keeps its tasks.
  cancelGraceMs @14 :Int64 = 30000;  # How long a worker has to stop a cancelled task.
  daysKept @15 :UInt32 = 30 $Recipe.jsonName("history_days");
  follows @16 :List(Text);      # Jobs whose finished runs start a run of the same name.
  followRule @17 :UInt8 $Recipe.jsonEnum(.dependencyRules);
  promiseMs @18 :Int64 $Recipe.jsonName("sla_ms");  # A run is overdue this long after it was due.
  parameters @19 :Data;         # For runs that bring none.
  env @20 :List(Variable);      # Environment variables of all tasks.
  secrets @21 :List(Text);      # Secrets of all tasks.
  skipDates @22 :List(Text);    # Dates in the job's zone without a run: YYYY-MM-DD, or MM-DD.
  onFailure @23 :FailureAction;
  jobSet @24 :Text;             # The set of files that `troupe tasks apply` took the job from.
  uniqueKeys @25 :Bool $Recipe.addedIn(5);  # A key starts no second run for `history_days`.
  strictSecrets @26 :Bool $Recipe.addedIn(5);  # Retired: that rule always applies.
  backlog @27 :UInt32 $Recipe.addedIn(7);      # How many runs may wait beyond `max_active`.
  tenantLimit @28 :UInt32 $Recipe.addedIn(9);  # The limit on each tenant's active runs; 0: none.
}

struct FailureAction {
  # Where a failed run is announced. At most one field is set.

  webhook @0 :Text;
  queue @1 :Text;
  topic @2 :Text;
  job @3 :Text;
  receiver @4 :Text $Recipe.addedIn(5);  # A receiver of the trigger recipe.
}

struct JobRecord {
  revision @0 :UInt32;
  paused @1 :Bool;
  deleted @2 :Bool;
  followers @3 :List(Text);
  byProgram @4 :Bool;           # A program's `define` may replace the definition.
  upgraded @5 :Bool;            # The job was defined, or has succeeded, under the rules of 0.9.
}

struct TriggerRecord {
  last @0 :Int64;
  next @1 :Int64;
  active @2 :List(Text);
  queued @3 :List(Int64);
  backfillFrom @4 :Int64;
  backfillUntil @5 :Int64;
  backfillActive @6 :UInt32;
  timer @7 :Text;
  following @8 :List(Text);
  fence @9 :UInt32 = 1;         # of the tasks of new runs: no run that is gone had a higher one
  clockOffset @10 :Int64;       # The sum of the clock steps that `last` takes into account.
  missedUntil @11 :Int64;
  repeatedUntil @12 :Int64;
  steppedAt @13 :Int64;
  step @14 :Int64;
  newestFinished @15 :Text;     # Of the finished runs, the one that began last.
  newestBegun @16 :Int64;
  failing @17 :Bool;
  lastSuccess @18 :Int64;
  catchingUp @19 :Bool;
  backfillNow @20 :Bool;
  backfillForce @21 :Bool;
  backfillUser @22 :Text;
  stoppingUntil @23 :Int64;     # Workers may still run a deleted run's tasks; elapsed time.
  fenceEpoch @24 :UInt32;       # The upper 32 bits of `fence`.
  lostUntil @25 :Int64;         # The end of the newest lost interval; for a job, as of its backfill.
  held @26 :List(Int64);        # Fire times of a lost interval that wait for an operator.
  indexedExecuting @27 :UInt32; # The active runs that are in the job's index, and not in `active`.
  indexedWaiting @28 :UInt32;
  stops @29 :List(Stop);        # In the parent znode: attempts of deleted runs that may still execute.
  overdueAt @30 :Int64;         # When a run or task last missed its SLA; elapsed time.
  unannouncedAt @31 :Int64;     # When a failure last missed its `on_failure`; elapsed time.
  replacedRuns @32 :UInt32;     # Runs that `replace` has cancelled since one succeeded or failed.
  deferred @33 :UInt32;         # The active runs that only wait for RetryLater.
  backlog @34 :BacklogRecord;   # Absent until the job uses its backlog.
  postponed @35 :UInt32;        # The active runs that wait in the backlog's index.
  dueLanes @36 :UInt32;         # The lanes in which such a run waits for its turn.
  deletion @37 :BacklogDeletion;  # Absent unless deleted runs are still stored.
  heldInLine @38 :UInt32;       # The backlog's runs with `wasInLine`.
  heldFromSequence @39 :UInt64;  # With `heldFrom`, the first run that `keepsLine` has not examined.
  hold @40 :BacklogHold;        # Absent unless a restore has yet to hold runs of the backlog.

  struct Stop {
    job @0 :Text;               # The hash of the job's name.
    attempt @1 :Text;           # The hash of the assignment, worker and fence; empty for several.
    until @2 :Int64;            # The end of `cancel_grace`; elapsed time.
  }
}

struct BacklogRecord {
  inLine @0 :UInt32;            # The runs in each state.
  scheduled @1 :UInt32;
  held @2 :UInt32;
  overtook @3 :Bool;            # The run that left last was ahead only through waiting.
  dismissesHeld @4 :Bool;       # The runs from `heldFrom` to `heldUntil` are cancelled, not released.
  lastTurn @5 :Data;            # Retired: for each priority, the tenant that had the last turn.
  sequence @6 :UInt64;          # The last number that a run or a turn has got.
  heldFrom @7 :Int64;           # The start times of the held runs that an operator has decided on.
  heldUntil @8 :Int64;
  restoreEpoch @9 :UInt32;      # The mount's `fenceEpoch` at the last change.
  restored @10 :UInt32;         # The runs that were in line at the last restore.
  restoredAt @11 :Int64;        # Elapsed time.
  bytes @12 :UInt64;            # The approximate size of all runs.
  repairedLast @13 :Bool;       # A repair of `rerun_failed` has taken the last place.
  keepsLine @14 :Bool;          # The decision has no `heldUntil`, and spares runs with `wasInLine`.
}

struct BacklogHold {
  sequence @0 :UInt64;          # It covers the runs up to this number.
  runs @1 :UInt32;              # At most so many of them are not held yet.
  clockOffset @2 :Int64;        # The sum of the clock steps before the restore.
  cursor @3 :Data;              # The key in the backlog's index at which the holding continues.
}

struct BacklogDeletion {
  cutoffs @0 :List(Cutoff);
  cursor @1 :Data;              # The key in the backlog's index at which the removal continues.

  struct Cutoff {
    tenant @0 :Text;
    allTenants @1 :Bool;
    sequence @2 :UInt64;        # The runs up to this number are deleted.
    runs @3 :UInt32;            # Those that are still stored.
  }
}

struct BacklogRun {
  sequence @0 :UInt64;
  time @1 :Int64;               # Since when it is in line, or its start time.
  state @2 :UInt8;              # backlog_state
  priority @3 :Int8;            # -1 if its tasks keep their own.
  rank @4 :UInt8;               # The priority at which it waits.
  isDate @5 :Bool;              # `time` is calendar time, and not elapsed time.
  allowEmpty @6 :Bool;
  parameters @7 :Data;
  tenant @8 :Text;
  key @9 :Text;                 # Only if the run's name is a hash.
  user @10 :Text;
  startId @11 :UInt64;          # As in `RunRecord`.
  wasInLine @12 :Bool;
  # The run is held, and had no start time in the lost interval: it was in line, or booked for later.
  placement @13 :Placement;
}

struct DroppedRecord {          # instants that became no runs, oldest first
  ranges @0 :List(Range);
  runs @1 :List(Text);          # For each range, the dropped run if it is no fire time's.

  struct Range {
    first @0 :Int64;
    last @1 :Int64;
    noticed @2 :Int64;          # when that happened last
    why @3 :UInt8;              # drop_reason
    active @4 :Text;            # a run that was in the way then
    waited @5 :Bool;            # of too_late: for other runs to end
    repeated @6 :Bool;          # They came again after a clock step backwards, and had runs.
    stepSeconds @7 :Int32;      # The clock step forwards that skipped them.
    noRoom @8 :Bool;            # Their runs did not fit the tree or the mount.
    restored @9 :Bool;          # They may have run in a restore's lost interval.
    dismissed @10 :Bool;        # They were held, and an operator has dropped them.
  }
}

struct RunRecord {
  revision @0 :UInt32;
  due @1 :Int64;
  begun @2 :Int64;
  ended @3 :Int64;
  state @4 :UInt8;              # run_state
  cause @5 :UInt8;              # run_cause
  tasks @6 :UInt32;
  over @7 :UInt32;
  failed @8 :UInt32;
  cancelled @9 :UInt32;
  withdrawn @10 :Bool;
  overdue @11 :Bool;            # later than promised, and told
  timer @12 :Text;
  retainedEnd @13 :Int64;       # Set once the run stays beyond `keep_runs`; elapsed time.
  repaired @14 :Int64;          # When a repair last made it active again; elapsed time.
  announced @15 :Bool;          # It had failed before that repair, and no task has died since.
  waiting @16 :Bool;            # It starts no task before its turn.
  overlaps @17 :Bool;           # It belongs to a backfill that does not take turns.
  handlesFailure @18 :Bool;
  released @19 :Int64;          # When it last stopped waiting; elapsed time.
  startedBy @20 :Text;
  repairedBy @21 :Text;
  tenant @22 :Text;
  priority @23 :Int8 = -1;      # The priority that the run was started with.
  deferredTasks @24 :UInt32;    # Its tasks that wait for RetryLater.
  key @25 :Text;                # Only if the run's name is the hash of its key.
  startId @26 :UInt64;          # Identifies the call that has created the run.
  postponedUntil @27 :Int64;    # When a postponed run is due; elapsed time.
  postponedSequence @28 :UInt64;  # 0 if the run is not postponed.
  postponedRank @29 :UInt8;     # The priority at which it waits.
  taskName @30 :Text;           # The name of the run's only task, if this record holds it.
  task @31 :Data;               # That task's `TaskRecord`.
  taskWritten @32 :UInt64;      # The zxid of that task's last change.
  parameters @33 :Data;         # Empty if the run has none, or has the znode `~params`.
  placement @34 :Placement;
  patientUntil @35 :Int64;      # The end of the placement's patience; elapsed time.
}

struct RerunRecord {            # The progress of `rerun_failed`.
  after @0 :Text;               # The last entry of the index of failed runs that was handled.
  requested @1 :Int64;          # Later failures are left out; elapsed time.
  latest @2 :Bool;
  user @3 :Text;
}

struct BulkRecord {             # an operation on a run that takes several transactions
  phase @0 :UInt8;              # bulk_phase
  why @1 :UInt8;                # reason, of a cancellation
  definition @2 :UInt32;        # the cursor: a task of the job's definition,
  position @3 :UInt32;          # and how many of that task and its items are done
  plan @4 :List(UInt8);         # repair_step, for each task of the job's definition
}

struct Attempt {
  number @0 :UInt32;
  fence @1 :UInt64;
  worker @2 :Text;
  assigned @3 :Int64;
  started @4 :Int64;
  ended @5 :Int64;
  why @6 :UInt8;                # reason
  error @7 :Text;
  explanation @8 :Text;
  log @9 :Text;                 # where the worker keeps it
  note @10 :Text;
}

struct TaskRecord {
  state @0 :UInt8;              # task_state
  why @1 :UInt8;                # reason
  definition @2 :UInt32;
  attempt @3 :UInt32;
  losses @4 :UInt32;
  fence @5 :UInt64;
  priority @6 :Int32;
  firstReady @7 :Int64;
  ready @8 :Int64;
  until @9 :Int64;
  heartbeat @10 :Int64;
  before @11 :UInt8;            # task_state
  upstream @12 :UInt32;         # how many there are, and how they ended
  succeeded @13 :UInt32;
  failed @14 :UInt32;
  skipped @15 :UInt32;
  items @16 :UInt32;
  expanded @17 :Bool;
  item @18 :Data;
  progress @19 :Data;
  result @20 :Data;
  place @21 :Text;
  timer @22 :Text;
  attempts @23 :List(Attempt);
  forgiven @24 :UInt32;
  overdue @25 :Bool;            # as of a run
  behind @26 :Bool;             # its items have yet to follow it
  stale @27 :Bool;              # A repair repeats its inputs.
  deferred @28 :Bool;           # It waits for RetryLater.
}

struct HoldingRecord {
  session @0 :UInt64;
  gone @1 :Bool;
  tasks @2 :UInt32;
  load @3 :Int64;
  used @4 :List(Amount);
  apart @5 :List(Text);
  begins @6 :Bool;              # it says when it begins a task
  spread @7 :List(Amount);      # tasks that are spread, by what they are counted with
  users @8 :List(Text);         # The users of access control that `session` belongs to.
  unrestricted @9 :Bool;        # The session has every grant.
  stalledAt @10 :Int64;         # When it last did not start a task in time; elapsed time.
  workingSlots @11 :UInt32;     # The slots that it was using then.
  drainedUntil @12 :Int64;      # The end of an operator's drain; elapsed time.
}

struct HistoryRecord {          # A run in the history. Its times are dates.
  run @0 :Text;
  state @1 :UInt8;              # run_state
  due @2 :Int64;
  begun @3 :Int64;
  ended @4 :Int64;
  revision @5 :UInt32;
  taskCount @6 :UInt32;
  overdue @7 :Bool;
  priority @8 :Int8 = -1;
  startedBy @9 :Text;
  repairedBy @10 :Text;
  key @11 :Text;                # Only if the run's name is the hash of its key.
  tenant @12 :Text;
  keyUntil @13 :Int64;          # The end of an evicted run's `keep_runs`; elapsed time.
  startId @14 :UInt64;          # Only if the run holds its key.
  tasks @15 :List(HistoryTask);
  hasMoreTasks @16 :Bool;       # `tasks` omits some, or all.
  placement @17 :Placement;     # A key record has none.
}

struct HistoryTask {
  name @0 :Text;
  state @1 :UInt8;              # task_state
  why @2 :UInt8;                # reason
  overdue @3 :Bool;
  attemptCount @4 :UInt32;
  firstReady @5 :Int64;
  attempts @6 :List(Attempt);
}

struct ClassRecord {
  demand @0 :Demand;
  weight @1 :UInt32;
  obstacle @2 :Text;
  job @3 :Text;
  overtaken @4 :Bool;           # The last start went to a lower priority that had waited longer.
  hasPlacement @5 :Bool;        # `demand` includes the placement of a run.
  patient @6 :Bool;             # Only a worker with the lowest of the costs fits.
}

struct PoolRecord {
  limit @0 :UInt32;
  used @1 :UInt32;
  paused @2 :Bool;
}

struct AskedRecord {            # what a session's newest changing calls were answered
  answers @0 :List(Answer);

  struct Answer {
    request @0 :UInt64;
    results @1 :Data;           # a message whose root is the call's results
  }
}

struct AnyCall {
  # The parameters of every changing method begin with this.

  call @0 :Recipe.CallOptions;
}
