package troupe;

import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;
import troupe.api.Tasks;

/** The optional settings of a job with one task, for {@link JobHandle#define}. */
public final class JobOptions {
  // All libraries make the same definition, so programs in several languages can share a job.
  private static final String TASK_NAME = "main";
  private int maxActive = 3000; // The scheduler's limit.
  private int backlog = 100_000;
  private Integer tenantLimit;
  private Integer maxAttempts;
  private Duration backoff;
  private Duration maxBackoff;
  private String pool;
  private boolean uniqueKeys;
  private Tasks.FailureAction onFailure;
  private Duration timeout = Duration.ZERO;
  private Duration totalTimeout = Duration.ZERO;
  private BiConsumer<Tasks.Job, Tasks.Task> customizer = (job, task) -> {};

  /** Has the default settings. */
  public JobOptions() {}

  /** Limits one attempt; by default unlimited. */
  public JobOptions timeout(Duration value) {
    timeout = limit("timeout", value);
    return this;
  }

  /** Limits all attempts with their waits; by default unlimited. */
  public JobOptions totalTimeout(Duration value) {
    totalTimeout = limit("totalTimeout", value);
    return this;
  }

  /** By default 3. */
  public JobOptions maxAttempts(int value) {
    maxAttempts = value;
    return this;
  }

  /** Bounds the pause before the first retry; by default 1 s. */
  public JobOptions backoff(Duration value) {
    backoff = checked("backoff", value);
    return this;
  }

  /** Each retry doubles the bound of the pause up to this; by default a minute, or backoff. */
  public JobOptions maxBackoff(Duration value) {
    maxBackoff = checked("maxBackoff", value);
    return this;
  }

  /** Makes the task count against the limit that {@code troupe tasks pool} sets. */
  public JobOptions pool(String name) {
    pool = name;
    return this;
  }

  /** Keeps a key from starting a second run for 30 days. */
  public JobOptions uniqueKeys(boolean value) {
    uniqueKeys = value;
    return this;
  }

  /** Says where a failed run is announced, as in {@code new FailureAction().queue("failures")}. */
  public JobOptions onFailure(Tasks.FailureAction action) {
    onFailure = action;
    return this;
  }

  /** Sets how many runs can be active at once; by default 3,000. */
  public JobOptions maxActive(int value) {
    maxActive = value;
    return this;
  }

  /** Sets how many runs can wait beyond {@code maxActive}; by default 100,000. */
  public JobOptions backlog(int value) {
    backlog = value;
    return this;
  }

  /** Sets how many runs each tenant can have active. Its other runs wait in the backlog. */
  public JobOptions tenantLimit(int value) {
    if (value <= 0) { // The server would take zero for no limit.
      throw new TroupeException("bad_request", "the job's tenantLimit is " + value
          + "; pass a positive number, or omit it for no limit");
    }
    tenantLimit = value;
    return this;
  }

  /** Lets a function set any other key of the job or of its task. */
  public JobOptions customize(BiConsumer<Tasks.Job, Tasks.Task> function) {
    customizer = function;
    return this;
  }

  private static Duration checked(String name, Duration value) {
    if (!value.isNegative()) return value;
    throw new TroupeException("bad_request", "the job's " + name + " " + value + " is negative");
  }

  /** The server would take zero for no limit. */
  private static Duration limit(String name, Duration value) {
    if (!value.isZero()) return checked(name, value);
    throw new TroupeException("bad_request",
        "the job's " + name + " is zero; pass a positive time, or omit it for no limit");
  }

  Tasks.Job toJob(String name) {
    var task = new Tasks.Task().name(TASK_NAME).timeoutMs(Deadline.millisUp(timeout))
        .totalTimeoutMs(Deadline.millisUp(totalTimeout));
    if (maxAttempts != null) task.maxAttempts(maxAttempts);
    if (backoff != null) task.backoffMs(Deadline.millisUp(backoff));
    if (maxBackoff != null) task.maxBackoffMs(Deadline.millisUp(maxBackoff));
    if (pool != null) task.pool(pool);
    var job = new Tasks.Job().name(name).tasks(List.of(task)).maxActive(maxActive).backlog(backlog);
    if (tenantLimit != null) job.tenantLimit(tenantLimit);
    if (uniqueKeys) job.uniqueKeys(true);
    if (onFailure != null) job.onFailure(onFailure);
    customizer.accept(job, task);
    requireUncappedDurations(name, task);
    return job;
  }

  /** The server cannot tell a maxBackoff of a minute from its default. */
  private static void requireUncappedDurations(String name, Tasks.Task task) {
    if (exceeds(task.backoffMs(), task.maxBackoffMs())) {
      throw new TroupeException("bad_request", "job " + name + " has a backoff of "
          + task.backoffMs() + " ms, above its maxBackoff of " + task.maxBackoffMs()
          + " ms; raise or omit maxBackoff");
    }
    if (exceeds(task.timeoutMs(), task.totalTimeoutMs()) && task.totalTimeoutMs() != 0) {
      throw new TroupeException("bad_request", "job " + name + " has a timeout of "
          + task.timeoutMs() + " ms, above its totalTimeout of " + task.totalTimeoutMs()
          + " ms; raise totalTimeout, or omit timeout");
    }
  }

  /** Returns false if either value is omitted. */
  private static boolean exceeds(Long value, Long limit) {
    return value != null && limit != null && value > limit;
  }
}
