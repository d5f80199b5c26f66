package troupe;

import static java.lang.System.Logger.Level.DEBUG;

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
      try {
        tick(attempts);
      } catch (RuntimeException | OutOfMemoryError error) { // The next tick repeats them.
        Transport.LOG.log(DEBUG, "heartbeats of the worker " + worker.name + " failed: " + error);
        worker.ended.await(Outage.PAUSE);
      }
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
    while (!due.isEmpty()) {
      var batch = Reports.takeBatch(due);
      worker.callIn(session, tasks -> worker.reports.call(tasks, batch));
      batch.forEach(entry -> entry.attempt().heartbeatAnswered(entry.report(), session, now));
    }
  }
}
