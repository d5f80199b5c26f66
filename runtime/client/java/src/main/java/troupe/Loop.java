package troupe;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/** A consumer, a worker or a candidate. It runs once, outlasts outages, and drains on a stop. */
public abstract sealed class Loop implements AutoCloseable
    permits Candidate, QueueConsumer, TopicConsumer, Worker {
  /** Whether the current thread runs a handler, for which a drain would wait. */
  final ThreadLocal<Boolean> isHandlerThread = ThreadLocal.withInitial(() -> false);
  private final AtomicBoolean hasStarted = new AtomicBoolean();
  private final Signal ended = new Signal();
  private final Duration maxDrainOutage;
  private volatile boolean isStopping;
  /** Null unless a drain waits for a server. */
  private final AtomicReference<Deadline> drainEnd = new AtomicReference<>();

  Loop(Sessions sessions) {
    maxDrainOutage = sessions.timeout;
  }

  /**
   * Works until {@link #stop}. An interruption ends it without a drain, and the unfinished work
   * runs again. So does an error that no retry can cure, such as AuthFailed or Closed.
   */
  public final void run() throws InterruptedException {
    if (hasStarted.getAndSet(true)) throw new IllegalStateException("run was already called");
    try {
      work();
    } catch (TroupeException.Interrupted interrupted) {
      throw interrupted.clearingStatus();
    } finally {
      ended.set();
    }
  }

  /**
   * Starts a drain: {@link #run} asks for no more work, reports the current work, and returns. If
   * the report keeps failing for a session timeout, {@code run} throws OutcomeUnknown.
   */
  public final void stop() {
    isStopping = true;
    wake();
  }

  /** Drains, and waits for that unless the caller is a handler or is interrupted. */
  @Override
  public final void close() {
    stop();
    try {
      if (hasStarted.get() && !isHandlerThread.get()) ended.await(Deadline.FOREVER);
    } catch (TroupeException.Interrupted interrupted) {
      return; // The interrupt status tells the caller.
    }
  }

  final boolean isStopping() {
    return isStopping;
  }

  /** Notes that an outage delays the report of finished work, and ends an overdue drain. */
  final void reportFailed(TroupeException error) {
    if (!isStopping) return;
    var limit = Deadline.after(maxDrainOutage);
    if (!drainEnd.updateAndGet(end -> end == null ? limit : end).hasPassed()) return;
    throw new TroupeException.OutcomeUnknown("the drain has ended in an outage, so its last "
        + "message or tasks may run again: " + error.getMessage());
  }

  final void resetDrainLimit() {
    drainEnd.set(null);
  }

  abstract void work();

  /** Ends a wait that does not poll {@link #isStopping}. */
  void wake() {}
}
