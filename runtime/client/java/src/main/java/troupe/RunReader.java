package troupe;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;
import troupe.AwaitedRuns.EndedRun;
import troupe.api.Tasks;
import troupe.api.Tasks.DescribeTaskResult;
import troupe.api.Tasks.RunFactsState;

/** The waits and reads of one call of a run's handle, which share its timeout. */
final class RunReader {
  /** Up to this size, reading a run's tasks is cheaper than describeJob, which reads all runs. */
  private static final int SMALL_RUN_TASKS = 8;
  /** After its deadline, a wait takes at most so long for a last check of the run. */
  private static final Duration LAST_CHECK = Duration.ofSeconds(1);

  private final RunHandle run;
  private final JobHandle job;
  private final Deadline deadline;

  RunReader(RunHandle run, Deadline deadline) {
    this.run = run;
    job = run.job;
    this.deadline = deadline;
  }

  /** Returns a run that has a summary. */
  EndedRun awaitEnd() {
    while (true) {
      EndedRun ended = deadline.hasPassed() ? null : job.monitor.await(run, deadline);
      if (ended == null) return lastCheck();
      if (ended.summary() == null) ended = readRun(); // Only describeRun says why.
      if (ended.summary().state() != RunFactsState.ACTIVE) return ended;
      new Signal().await(Deadline.min(Outage.PAUSE, deadline.remaining())); // It has just started.
    }
  }

  /** Returns the run if it has ended. Otherwise the exception says what the run waits for. */
  private EndedRun lastCheck() {
    var done = new Signal();
    var check = new FutureTask<>(() -> inTurn(run::describe));
    job.monitor.transport.threads.execute(() -> {
      check.run();
      done.set();
    });
    try {
      if (!done.await(LAST_CHECK)) throw unanswered(job.monitor.outage);
      var found = RunMonitor.outcome(check);
      if (found.summary().state() != RunFactsState.ACTIVE) return new EndedRun(found);
      throw timedOut(RunHandle.Status.of(found).waiting());
    } catch (TroupeException error) {
      throw error.isOutage() ? unanswered(error) : error;
    } finally {
      check.cancel(true);
    }
  }

  /** Adds the list of tasks to an ended run. It waits again if a repair has come first. */
  private EndedRun withTasks(EndedRun reply) {
    EndedRun ended = reply;
    while (ended.tasks() == null) {
      ended = readRun();
      if (ended.summary().state() == RunFactsState.ACTIVE) ended = awaitEnd();
    }
    return ended;
  }

  private EndedRun readRun() {
    return new EndedRun(read(run::describe));
  }

  /** Waits for the run's end. Returns the task, or throws the reason why it has no result. */
  NamedTask finishedTask(String wanted) {
    EndedRun ended = awaitEnd();
    try {
      return select(ended, wanted);
    } catch (TroupeException.NoNode missing) { // The run may just have been archived or deleted.
      return select(awaitEnd(), wanted);
    }
  }

  /** An item can fail after its fan-out was marked as succeeded or skipped. */
  NamedTask item(String name) {
    DescribeTaskResult details = task(name);
    if (List.of("succeeded", "skipped").contains(details.state())) {
      return new NamedTask(name, details);
    }
    throw missingResult(withTasks(awaitEnd()), name, details);
  }

  private DescribeTaskResult task(String task) {
    return read(() -> job.tasks.describeTask(paramsOf(task)));
  }

  private DescribeTaskResult taskIgnoringResult(String task) {
    return read(() -> TaskResults.describeIgnoringResult(job.tasks, paramsOf(task)));
  }

  private Tasks.DescribeTaskParams paramsOf(String task) {
    return new Tasks.DescribeTaskParams().job(job.id.name()).run(run.name()).task(task);
  }

  private NamedTask select(EndedRun reply, String wanted) {
    NamedTask last = reply.finalTask();
    if (last != null && last.details().state().equals("succeeded")
        && (wanted == null || wanted.equals(last.name()))) {
      return last;
    }
    RunFactsState state = reply.summary().state();
    boolean needsTasks =
        state == RunFactsState.FAILED || (state == RunFactsState.SUCCEEDED && wanted == null);
    EndedRun ended = needsTasks ? withTasks(reply) : reply;
    if (wanted == null || ended.summary().archived()) requireSuccess(ended, wanted);
    if (ended.summary().evicted()) {
      throw new TroupeException.NoResult(run + " has succeeded, but has moved to the history "
          + "early, because the scheduler was short of room; read results sooner, or raise the "
          + "job's quota, max_mount_bytes or tree.max_bytes");
    }
    if (ended.summary().archived()) {
      throw new TroupeException.NoResult(run + " has succeeded, but has moved to the history, "
          + "which keeps no results; read them sooner, or raise the option keep_runs");
    }
    String name = wanted != null ? wanted : finalTask(ended);
    DescribeTaskResult details = task(name);
    if (details.state().equals("succeeded") || isPartlySkipped(name, details)) {
      return new NamedTask(name, details);
    }
    throw missingResult(ended, name, details);
  }

  /** One skipped item makes a fan-out skipped. If it never began, its rule has skipped all. */
  private boolean isPartlySkipped(String name, DescribeTaskResult details) {
    return details.state().equals("skipped") && details.items() > 0
        && !taskIgnoringResult(name + "~0").reason().equals("upstream_rule");
  }

  private TroupeException missingResult(
      EndedRun ended, String name, DescribeTaskResult details) {
    requireSuccess(ended, name);
    return new TroupeException.NoResult(
        "task " + name + " of " + run + " is " + details.state() + ", so it has no result");
  }

  private void requireSuccess(EndedRun ended, String wanted) {
    if (ended.summary().state() == RunFactsState.SUCCEEDED) return;
    if (ended.summary().state() == RunFactsState.CANCELLED) {
      throw new TroupeException.RunCancelled(run + " was cancelled");
    }
    Tasks.TaskFacts dead = ended.tasks().stream()
        .filter(task -> task.state().equals("dead") && !task.reason().equals("upstream_rule"))
        .reduce((first, next) -> next.task().equals(wanted) ? next : first).orElse(null);
    if (dead == null) { // The list of a large run is incomplete.
      throw new TroupeException.RunFailed(run + " has failed; see `troupe tasks logs "
          + job.id.name() + " " + run.name() + "`", "", "");
    }
    String error;
    try {
      error = taskIgnoringResult(dead.task()).error();
    } catch (TroupeException.NoNode archived) { // The history has only the start of the message.
      var attempts = dead.attempts();
      error = attempts.isEmpty() ? "" : attempts.get(attempts.size() - 1).error();
    }
    if (error.isEmpty()) error = failureReason(dead);
    throw new TroupeException.RunFailed(
        "task " + dead.task() + " of " + run + " has failed: " + error, dead.task(), error);
  }

  private String finalTask(EndedRun ended) {
    if (ended.tasks().size() == 1 && ended.summary().tasks() == 1) {
      return ended.tasks().get(0).task();
    }
    List<Tasks.Task> graph = graph(ended);
    var names = new TreeSet<>(graph.stream().map(task -> task.name()).toList());
    for (Tasks.Task task : graph) {
      if (task.dependsOn() != null) task.dependsOn().forEach(names::remove);
    }
    if (names.isEmpty()) throw new TroupeException.NoNode("no_node", run + " is being deleted");
    if (names.size() == 1) return names.first();
    throw new TroupeException.NoResult(run + " has " + names.size() + " final tasks; name one, "
        + "such as " + names.first() + " or " + names.higher(names.first()));
  }

  /** Returns the names and dependencies of the run's tasks, without the items of fan-outs. */
  private List<Tasks.Task> graph(EndedRun ended) {
    if (ended.summary().tasks() > SMALL_RUN_TASKS) {
      return read(() -> job.tasks.describeJob(new Tasks.DescribeJobParams().job(job.id.name())
          .revision(ended.summary().revision()))).definition().tasks();
    }
    return ended.tasks().stream().map(Tasks.TaskFacts::task).filter(name -> !name.contains("~"))
        .map(name -> new Tasks.Task().name(name).dependsOn(taskIgnoringResult(name).dependsOn()))
        .toList();
  }

  /** Explains a dead task that has no error message. */
  private static String failureReason(Tasks.TaskFacts dead) {
    if (dead.attempts().isEmpty()) return dead.reason();
    Tasks.AttemptFacts attempt = dead.attempts().get(dead.attempts().size() - 1);
    String last = attempt.reason();
    if (last.equals("attempts_exhausted")) { // Only the loss of its worker ends an attempt so.
      return "the worker " + attempt.worker() + " was lost during the last attempt, and max_losses "
          + "allows no more; check whether the task crashes or blocks the worker's process";
    }
    String verb = last.endsWith("_timeout") ? "timed out" : "ended";
    return dead.reason() + "; the last attempt " + verb + " (" + last + ")";
  }

  private <T> T read(Supplier<T> call) {
    return new Outage("the wait for " + run).retry(() -> inTurn(call), error -> {
      if (deadline.hasPassed()) throw unanswered(error);
    });
  }

  private <T> T inTurn(Supplier<T> call) {
    try {
      long limit = deadline.remaining().plus(LAST_CHECK).toNanos();
      if (!job.monitor.reads.tryAcquire(limit, NANOSECONDS)) throw unanswered(job.monitor.outage);
    } catch (InterruptedException interruption) {
      throw TroupeException.Interrupted.restoringStatus();
    }
    try {
      return call.get();
    } finally {
      job.monitor.reads.release();
    }
  }

  /** {@code outage} may be null. */
  private TroupeException unanswered(TroupeException outage) {
    return timedOut(outage == null ? "no member has answered in time"
        : "no member answers: " + outage.getMessage());
  }

  private TroupeException timedOut(String reason) {
    return new TroupeException.RunTimeout("the wait for " + run + " has timed out, which does not "
        + "stop the run" + (reason.isEmpty() ? "" : " (" + reason + ")")
        + "; wait again, or cancel it");
  }
}
