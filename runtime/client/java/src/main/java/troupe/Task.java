package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.PrintStream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import troupe.api.Codec;
import troupe.api.Tasks;

/** One attempt of a task, as its handler sees it. Any thread may use it. */
public final class Task {
  private static final int MAX_PROGRESS_BYTES = 4 << 10; // The scheduler keeps less.

  final AtomicReference<byte[]> unsentProgress = new AtomicReference<>();
  volatile Tasks.TaskDetails details; // Null if the worker could not read them.
  volatile boolean isCancelled;
  volatile boolean hasSeenCancellation;
  volatile List<byte[]> items = List.of();
  volatile Secrets secrets = Secrets.NONE;
  volatile PrintStream log; // It is set before the handler starts.
  private final Worker worker;
  private final Tasks.Assignment assignment;

  Task(Worker worker, Tasks.Assignment assignment) {
    this.worker = worker;
    this.assignment = assignment;
  }

  /** Returns the names, the attempt's number and fencing token, the fire time, date and item. */
  public Tasks.Assignment assignment() {
    return assignment;
  }

  /** Returns the payload, decoded as UTF-8. */
  public String text() {
    return new String(assignment.payload(), UTF_8);
  }

  /** Returns the job's variables, overridden by the task's. */
  public Map<String, String> env() {
    return assignment.env().stream()
        .collect(Collectors.toUnmodifiableMap(Tasks.Variable::name, Tasks.Variable::value));
  }

  /** Returns the secrets by name. Their values are masked in the log, result, items and errors. */
  public Map<String, String> secrets() {
    return secrets.values;
  }

  /** Returns the task's log. A write never waits for the network, and may replace older output. */
  public PrintStream log() {
    return log;
  }

  /** Returns the parameters of the run. */
  public byte[] parameters() {
    return details().parameters().clone();
  }

  /** Returns the key that the run was started with, or an empty string. */
  public String key() {
    String run = assignment.run();
    return run.startsWith("k-") ? run.substring("k-".length()) : details().key();
  }

  /** Returns the tenant of the run, or an empty string. */
  public String tenant() {
    return details().tenant();
  }

  /** Sets the progress in UTF-8. */
  public void progress(String text) {
    progress(text.getBytes(UTF_8));
  }

  /**
   * Sets a short value for {@link RunHandle#status}, with its secrets masked. It never waits for
   * the network: the worker sends the newest value about once a second.
   */
  public void progress(byte[] value) {
    byte[] masked = secrets.mask(value);
    unsentProgress.set(Arrays.copyOf(masked, Math.min(masked.length, MAX_PROGRESS_BYTES)));
  }

  /**
   * Reads the result of an upstream task. Throws IncompleteResult if it is cut or masked, and
   * NoResult for a fanned-out task, which needs {@link #resultsOf}.
   */
  public byte[] resultOf(String task) {
    return upstream(task, false).get(0);
  }

  /**
   * Reads one result for each item of an upstream task, or its only one if it has no fan-out. An
   * item that has not succeeded has an empty result.
   */
  public List<byte[]> resultsOf(String task) {
    return upstream(task, true);
  }

  private List<byte[]> upstream(String task, boolean items) {
    var query = new Tasks.ReadResultsParams().job(assignment.job()).runs(List.of(assignment.run()))
        .task(task).items(items).upstream(true);
    return TaskResults.read(query, page -> worker.call(tasks -> tasks.readResults(page))).stream()
        .map(TaskResults::resultIn).toList();
  }

  /** Sets the items for the tasks that fan out over this one. */
  public void setItems(List<byte[]> value) {
    items = List.copyOf(value);
  }

  /** Whether the task is cancelled, timed out or reassigned, or its worker_grace has ended. */
  public boolean isCancelled() {
    if (!isCancelled) return false;
    hasSeenCancellation = true;
    return true;
  }

  private Tasks.TaskDetails details() {
    return details != null ? details : readDetails();
  }

  /** Reads this task's current details. */
  Tasks.TaskDetails readDetails() {
    var params = new Tasks.DescribeTaskParams().job(assignment.job()).run(assignment.run())
        .task(assignment.task());
    Tasks.DescribeTaskResult found;
    try {
      found = worker.call(tasks -> tasks.describeTask(params));
    } catch (TroupeException.IncompleteResult incomplete) {
      // Only a server that has this error knows the field.
      found = worker.call(tasks -> tasks.describeTask(params.withoutResult(true)));
    }
    // Both types have the same fields.
    return Codec.decode(Codec.encode(found), Tasks.TaskDetails.class);
  }
}
