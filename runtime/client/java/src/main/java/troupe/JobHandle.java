package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import troupe.api.Codec;
import troupe.api.Tasks;

/** A job of the scheduler. Threads may share it. {@link Tasks} has its other methods. */
public final class JobHandle {
  static final String TWO_START_TIMES =
      "a run has a delay or a start time; call only one of `delay` and `at`";

  final Id id;
  final Tasks tasks;
  final RunMonitor monitor;
  private final Client client;

  /** A null component is the default one. */
  record Id(String component, String name) {}

  /** The optional settings of a run. */
  public static final class StartOptions {
    String key;
    String tenant = "";
    List<String> labels = List.of();
    List<Tasks.Amount> costs = List.of();
    private long patienceMs;
    private Integer priority;
    private long delayMs;
    private Instant at;

    /**
     * Any text of up to 256 bytes; by default random. If the key has a run already, {@code start}
     * returns that run unchanged, or throws KeyTaken.
     */
    public StartOptions key(String value) {
      if (value != null && !UTF_8.newEncoder().canEncode(value)) {
        throw badRequest(value + " is not a valid key, because it has half a surrogate pair");
      }
      key = value;
      return this;
    }

    /** From 0 to 9, highest first. It replaces the priorities of the run's tasks. */
    public StartOptions priority(int value) {
      priority = checkedPriority(value);
      return this;
    }

    /** In the job's backlog, the tenants take turns. */
    public StartOptions tenant(String value) {
      tenant = Objects.requireNonNull(value);
      return this;
    }

    /** The run starts no earlier than after this time. */
    public StartOptions delay(Duration value) {
      delayMs = value.isNegative() ? 0 : Deadline.millisUp(value); // That time has passed.
      return this;
    }

    /** The run starts no earlier than at this time. */
    public StartOptions at(Instant value) {
      at = value;
      return this;
    }

    /** Only a worker that has all of these labels gets the run. */
    public StartOptions labels(String... values) {
      labels = List.of(values);
      return this;
    }

    /**
     * Has 0 to 10,000 for each label of a worker, and replaces the costs of the run's tasks. Other
     * workers cost 10,000. A job's waiting runs can have 32 combinations of labels, costs and
     * patience, so state costs by region, not for each run.
     */
    public StartOptions costs(Map<String, Integer> values) {
      costs = new TreeMap<>(values).entrySet().stream()
          .map(cost -> new Tasks.Amount().name(cost.getKey()).amount(cost.getValue())).toList();
      return this;
    }

    /** For this time after it is due, the run waits for a worker of the lowest cost. */
    public StartOptions patience(Duration value) {
      patienceMs = value.isNegative() ? -1 : Deadline.millisUp(value); // The server refuses -1.
      return this;
    }

    StartOptions copy() {
      var copy = new StartOptions();
      copy.key = key;
      copy.tenant = tenant;
      copy.priority = priority;
      copy.delayMs = delayMs;
      copy.at = at;
      copy.labels = labels;
      copy.costs = costs;
      copy.patienceMs = patienceMs;
      return copy;
    }

    String keyOrRandom() {
      return key != null ? key : UUID.randomUUID().toString();
    }

    boolean hasTwoStartTimes() {
      return delayMs != 0 && at != null;
    }

    /** Returns zero if there is no start time, or if it is so early that it has passed. */
    private long startAtMs() {
      if (at == null || !at.isAfter(Instant.EPOCH)) return 0;
      return Deadline.millisUp(Duration.between(Instant.EPOCH, at));
    }

    /** Returns the options for a bulk call. */
    Tasks.RunInputs toInputs(boolean isEmpty) {
      var inputs = new Tasks.RunInputs();
      if (priority != null) inputs.priority(priority);
      if (isEmpty) inputs.allowEmpty(true);
      if (!tenant.isEmpty()) inputs.tenant(tenant);
      if (delayMs != 0) inputs.delayMs(delayMs);
      if (startAtMs() != 0) inputs.startAtMs(startAtMs());
      if (!labels.isEmpty()) inputs.labels(labels);
      if (!costs.isEmpty()) inputs.costs(costs);
      if (patienceMs != 0) inputs.patienceMs(patienceMs);
      return inputs;
    }

    /** A single start has the fields of a bulk call's input, under the same names. */
    private Tasks.StartRunParams toParams(boolean isEmpty) {
      if (hasTwoStartTimes()) throw badRequest(TWO_START_TIMES);
      return Codec.decode(Codec.encode(toInputs(isEmpty)), Tasks.StartRunParams.class);
    }
  }

  /** The server reads -1 as "not set". */
  static int checkedPriority(int value) {
    if (value >= 0 && value <= 9) return value;
    throw badRequest("the priority " + value + " is invalid; pass 0 (lowest) to 9 (highest)");
  }

  private static TroupeException badRequest(String detail) {
    return new TroupeException("bad_request", detail);
  }

  JobHandle(Client client, RunMonitor monitor, String component, String name) {
    id = new Id(component, name);
    tasks = new Tasks(client, component);
    this.monitor = monitor;
    this.client = client;
  }

  /** Defines the job with the default options. */
  public JobHandle define() {
    return define(new JobOptions());
  }

  /**
   * Creates or updates the job, with the one task {@code main}, and returns this handle. It is safe
   * to repeat. Throws BadVersion if a file or an operator has defined the job differently.
   */
  public JobHandle define(JobOptions options) {
    tasks.defineJob(new Tasks.DefineJobParams().job(options.toJob(id.name())).byProgram(true));
    return this;
  }

  /** Returns a worker for the tasks of this job only, which starts with {@link Worker#run}. */
  public Worker worker(Worker.Handler handler) {
    return client.worker(handler).component(id.component()).jobs(id.name());
  }

  /** Starts a run with the job's parameters. */
  public RunHandle start() {
    return start(new StartOptions());
  }

  /** Starts a run with the job's parameters, and with options. */
  public RunHandle start(StartOptions options) {
    return start((byte[]) null, options);
  }

  /** Starts a run with parameters in UTF-8. */
  public RunHandle start(String parameters) {
    return start(parameters, new StartOptions());
  }

  /** Starts a run with parameters in UTF-8, and with options. */
  public RunHandle start(String parameters, StartOptions options) {
    return start(parameters.getBytes(UTF_8), options);
  }

  /**
   * Starts a run. Null means the job's parameters. After OutcomeUnknown, start the run again with
   * the {@code key} of the exception's {@link TroupeException#problem}.
   */
  public RunHandle start(byte[] parameters, StartOptions options) {
    RunHandle run = run(options.keyOrRandom());
    var request = options.toParams(parameters != null && parameters.length == 0)
        .job(id.name()).key(run.key()).parameters(parameters);
    Tasks.StartRunResult reply;
    try {
      reply = sessionless().startRun(request);
    } catch (TroupeException error) {
      if (!error.isResultGone()) throw explained(error, run);
      reply = new Tasks.StartRunResult(false, run.name(), false, false, ""); // It has started.
    }
    run.isNew = reply.started() || options.key == null;
    return run;
  }

  /**
   * Starts a run for each input as {@code start} does, but in few calls. It keeps their order. It
   * first checks all keys, tenants and parameters. A later exception has the runs that have {@link
   * TroupeException#started}, and those {@link TroupeException#inDoubt}.
   */
  public List<RunHandle> startMany(Iterable<RunInput> inputs) {
    return new BulkStart(this, client.timeoutShare()).start(inputs);
  }

  /** Waits without a limit for runs of this job, and returns their results in order. */
  public List<byte[]> results(List<RunHandle> runs) throws InterruptedException {
    return results(runs, null, null);
  }

  /**
   * Is {@link RunHandle#result(String, Duration)} for many runs of this job, in few requests. It
   * throws for the first run that has no result.
   */
  public List<byte[]> results(List<RunHandle> runs, String task, Duration timeout)
      throws InterruptedException {
    for (RunHandle run : runs) {
      if (run.job.id.name().equals(id.name())) continue;
      throw badRequest("the job " + id.name() + " cannot read " + run + "; use that job's handle");
    }
    return RunHandle.within(timeout, end -> RunReader.resultsOf(runs, task, end));
  }

  /** Its calls have their whole timeout, also if the session is lost. */
  Tasks sessionless() {
    return new Tasks(monitor.transport::invoke, id.component());
  }

  private static TroupeException explained(TroupeException error, RunHandle run) {
    String cause = " (" + error.getMessage() + ")";
    if (error instanceof TroupeException.OutcomeUnknown) {
      return TroupeException.of(Map.of("code", "outcome_unknown", "key", run.key(), "detail",
          run + " may have started; start it again with the key " + run.key() + cause));
    }
    if (error instanceof TroupeException.Unavailable) {
      return new TroupeException.Unavailable(
          run + " was not started: the request was not sent, or no member accepted it" + cause);
    }
    return error.code().equals("key_taken") ? new TroupeException.KeyTaken(error, run) : error;
  }

  /** Returns the handle of the run that was started with this key. It sends no request. */
  public RunHandle run(String key) {
    return new RunHandle(this, Objects.requireNonNull(key));
  }
}
