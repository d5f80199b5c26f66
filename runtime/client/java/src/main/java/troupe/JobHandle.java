package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import troupe.api.Caller;
import troupe.api.Tasks;

/** A job of the scheduler. Threads may share it. {@link Tasks} has its other methods. */
public final class JobHandle {
  final Id id;
  final Tasks tasks;
  final RunMonitor monitor;

  /** A null component is the default one. */
  record Id(String component, String name) {}

  /** The optional settings of a run. */
  public static final class StartOptions {
    private String key;
    private Integer priority;

    /** If the key has a run already, {@code start} returns that run unchanged. Default: random. */
    public StartOptions key(String value) {
      key = value;
      return this;
    }

    /** From 0 to 9, highest first. It replaces the priorities of the run's tasks. */
    public StartOptions priority(int value) {
      if (value < 0 || value > 9) {
        throw new TroupeException("bad_request",
            "the priority " + value + " is invalid; pass 0 (lowest) to 9 (highest)");
      }
      priority = value;
      return this;
    }
  }

  JobHandle(Caller client, RunMonitor monitor, String component, String name) {
    id = new Id(component, name);
    tasks = new Tasks(client, component);
    this.monitor = monitor;
  }

  /** Starts a run with parameters in UTF-8. */
  public RunHandle start(String parameters) {
    return start(parameters, new StartOptions());
  }

  /** Starts a run with parameters in UTF-8, and a key or a priority. */
  public RunHandle start(String parameters, StartOptions options) {
    return start(parameters.getBytes(UTF_8), options);
  }

  /**
   * Starts a run. Empty parameters mean those of the job. After OutcomeUnknown, start the run again
   * with the {@code key} of the exception's {@link TroupeException#problem}.
   */
  public RunHandle start(byte[] parameters, StartOptions options) {
    RunHandle run = run(options.key != null ? options.key : UUID.randomUUID().toString());
    var request = new Tasks.StartRunParams().job(id.name()).key(run.key()).parameters(parameters);
    if (options.priority != null) request.priority(options.priority);
    try {
      tasks.startRun(request);
    } catch (TroupeException.OutcomeUnknown | TroupeException.SessionExpired inDoubt) {
      startAgain(run, request);
    } catch (TroupeException error) {
      if (options.priority == null || !Receipts.UNSUPPORTED.contains(error.code())) throw error;
      throw new TroupeException("unimplemented", run + " was not started, because a priority needs "
          + "release 0.6.0 on all members; upgrade them, or omit it (" + error.getMessage() + ")");
    }
    return run;
  }

  /** The key makes this safe, also in a new session. */
  private void startAgain(RunHandle run, Tasks.StartRunParams request) {
    try {
      tasks.startRun(request);
    } catch (TroupeException error) {
      throw TroupeException.of(Map.of("code", "outcome_unknown", "key", run.key(), "detail",
          run + " may have started; start it again with the key " + run.key() + " ("
              + error.getMessage() + ")"));
    }
  }

  /** Returns the handle of the run that was started with this key. It sends no request. */
  public RunHandle run(String key) {
    return new RunHandle(this, Objects.requireNonNull(key));
  }
}
