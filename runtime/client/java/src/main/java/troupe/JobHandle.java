package troupe;

import static java.lang.System.Logger.Level.WARNING;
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
    private boolean allowEmpty;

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

    /** Keeps the job's parameters from replacing empty ones. It needs feature level 7. */
    public StartOptions allowEmpty(boolean value) {
      allowEmpty = value;
      return this;
    }
  }

  JobHandle(Caller client, RunMonitor monitor, String component, String name) {
    id = new Id(component, name);
    tasks = new Tasks(client, component);
    this.monitor = monitor;
  }

  /** Starts a run with the job's parameters. */
  public RunHandle start() {
    return start(new StartOptions());
  }

  /** Starts a run with the job's parameters, and a key or a priority. */
  public RunHandle start(StartOptions options) {
    return start((byte[]) null, options);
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
   * Starts a run. Null means the job's parameters. They also replace empty ones, with a warning,
   * unless {@link StartOptions#allowEmpty} is set. After OutcomeUnknown, start the run again with
   * the {@code key} of the exception's {@link TroupeException#problem}.
   */
  public RunHandle start(byte[] parameters, StartOptions options) {
    RunHandle run = run(options.key != null ? options.key : UUID.randomUUID().toString());
    var request = new Tasks.StartRunParams().job(id.name()).key(run.key()).parameters(parameters);
    if (options.priority != null) request.priority(options.priority);
    boolean staysEmpty = options.allowEmpty && parameters != null && parameters.length == 0;
    if (staysEmpty) request.allowEmpty(true);
    Tasks.StartRunResult reply;
    try {
      reply = tasks.startRun(request);
    } catch (TroupeException.OutcomeUnknown | TroupeException.SessionExpired inDoubt) {
      reply = startAgain(run, request);
    } catch (TroupeException error) {
      boolean needsNewServers = staysEmpty || options.priority != null;
      if (!needsNewServers || !Receipts.UNSUPPORTED.contains(error.code())) throw error;
      String need = staysEmpty ? "allowEmpty needs release 0.7.0 on all members and feature level 7"
          : "a priority needs release 0.6.0 on all members";
      throw new TroupeException("unimplemented", run + " was not started, because " + need
          + "; upgrade them, or omit it (" + error.getMessage() + ")");
    }
    if (reply.usedDefault() && parameters != null) {
      Transport.LOG.log(WARNING, "the parameters are empty, so " + run + " has the job's default "
          + "parameters; set allowEmpty for an empty value, or omit them for the default");
    }
    return run;
  }

  /** The key makes this safe, also in a new session. */
  private Tasks.StartRunResult startAgain(RunHandle run, Tasks.StartRunParams request) {
    try {
      return tasks.startRun(request);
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
