package troupe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import troupe.api.Tasks;
import troupe.api.Tasks.DescribeRunResult;
import troupe.api.Tasks.DescribeTaskResult;
import troupe.api.Tasks.RunFactsState;

/** A run of a job. Threads may share it. A null timeout sets no limit. */
public final class RunHandle {
  /** Up to this size, reading a run's tasks is cheaper than describeJob, which reads all runs. */
  private static final int SMALL_RUN_TASKS = 8;

  final JobHandle job;
  private final String key;

  private record NamedTask(String name, DescribeTaskResult details) {
    boolean isFannedOut() {
      return TaskResults.isFannedOut(details);
    }

    byte[] checkedResult(RunHandle run) {
      return TaskResults.checkedResult(details, "task " + name + " of " + run);
    }
  }

  RunHandle(JobHandle job, String key) {
    this.job = job;
    this.key = key;
  }

  /** Returns the key from which {@link JobHandle#run} makes the handle again. */
  public String key() {
    return key;
  }

  /** Returns the run's name for workers and for {@link Tasks}. */
  public String name() {
    return "k-" + key;
  }

  @Override
  public String toString() {
    return "run " + name() + " of job " + job.id.name();
  }

  /** Waits for the run's end without a limit. */
  public RunFactsState await() throws InterruptedException {
    return await(null);
  }

  /**
   * Waits for the run's end, also across outages. RunTimeout and an interruption leave the run
   * going. NoNode means that the run does not exist.
   */
  public RunFactsState await(Duration timeout) throws InterruptedException {
    return within(timeout, reader -> reader.awaitEnd().summary().state());
  }

  /** Waits without a limit for the result of the only final task. */
  public byte[] result() throws InterruptedException {
    return result(null, null);
  }

  /** Waits for the result of the only final task. */
  public byte[] result(Duration timeout) throws InterruptedException {
    return result(null, timeout);
  }

  /**
   * Waits as {@code await} does, and returns the result of a task, or for null of the only final
   * one. Throws RunFailed or RunCancelled, unless the named task has succeeded, and NoResult. A
   * cut result causes a warning; see {@link #isCut}.
   */
  public byte[] result(String task, Duration timeout) throws InterruptedException {
    NamedTask found = within(timeout, reader -> reader.finishedTask(task));
    if (!found.isFannedOut()) return found.checkedResult(this);
    throw new TroupeException.NoResult("task " + found.name() + " of " + this
        + " is fanned out; call `results`, or name an item such as " + found.name() + "~0");
  }

  /**
   * Like {@code result}, but returns one result for each item of a fanned-out task, in order. An
   * item that was skipped or marked as succeeded has an empty result.
   */
  public List<byte[]> results(String task, Duration timeout) throws InterruptedException {
    return within(timeout, reader -> {
      NamedTask found = reader.finishedTask(task);
      if (!found.isFannedOut()) return List.of(found.checkedResult(this));
      var results = new ArrayList<byte[]>();
      for (int index = 0; index < found.details().items(); index++) {
        results.add(reader.item(found.name() + "~" + index).checkedResult(this));
      }
      return results;
    });
  }

  /** Whether {@code troupe worker} has cut this result of a command at the size limit. */
  public static boolean isCut(byte[] result) {
    return TaskResults.cutReason(result).isPresent();
  }

  /** Cancels the run, unless it has ended. {@code await} returns once its tasks have stopped. */
  public void cancel() {
    try {
      job.tasks.control(new Tasks.ControlParams().action(Tasks.ControlParamsAction.CANCEL_RUN)
          .job(job.id.name()).run(name()));
    } catch (TroupeException.NoNode missingOrArchived) {
      describe();
    }
  }

  /** Returns a result that has a summary. */
  DescribeRunResult describe() {
    String reason;
    try {
      var found = job.tasks.describeRun(
          new Tasks.DescribeRunParams().job(job.id.name()).run(name()));
      if (found.summary() != null) return found;
      reason = found.text().strip(); // It says why the run was dropped.
    } catch (TroupeException.NoNode missing) {
      reason = missing.getMessage();
    }
    String hint =
        key.startsWith("k-") ? "; if " + key + " is the run's name, pass its key without `k-`" : "";
    throw new TroupeException.NoNode("no_node", this + " was deleted, has expired, was lost in a "
        + "restore or was never started (" + reason + ")" + hint);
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

  private <T> T within(Duration timeout, Function<Reader, T> action) throws InterruptedException {
    try {
      return action.apply(new Reader(Deadline.after(timeout != null ? timeout : Deadline.FOREVER)));
    } catch (TroupeException.Interrupted interrupted) {
      throw interrupted.clearingStatus();
    }
  }

  /** The reads of one call, which share its timeout. */
  private final class Reader {
    private final RunHandle run = RunHandle.this;
    private final Deadline deadline;

    Reader(Deadline deadline) {
      this.deadline = deadline;
    }

    DescribeRunResult awaitEnd() {
      return job.monitor.await(run, deadline).orElseThrow(this::timedOut);
    }

    /** Waits for the run's end. Returns the task, or throws the reason why it has no result. */
    NamedTask finishedTask(String wanted) {
      DescribeRunResult ended = awaitEnd();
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
      throw missingResult(awaitEnd(), name, details);
    }

    private DescribeTaskResult task(String task) {
      return read(() -> job.tasks.describeTask(
          new Tasks.DescribeTaskParams().job(job.id.name()).run(name()).task(task)));
    }

    private NamedTask select(DescribeRunResult ended, String wanted) {
      if (wanted == null || ended.summary().archived()) requireSuccess(ended, wanted);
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
          && !task(name + "~0").reason().equals("upstream_rule");
    }

    private TroupeException missingResult(
        DescribeRunResult ended, String name, DescribeTaskResult details) {
      requireSuccess(ended, name);
      return new TroupeException.NoResult(
          "task " + name + " of " + run + " is " + details.state() + ", so it has no result");
    }

    private void requireSuccess(DescribeRunResult ended, String wanted) {
      if (ended.summary().state() == RunFactsState.SUCCEEDED) return;
      if (ended.summary().state() == RunFactsState.CANCELLED) {
        throw new TroupeException.RunCancelled(run + " was cancelled");
      }
      Tasks.TaskFacts dead = ended.tasks().stream()
          .filter(task -> task.state().equals("dead") && !task.reason().equals("upstream_rule"))
          .reduce((first, next) -> next.task().equals(wanted) ? next : first).orElse(null);
      if (dead == null) { // The list of a large run is incomplete.
        throw new TroupeException.RunFailed(run + " has failed; see `troupe tasks logs "
            + job.id.name() + " " + name() + "`", "", "");
      }
      String error;
      try {
        error = task(dead.task()).error();
      } catch (TroupeException.NoNode archived) { // The history has only the start of the message.
        var attempts = dead.attempts();
        error = attempts.isEmpty() ? "" : attempts.get(attempts.size() - 1).error();
      }
      if (error.isEmpty()) error = failureReason(dead);
      throw new TroupeException.RunFailed(
          "task " + dead.task() + " of " + run + " has failed: " + error, dead.task(), error);
    }

    private String finalTask(DescribeRunResult ended) {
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
    private List<Tasks.Task> graph(DescribeRunResult ended) {
      if (ended.summary().tasks() > SMALL_RUN_TASKS) {
        return read(() -> job.tasks.describeJob(new Tasks.DescribeJobParams().job(job.id.name())
            .revision(ended.summary().revision()))).definition().tasks();
      }
      return ended.tasks().stream().map(Tasks.TaskFacts::task).filter(name -> !name.contains("~"))
          .map(name -> new Tasks.Task().name(name).dependsOn(task(name).dependsOn())).toList();
    }

    private <T> T read(Supplier<T> call) {
      return new Outage("the wait for " + run).retry(call, error -> {
        if (deadline.hasPassed()) throw timedOut();
      });
    }

    private TroupeException timedOut() {
      return new TroupeException.RunTimeout("the wait for " + run
          + " has timed out, which does not stop the run; wait again, or cancel it");
    }
  }
}
