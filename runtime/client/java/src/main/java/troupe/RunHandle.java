package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import troupe.api.Tasks;
import troupe.api.Tasks.DescribeRunResult;
import troupe.api.Tasks.RunFactsState;

/** A run of a job. Threads may share it. A null timeout sets no limit. */
public final class RunHandle {
  private static final Pattern PLAIN_KEY = Pattern.compile("[a-zA-Z0-9_-]{1,64}");

  final JobHandle job;
  volatile boolean isNew; // It is set before `start` returns the handle.
  private final String key;
  private final String name;

  /**
   * The state of a run at one moment.
   *
   * @param state ACTIVE until the run has ended
   * @param waiting why an active run executes no task, or an empty string
   * @param progress the last argument of {@link Task#progress} in an executing task
   */
  public record Status(RunFactsState state, String waiting, byte[] progress) {}

  RunHandle(JobHandle job, String key) {
    this.job = job;
    this.key = key;
    name = PLAIN_KEY.matcher(key).matches() ? "k-" + key : "h-" + hashOf(key);
  }

  private static String hashOf(String key) {
    try {
      byte[] hash = MessageDigest.getInstance("SHA-256").digest(key.getBytes(UTF_8));
      return HexFormat.of().formatHex(hash, 0, 16);
    } catch (NoSuchAlgorithmException error) {
      throw new AssertionError("every Java platform has SHA-256", error);
    }
  }

  /** Returns the key from which {@link JobHandle#run} makes the handle again. */
  public String key() {
    return key;
  }

  /** Returns the run's name for workers and for {@link Tasks}. */
  public String name() {
    return name;
  }

  /**
   * Whether the start that returned this handle has created the run. It is false if the key had a
   * run already, whose options then still apply.
   */
  public boolean isNew() {
    return isNew;
  }

  /** Reads the run's current state, and does not wait for its end. */
  public Status status() {
    var run = describe();
    return new Status(run.summary().state(), run.waiting(), run.progress());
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
    return within(timeout, end -> new RunReader(this, end).awaitEnd().summary().state());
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
   * one. Throws RunFailed or RunCancelled, unless the named task has succeeded. It also throws
   * NoResult, and IncompleteResult for a result that is cut or masked.
   */
  public byte[] result(String task, Duration timeout) throws InterruptedException {
    return within(timeout, end -> new RunReader(this, end).results(task, false)).get(0);
  }

  /**
   * Like {@code result}, but returns one result for each item of a fanned-out task, in order. An
   * item that was skipped or marked as succeeded has an empty result.
   */
  public List<byte[]> results(String task, Duration timeout) throws InterruptedException {
    return within(timeout, end -> new RunReader(this, end).results(task, true));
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

  /**
   * Gives a run that waits or executes another priority, from 0 to 9, highest first. A waiting run
   * keeps its age. NoNode means that the run has ended, or does not exist.
   */
  public void setPriority(int priority) {
    job.tasks.control(new Tasks.ControlParams().action(Tasks.ControlParamsAction.SET_PRIORITY)
        .job(job.id.name()).run(name()).priority(JobHandle.checkedPriority(priority)));
  }

  /** Deletes the run with its results, and stops its tasks. Its key can then start a run. */
  public void delete() {
    job.tasks.control(new Tasks.ControlParams().action(Tasks.ControlParamsAction.DELETE_RUN)
        .job(job.id.name()).run(name()));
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

  static <T> T within(Duration timeout, Function<Deadline, T> action) throws InterruptedException {
    try {
      return action.apply(Deadline.after(timeout != null ? timeout : Deadline.FOREVER));
    } catch (TroupeException.Interrupted interrupted) {
      throw interrupted.clearingStatus();
    }
  }
}
