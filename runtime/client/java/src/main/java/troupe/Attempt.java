package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;
import troupe.api.Tasks;
import troupe.api.Tasks.ReportState;

/** Runs the handler for one assignment, and reports its start, heartbeats and outcome. */
final class Attempt implements Runnable {
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(1);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(1);
  private static final Duration MAX_TURN_WAIT = Duration.ofSeconds(30);
  private static final String MASKED_NOTE = "masked a secret in the result";
  // The scheduler's limits. It applies lower ones to the items of some tasks.
  private static final int MAX_RESULT_BYTES = 64 << 10;
  private static final int MAX_ITEMS = 2000;
  private static final int MAX_ITEMS_BYTES = 3 << 20;

  /** An attempt only moves to later stages. */
  enum Stage {
    /** It has no slot yet. */
    WAITING,
    /** It has a slot, and its handler has not begun. */
    STARTING,
    RUNNING,
    /** Its handler has returned, or will not begin. */
    OVER
  }

  private final Worker worker;
  private final Tasks.Assignment assignment;
  private final Tasks.TaskDetails given; // Null unless they came with the assignment.
  private final Task task;
  private final HandlerThread handlerThread;
  private final Signal returned = new Signal();
  /** Taken while output is on its way, which keeps the chunks in order. */
  private final Semaphore logCall = new Semaphore(1);
  private final Signal ended = new Signal();
  private TaskLog log; // It is set before the handler's thread starts.
  private String resultUse = ""; // Likewise. It is empty if the details cannot be read.
  /** Null until the handler ends, and after a cancellation that may have cut it short. */
  private volatile Tasks.Report outcome;
  private volatile boolean hasStarted;
  private volatile boolean isGraceOver; // Another worker may have the task by now.
  private volatile Session reportedIn; // The session of the last report `running`.
  private volatile boolean hasWarnedOfLog;
  // Only the timer uses the following fields, once the handler runs.
  private Duration grace;
  private Deadline graceEnd; // Null while the scheduler knows of the attempt in a live session.
  private Deadline reportedAt;
  private Deadline logDue;
  // The monitor guards changes of the following fields.
  private volatile Stage stage = Stage.WAITING;
  private volatile Deadline cancelledAt; // Null before a cancellation.
  private volatile boolean isRevoked; // The scheduler has asked for a stop, or the worker has ended.
  private volatile boolean lacksSlot;

  /** Unless {@code startedIn} is null, the scheduler has recorded the start in that session. */
  Attempt(Worker worker, Tasks.Assignment assignment, Tasks.TaskDetails given, Session startedIn) {
    reportedIn = startedIn;
    this.worker = worker;
    this.given = given;
    this.assignment = assignment;
    task = new Task(worker, assignment);
    handlerThread = new HandlerThread("troupe-task-" + assignment.name(), this::runHandler);
  }

  synchronized void cancel() {
    isRevoked = true;
    lose();
  }

  /** Unlike after {@link #cancel}, a handler that does not notice this keeps its outcome. */
  synchronized void lose() {
    if (task.isCancelled) return;
    cancelledAt = Deadline.now();
    task.isCancelled = true;
    if (stage == Stage.RUNNING) handlerThread.cancel();
  }

  /** Returns the task to the scheduler, unless it has got a slot or counts as started. */
  synchronized void giveBack() {
    if (stage != Stage.WAITING || reportedIn != null) return;
    lacksSlot = true;
    cancel();
  }

  private synchronized void advance(Stage next) {
    stage = next;
  }

  String name() {
    return assignment.name();
  }

  Inbox.Key key() {
    return new Inbox.Key(assignment);
  }

  Stage stage() {
    return stage;
  }

  Duration sinceCancellation() {
    return cancelledAt == null ? Duration.ZERO : cancelledAt.elapsed();
  }

  boolean needsSlot() {
    return stage == Stage.WAITING ? !task.isCancelled : stage != Stage.OVER;
  }

  /** Whether the loss of a session has delayed the report of the handler's outcome. */
  boolean isOverdue() {
    return stage == Stage.OVER && hasWork() && reportedIn.isLost();
  }

  /** The handler runs, or its outcome is unreported. */
  boolean hasWork() {
    return hasStarted && !hasEnded() && (outcome != null || !returned.isSet());
  }

  boolean hasReturned() {
    return returned.isSet();
  }

  boolean hasEnded() {
    return ended.isSet();
  }

  void awaitEnd(Duration limit) {
    ended.await(limit);
  }

  @Override
  public void run() {
    try {
      if (execute()) {
        logCall.acquireUninterruptibly();
        sendLog(true);
      }
      if (outcome != null) {
        reportOutcome();
      } else if (lacksSlot) {
        send(report(ReportState.CANCELLED).note(Slots.NO_SLOT_NOTE));
      } else if (!isGraceOver) {
        send(report(ReportState.CANCELLED));
      } else if (task.readDetails().state().matches("running|cancelling")) {
        // A lost task needs no report: the scheduler retries it, and counts no failure.
        send(failure("worker-restarted", "the worker lost its session during this attempt"));
      }
    } catch (TroupeException error) {
      Transport.LOG.log(WARNING, "cannot report task " + assignment.name() + ": " + error);
    } finally {
      // Only now, because a late outcome counts only until the retry starts.
      worker.turns.remove(assignment.name(), this);
      ended.set();
    }
  }

  /** Returns whether the handler has run. */
  private boolean execute() {
    if (!takeSlot()) return false;
    advance(Stage.STARTING);
    try {
      grace = readDetails();
      awaitTurn();
      if (reportedIn == null || reportedIn.isLost()) {
        reportedIn = worker.session;
        if (!task.isCancelled) send(report(ReportState.RUNNING));
      }
      if (task.isCancelled || !prepare()) return false;
      log = new TaskLog(task.secrets);
      task.log = new PrintStream(log, true, UTF_8);
      synchronized (this) { // `cancel` must not interrupt the thread before its start.
        if (task.isCancelled) return false;
        hasStarted = true;
        stage = Stage.RUNNING;
        handlerThread.start();
      }
      reportedAt = Deadline.now();
      logDue = Deadline.after(LOG_INTERVAL);
      worker.timer.add(this);
      returned.await(Deadline.FOREVER);
      return true;
    } finally {
      worker.timer.remove(this);
      advance(Stage.OVER);
      worker.slots.free.release();
    }
  }

  /** Waits for the task's earlier attempt until a cancellation, or replaces it after the limit. */
  private void awaitTurn() {
    for (var limit = Deadline.after(MAX_TURN_WAIT); !limit.hasPassed(); ) {
      Attempt earlier = worker.turns.putIfAbsent(assignment.name(), this);
      if (earlier == null) return;
      earlier.awaitEnd(Outage.PAUSE);
      if (task.isCancelled) return;
    }
    Transport.LOG.log(WARNING, "task " + assignment.name() + " starts beside its earlier attempt, "
        + "which has not stopped in " + MAX_TURN_WAIT.toSeconds()
        + " s; make the handler return when it is interrupted");
    worker.turns.put(assignment.name(), this);
  }

  /** A cancelled attempt stops waiting, because the scheduler waits for its report. */
  private boolean takeSlot() {
    try {
      while (!task.isCancelled) {
        if (worker.slots.free.tryAcquire(Outage.PAUSE.toMillis(), MILLISECONDS)) return true;
      }
    } catch (InterruptedException interruption) {
      Thread.currentThread().interrupt();
    }
    return false;
  }

  /** Reads the task's details, and returns the job's worker_grace. */
  private Duration readDetails() {
    try {
      var details = given != null ? given : task.readDetails();
      task.details = details;
      resultUse = details.resultUse();
      return Duration.ofMillis(details.workerGraceMs());
    } catch (TroupeException error) {
      Transport.LOG.log(WARNING, "task " + assignment.name() + " will be cancelled if the session "
          + "is lost, because its worker_grace cannot be read: " + error);
      return Duration.ZERO;
    }
  }

  /** Reads the secrets. Returns false if the handler must not run, and then sets the outcome. */
  private boolean prepare() {
    // A leader of release 0.8.0 assigns a command by the task's labels.
    if (task.details != null && !task.details.command().isEmpty()) {
      failUnstarted("no-shell", "the task has a command, which only `troupe worker --shell` runs");
      return false;
    }
    try {
      task.secrets = Secrets.read(worker.secretsDir, assignment.secrets());
      return true;
    } catch (IOException error) {
      failUnstarted("missing_secret", error.getMessage());
      return false;
    }
  }

  private void failUnstarted(String errorClass, String message) {
    Transport.LOG.log(WARNING, "task " + logName() + " failed: " + message);
    outcome = failure(errorClass, message);
  }

  private void runHandler() {
    worker.isHandlerThread.set(true);
    OwnJob.TASK.set(new OwnJob.Names(assignment.job(), assignment.name()));
    try {
      byte[] result = worker.handler.run(task);
      if (mayHaveReturnedEarly()) return;
      if (Thread.interrupted() && !task.isCancelled) {
        throw new InterruptedException("the handler was interrupted");
      }
      outcome = success(result == null ? new byte[0] : result);
    } catch (Throwable error) { // Even an Error ends only this attempt.
      if (mayHaveReturnedEarly()) return;
      outcome = HandlerErrors.describe(error, task, report(ReportState.FAILED));
      if (outcome.retryAfterMs() == null) logFailure(error);
    } finally {
      returned.set();
    }
  }

  /** Ends the interruptions. The loss of the task matters only if the handler may have seen it. */
  private synchronized boolean mayHaveReturnedEarly() {
    stage = Stage.OVER;
    return task.isCancelled
        && (isRevoked || task.hasSeenCancellation || handlerThread.mayHaveSeenCancellation());
  }

  /** An error after the handler's return is permanent, because a retry would repeat its effects. */
  private Tasks.Report success(byte[] result) {
    try {
      List<byte[]> items = task.items;
      String damage = task.secrets.damageTo(result, items, resultUse.equals("whole"));
      if (damage != null) return permanentFailure("secret_in_output", damage);
      var report = report(ReportState.SUCCEEDED).output(task.secrets.mask(result)).items(items);
      if (Arrays.equals(report.output(), result)) return withinLimits(report);
      logRemark(MASKED_NOTE);
      return withinLimits(report.note(MASKED_NOTE));
    } catch (OutOfMemoryError error) {
      return permanentFailure("result-too-large", "the worker lacks the memory to encode a result "
          + "of " + result.length + " bytes and its items");
    }
  }

  /** Drops a large result that the scheduler would discard, and refuses any other excess. */
  private Tasks.Report withinLimits(Tasks.Report report) {
    long size = report.items().stream().mapToLong(item -> item.length).sum();
    if (report.items().size() > MAX_ITEMS || size > MAX_ITEMS_BYTES) {
      return tooLarge("the items number " + report.items().size() + " and have " + size
          + " bytes; at most " + MAX_ITEMS + " with " + MAX_ITEMS_BYTES + " bytes");
    }
    if (report.output().length <= MAX_RESULT_BYTES) return report;
    if (resultUse.equals("none")) return report.output(new byte[0]);
    return tooLarge(
        "the result has " + report.output().length + " bytes; at most " + MAX_RESULT_BYTES);
  }

  private Tasks.Report tooLarge(String excess) {
    return permanentFailure("result-too-large",
        excess + " are allowed, so store the data elsewhere and return its location");
  }

  private Tasks.Report permanentFailure(String errorClass, String message) {
    Transport.LOG.log(WARNING, "task " + logName() + " failed: " + message);
    logRemark(message);
    return failure(errorClass, message).retry(false);
  }

  private void logRemark(String remark) {
    byte[] bytes = ("\n[troupe: " + remark + "]\n").getBytes(UTF_8);
    log.write(bytes, 0, bytes.length);
  }

  /** Adds the run's key if the run's name is the hash of that key. */
  private String logName() {
    var details = task.details;
    if (details == null || details.key().isEmpty() || assignment.run().startsWith("k-")) {
      return assignment.name();
    }
    return assignment.name() + " (key \"" + details.key().replaceAll("\\p{Cc}", "?") + "\")";
  }

  private void logFailure(Throwable error) {
    var trace = new StringWriter();
    error.printStackTrace(new PrintWriter(trace));
    byte[] bytes = trace.toString().getBytes(UTF_8);
    log.write(bytes, 0, bytes.length); // The handler may have closed its PrintStream.
    String message = "task " + logName() + " failed";
    if (assignment.secrets().isEmpty()) {
      Transport.LOG.log(WARNING, message, error);
    } else { // The logger would print the exception unmasked.
      Transport.LOG.log(WARNING, message + "\n" + task.secrets.mask(trace.toString()));
    }
  }

  /** Sends the new output, and releases {@code logCall}. */
  private void sendLog(boolean isLast) {
    try {
      Tasks.LogChunk chunk = log.take(isLast);
      if (chunk.data().length == 0) return;
      chunk.name(assignment.name()).attempt(assignment.attempt()).fence(assignment.fence());
      worker.call(tasks -> {
        tasks.appendLogs(new Tasks.AppendLogsParams().worker(worker.name).chunks(List.of(chunk)));
        return null;
      });
    } catch (TroupeException error) {
      Transport.LOG.log(hasWarnedOfLog ? DEBUG : WARNING,
          "output of task " + assignment.name() + " is not stored: " + error.getMessage());
      hasWarnedOfLog = true;
    } finally {
      logCall.release();
    }
  }

  /**
   * Sends the log, and ends the grace. Returns the heartbeat with the progress if one is due, or
   * null. The first heartbeat in a new session reclaims the task.
   */
  Tasks.Report tick(Session session, boolean isLost) {
    if (logDue.hasPassed()) {
      logDue = Deadline.after(LOG_INTERVAL);
      if (log.hasUnsent() && logCall.tryAcquire()) worker.threads.execute(() -> sendLog(false));
    }
    if (isLost && graceEnd == null) graceEnd = Deadline.after(grace);
    if (isLost && graceEnd.hasPassed() && !task.isCancelled) {
      isGraceOver = true;
      lose(); // No thread can undo an interruption, so the task is not reclaimed.
    }
    if (isLost || isGraceOver) return null;
    byte[] progress = task.unsentProgress.get();
    Duration interval = Duration.ofMillis(assignment.heartbeatTimeoutMs()).dividedBy(3);
    boolean isDue = session != reportedIn
        || (!interval.isZero() && reportedAt.plus(interval).hasPassed())
        || (progress != null && reportedAt.plus(PROGRESS_INTERVAL).hasPassed());
    return isDue ? report(ReportState.RUNNING).output(progress) : null;
  }

  void heartbeatAnswered(Tasks.Report heartbeat, Session session, Deadline sentAt) {
    task.unsentProgress.compareAndSet(heartbeat.output(), null);
    reportedIn = session;
    reportedAt = sentAt;
    graceEnd = null;
  }

  private void reportOutcome() {
    try {
      send(outcome);
    } catch (TroupeException error) {
      if (!error.code().equals("limit_exceeded")) throw error;
      send(failure("result-too-large", error.getMessage()).retry(false));
    }
  }

  private void send(Tasks.Report report) {
    worker.reports.send(new Reports.Entry(this, report));
  }

  private Tasks.Report report(ReportState state) {
    return new Tasks.Report().name(assignment.name()).attempt(assignment.attempt())
        .fence(assignment.fence()).state(state);
  }

  private Tasks.Report failure(String errorClass, String message) {
    return report(ReportState.FAILED).errorClass(errorClass).output(message.getBytes(UTF_8));
  }
}
