package troupe;

import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;
import troupe.api.Codec;
import troupe.api.Tasks;

/** The optional settings of a job with one task, for {@link JobHandle#define}. */
public final class JobOptions {
  // All libraries make the same definition, so programs in several languages can share a job.
  private static final String TASK_NAME = "main";
  private static final long DEFAULT_MAX_BACKOFF_MS = 60_000;
  private int maxActive = 3000; // The scheduler's limit.
  private int backlog = 100_000;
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
    timeout = checked("timeout", value);
    return this;
  }

  /** Limits all attempts with their waits; by default unlimited. */
  public JobOptions totalTimeout(Duration value) {
    totalTimeout = checked("totalTimeout", value);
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

  /** Each retry doubles the bound of the pause up to this; by default a minute. */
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

  /** Lets a function set any other key of the job or of its task. */
  public JobOptions customize(BiConsumer<Tasks.Job, Tasks.Task> function) {
    customizer = function;
    return this;
  }

  private static Duration checked(String name, Duration value) {
    if (!value.isNegative()) return value;
    throw new TroupeException("bad_request", "the job's " + name + " " + value + " is negative");
  }

  Tasks.Job toJob(String name) {
    var task = new Tasks.Task().name(TASK_NAME).timeoutMs(Deadline.millisUp(timeout))
        .totalTimeoutMs(Deadline.millisUp(totalTimeout));
    if (maxAttempts != null) task.maxAttempts(maxAttempts);
    if (backoff != null) task.backoffMs(Deadline.millisUp(backoff));
    if (maxBackoff != null) task.maxBackoffMs(Deadline.millisUp(maxBackoff));
    if (pool != null) task.pool(pool);
    var job = new Tasks.Job().name(name).tasks(List.of(task)).maxActive(maxActive).backlog(backlog);
    if (uniqueKeys) job.uniqueKeys(true);
    if (onFailure != null) job.onFailure(onFailure);
    customizer.accept(job, task);
    warnOfCappedDurations(name, task);
    return job;
  }

  private static void warnOfCappedDurations(String name, Tasks.Task task) {
    record Fields(long backoffMs, Long maxBackoffMs, long timeoutMs, long totalTimeoutMs) {}
    Fields fields = Codec.decode(Codec.encode(task), Fields.class);
    if (fields.totalTimeoutMs() > 0 && fields.timeoutMs() > fields.totalTimeoutMs()) {
      Transport.LOG.log(WARNING, "job " + name + " has a timeout of " + fields.timeoutMs()
          + " ms, but its task ends after " + fields.totalTimeoutMs() + " ms; raise totalTimeout");
    }
    long limit = fields.maxBackoffMs() == null ? DEFAULT_MAX_BACKOFF_MS : fields.maxBackoffMs();
    if (fields.backoffMs() <= limit) return;
    Transport.LOG.log(WARNING, "job " + name + " has a backoff of " + fields.backoffMs()
        + " ms, but its retries wait at most " + limit + " ms; raise maxBackoff");
  }
}
