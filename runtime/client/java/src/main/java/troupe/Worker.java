package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;
import static java.util.stream.Collectors.joining;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Function;
import troupe.api.Server;
import troupe.api.Tasks;

/**
 * Runs the scheduler's tasks, each in a thread of its own. After a lost session it registers again,
 * and keeps its tasks for their job's {@code worker_grace}. It gets no task that has a command.
 */
public final class Worker extends Loop {
  private static final long POLL_MS = 1000;
  /** A report's reply can bring a task after a poll has named its removal. A whole poll sees it. */
  private static final Duration WHOLE_POLL_INTERVAL = Duration.ofSeconds(10);

  String name = uniqueName("java");
  final Handler handler;
  Slots slots = new Slots(1);
  /** The attempt that executes each task, by the assignment's name. */
  final Map<String, Attempt> turns = new ConcurrentHashMap<>();
  /** The session in which the worker has last registered. Null before the first registration. */
  volatile Session session;
  /** Null if the worker takes no task with secrets. */
  Path secretsDir;
  final Inbox inbox = new Inbox(this);
  final Reports reports = new Reports(this);
  final WorkerTimer timer = new WorkerTimer(this);
  final Executor threads;
  final Signal ended = new Signal();
  private final Sessions.Renewed sessions;
  private boolean hasOwnPrefix;
  private String component; // If it is null, the server finds the scheduler.
  private List<String> labels = List.of();
  private List<String> jobs = List.of();
  private List<Tasks.Amount> resources = List.of();
  private LoadMeter load = new LoadMeter(0, null);
  private volatile long sentLoad; // Negative if the last registration has failed.
  private Slots.Offer offer; // Of the last registration, even if that has failed.
  private Session blockedSession; // The last one that the log has named.
  private boolean isInboxFinal; // It was read after the scheduler had learnt of the drain.
  private String cursor = ""; // If it is set, the next poll asks only for the changes.
  private Deadline wholePollDue = Deadline.now();

  /** A task can run more than once, so its effects must be idempotent. */
  @FunctionalInterface
  public interface Handler {
    /**
     * Returns the task's result, or null. An exception fails the attempt, with the simple name of
     * its class, or of the nearest superclass that has an error rule, as the error class. See also
     * {@link RetryLater} and {@link PermanentException}. A cancellation interrupts the thread.
     */
    byte[] run(Task task) throws Exception;
  }

  Worker(Sessions all, Handler handler) {
    super(all);
    sessions = all.new Renewed();
    threads = all.transport.threads;
    this.handler = handler;
  }

  /** Sets how many tasks run at once; by default one. */
  public Worker slots(int count) {
    if (count < 1) throw new IllegalArgumentException("a worker needs a slot, but has " + count);
    slots = new Slots(count);
    return this;
  }

  /** Sets the labels that tasks may require. */
  public Worker labels(String... labels) {
    this.labels = List.of(labels);
    return this;
  }

  /** Sets the amounts that the worker's tasks share. */
  public Worker resources(Map<String, ? extends Number> amounts) {
    amounts.forEach((resource, amount) -> {
      if (amount.doubleValue() == (double) amount.longValue()) return;
      throw new IllegalArgumentException(
          "the amount of the resource " + resource + " must be a whole number, not " + amount);
    });
    resources = amounts.entrySet().stream().map(entry ->
        new Tasks.Amount().name(entry.getKey()).amount(entry.getValue().longValue())).toList();
    return this;
  }

  /** Sets the load from other work. The scheduler prefers workers with a low load. */
  public Worker load(long value) {
    if (value < 0 || value > LoadMeter.MAX_LOAD) {
      throw new IllegalArgumentException("a worker's load must be from 0 to 10^9, not " + value);
    }
    load = new LoadMeter(value, null);
    return this;
  }

  /** Reads the load every second in another thread. If that fails, the last load stays. */
  public Worker load(Callable<? extends Number> function) {
    load = new LoadMeter(0, function);
    return this;
  }

  /** Names the handler's jobs, as {@link #run} requires. A name may end in *, and "*" takes all. */
  public Worker jobs(String... jobs) {
    this.jobs = List.of(jobs);
    return this;
  }

  /** Sets the directory with one file for each secret. A task with secrets needs it. */
  public Worker secretsDir(Path directory) {
    if (!Files.isDirectory(directory)) {
      throw new IllegalArgumentException("secretsDir " + directory + " is not a directory");
    }
    secretsDir = directory;
    return this;
  }

  /** Sets the beginning of the worker's unique name; by default "java", or a team's name. */
  public Worker namePrefix(String prefix) {
    name = uniqueName(prefix);
    hasOwnPrefix = true;
    return this;
  }

  private static String uniqueName(String prefix) {
    return prefix + "-" + ProcessHandle.current().pid() + "-"
        + UUID.randomUUID().toString().substring(24);
  }

  /** Selects a scheduler other than the default one. */
  public Worker component(String value) {
    component = value;
    return this;
  }

  @Override
  void work() {
    if (String.join("", jobs).matches("[,\\s]*")) {
      throw new IllegalArgumentException("a worker needs the names of its handler's jobs; call "
          + "`jobs`, with \"*\" for all jobs, or make the worker with a job's handle");
    }
    var outage = new Outage("the worker " + name);
    try {
      load.start(ended);
      while (!isStopping() || !isDrained()) {
        try {
          poll();
          outage.succeeded();
          resetDrainLimit();
        } catch (TroupeException error) {
          // The name is taken only while the server removes the lost session's znodes.
          if (!error.isOutage() && !(error instanceof TroupeException.NodeExists)) throw error;
          var unreported = inbox.attempts().stream().filter(Attempt::hasWork).toList();
          if (!unreported.isEmpty() && unreported.stream().allMatch(Attempt::hasReturned)) {
            reportFailed(error);
          }
          outage.failed(error);
        }
      }
      if (session != null && !session.isLost()) inbox.awaitStops();
    } finally {
      ended.set(); // First, so that an aborted attempt reports nothing and counts as no failure.
      inbox.attempts().forEach(Attempt::cancel);
      sessions.close();
    }
  }

  private boolean isDrained() {
    if (session == null || session.isLost()) {
      return inbox.attempts().stream().noneMatch(Attempt::hasWork);
    }
    return isInboxFinal && inbox.attempts().stream().allMatch(Attempt::hasEnded);
  }

  /** Waits for a change of the assignments, and starts or cancels attempts to match. */
  private void poll() {
    // A lost session would keep the name, and get new tasks, until it expires.
    if (session != null && session.isLost()) {
      warnIfBlocked();
      session.startClosing();
    }
    Session current = sessions.get();
    Slots.Offer sent = offer;
    offer = slots.review(inbox);
    boolean isDraining = isStopping();
    if (current != session || isDraining != isInboxFinal) {
      register(current, isDraining);
    } else if (load.value() != sentLoad || !offer.equals(sent)) {
      updateRecord(current, isDraining);
    }
    slots.giveBackSurplus(inbox);
    var known = inbox.keys();
    boolean isBusy =
        !known.isEmpty() || !inbox.withdrawn().isEmpty() || offer.slots() != slots.count;
    var request = new Tasks.PollParams().worker(name)
        .waitMs(isDraining == isInboxFinal ? POLL_MS : 0);
    boolean isWhole = cursor.isEmpty() || wholePollDue.hasPassed();
    if (isWhole) {
      request.known(known.stream().map(Inbox.Key::name).toList());
      wholePollDue = Deadline.after(WHOLE_POLL_INTERVAL);
    } else {
      request.cursor(cursor);
    }
    cursor = "";
    var polls = new Tasks(current.idling(
        () -> isBusy || isStopping() || load.value() != sentLoad), component);
    var reply = callIn(current, unused -> polls.poll(request));
    boolean isCurrent = isWhole || !inbox.removesNewer(known, reply);
    boolean isComplete =
        inbox.polled(isWhole ? known : Inbox.changed(known, reply), reply.assignments());
    if (isCurrent && isComplete) cursor = reply.cursor();
    isInboxFinal = isComplete && isDraining;
    if (!isDraining) inbox.pauseWhileFull();
  }

  private void warnIfBlocked() {
    if (session == blockedSession || session.blocked().isZero()) return;
    blockedSession = session;
    Transport.LOG.log(WARNING, "the worker " + name + " has lost its session, because this process "
        + "was blocked for at least " + session.blocked().toMillis() + " ms, so its tasks may run "
        + "again; give the JVM more processor time or memory, or raise sessionTimeout");
  }

  private void updateRecord(Session current, boolean isDraining) {
    boolean isRetry = sentLoad < 0;
    try {
      register(current, isDraining);
    } catch (TroupeException error) {
      if (error.isOutage() || error instanceof TroupeException.Interrupted) throw error;
      Transport.LOG.log(isRetry ? DEBUG : WARNING, // For example, a quota is full.
          "the worker " + name + " goes on, but cannot update its load or slots: "
          + error.getMessage());
    }
  }

  private void register(Session current, boolean isDraining) {
    if (session != null && session != current) session.startClosing();
    long value = load.value();
    sentLoad = -1;
    cursor = "";
    if (session == null) claimName(current);
    callIn(current, tasks -> {
      tasks.register(new Tasks.RegisterParams().worker(name).record(asRecord(isDraining, value)));
      return null;
    });
    session = current;
    sentLoad = value;
  }

  /** A team owns only the names that begin with its own, so that is the second choice. */
  private void claimName(Session current) {
    try {
      registerSettings(current);
    } catch (TroupeException.NoAuth refusal) {
      if (hasOwnPrefix) throw refusal;
      var user = new Server(current).identity().identities().stream()
          .filter(each -> each.scheme().equals("user") && each.id().matches("[\\w-]{1,40}"))
          .findFirst();
      try {
        name = uniqueName(user.orElseThrow(() -> refusal).id());
        registerSettings(current);
      } catch (TroupeException.NoAuth last) {
        var problem = new HashMap<>(last.problem());
        problem.put("detail", problem.get("detail") + ", or set a namePrefix that the user owns");
        throw TroupeException.of(problem);
      }
    }
  }

  /**
   * A server checks settings more strictly than a record. They lack the features, so the worker
   * takes no task yet.
   */
  private void registerSettings(Session current) {
    callIn(current, tasks -> {
      tasks.register(new Tasks.RegisterParams().worker(name).slots(slots.count).labels(labels)
          .jobs(jobs).resources(resources).draining(true));
      return null;
    });
  }

  private String asRecord(boolean isDraining, long value) {
    return offer.lines() + "labels: " + String.join(",", labels) + "\ndraining: " + isDraining
        + "\nfeatures: " + (secretsDir == null ? "env" : "env,secrets,masking")
        + ",no-commands,next-task,brief-polls\nload: " + value + "\n"
        + resources.stream().map(each -> "resource-" + each.name() + ": " + each.amount() + "\n")
            .collect(joining())
        + "jobs: " + String.join(",", jobs) + "\n";
  }

  <T> T callIn(Session current, Function<Tasks, T> call) {
    if (ended.isSet()) throw new TroupeException.Closed("the worker has ended");
    try {
      return call.apply(new Tasks(current, component));
    } catch (TroupeException.NoAuth error) {
      current.confirm(); // The scheduler also answers so to a session that has lost the name.
      throw error;
    }
  }

  /** Repeats the call until it is answered, also in the sessions of later registrations. */
  <T> T call(Function<Tasks, T> call) {
    for (boolean hasWarned = false; ; ) {
      try {
        return callIn(session, call);
      } catch (TroupeException error) {
        if (!error.isOutage()) throw error;
        boolean warns = error.isOlderServer() && !hasWarned; // The loop reports only an outage.
        hasWarned |= warns;
        Transport.LOG.log(warns ? WARNING : DEBUG,
            () -> "the worker " + name + " repeats a call: " + error);
        ended.await(Outage.PAUSE);
      }
    }
  }
}
