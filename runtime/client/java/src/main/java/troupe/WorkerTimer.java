package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** One timer for all running handlers of a worker. Its thread runs only while handlers do. */
final class WorkerTimer {
  private static final Duration INTERVAL = Duration.ofMillis(50);

  private final Worker worker;
  private final Set<Attempt> running = new HashSet<>();
  private boolean isTicking;
  private boolean hasFailed; // In the current tick.

  WorkerTimer(Worker worker) {
    this.worker = worker;
  }

  synchronized void add(Attempt attempt) {
    running.add(attempt);
    if (isTicking) return;
    isTicking = true;
    worker.threads.execute(this::run);
  }

  synchronized void remove(Attempt attempt) {
    running.remove(attempt);
  }

  private synchronized List<Attempt> snapshot() {
    isTicking = !running.isEmpty();
    return List.copyOf(running);
  }

  private void run() {
    while (!worker.ended.await(INTERVAL)) {
      List<Attempt> attempts = snapshot();
      if (attempts.isEmpty()) return;
      hasFailed = false;
      try {
        tick(attempts);
      } catch (RuntimeException | OutOfMemoryError error) { // The other handlers need this thread.
        Transport.LOG.log(WARNING, "the timer of the worker " + worker.name + " failed", error);
        hasFailed = true;
      }
      if (hasFailed) worker.ended.await(Outage.PAUSE); // The next tick repeats those heartbeats.
    }
  }

  private void tick(List<Attempt> attempts) {
    Session session = worker.session;
    boolean isLost = session.isLost();
    var now = Deadline.now();
    var due = new ArrayDeque<Reports.Entry>();
    for (Attempt attempt : attempts) {
      var heartbeat = attempt.tick(session, isLost);
      if (heartbeat != null) due.add(new Reports.Entry(attempt, heartbeat));
    }
    while (!due.isEmpty()) send(Reports.takeBatch(due), session, now);
  }

  /** Repeats the heartbeats of a refused call one by one, so that one refusal stops no other. */
  private void send(List<Reports.Entry> batch, Session session, Deadline now) {
    try {
      worker.callIn(session, tasks -> worker.reports.call(tasks, batch));
      batch.forEach(entry -> entry.attempt().heartbeatAnswered(entry.report(), session, now));
    } catch (TroupeException error) {
      Transport.LOG.log(DEBUG, "heartbeats of the worker " + worker.name + " failed: " + error);
      hasFailed = true;
      if (batch.size() == 1 || error.isOutage()) return;
      batch.forEach(entry -> send(List.of(entry), session, now));
    }
  }
}
