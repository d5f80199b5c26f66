package troupe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import troupe.api.Tasks;

/**
 * The attempts of a worker, from the replies to its polls and its reports. Those arrive in any
 * order. If an outdated one lists an ended attempt, the scheduler refuses the second start.
 */
final class Inbox {
  private static final Duration STOP_WAIT = Duration.ofSeconds(5);

  record Key(String name, long attempt, long fence) {
    Key(Tasks.Assignment assigned) {
      this(assigned.name(), assigned.attempt(), assigned.fence());
    }
  }

  private final Worker worker;
  private final Map<Key, Attempt> attempts = new LinkedHashMap<>(); // The oldest is first.
  private final List<Attempt> withdrawn = new ArrayList<>(); // They may still owe a final report.

  Inbox(Worker worker) {
    this.worker = worker;
  }

  synchronized Set<Key> keys() {
    return Set.copyOf(attempts.keySet());
  }

  synchronized List<Attempt> attempts() {
    return List.copyOf(attempts.values());
  }

  /** Returns the attempts that have left the inbox, and have not ended. */
  synchronized List<Attempt> withdrawn() {
    withdrawn.removeIf(Attempt::hasEnded);
    return List.copyOf(withdrawn);
  }

  /**
   * Only an attempt that was {@code known} before the poll is withdrawn if the poll omits it.
   * Returns false if a new attempt is brief. The next poll delivers it, as it is still unknown.
   */
  synchronized boolean polled(Set<Key> known, List<Tasks.Assignment> listed) {
    boolean isComplete = true;
    var gone = new HashSet<>(known);
    for (var assigned : listed) {
      var key = new Key(assigned);
      boolean isNew = !gone.remove(key);
      if (isNew && assigned.brief()) isComplete = false;
      if (isNew && !assigned.brief()) start(assigned, assigned.details());
      if (assigned.cancelled() && attempts.containsKey(key)) attempts.get(key).cancel();
    }
    gone.forEach(this::withdraw);
    return isComplete;
  }

  /** During a drain, the next poll delivers the tasks, so that they bring no further ones. */
  synchronized void continued(Tasks.Assignment ended, List<Tasks.NextTask> next) {
    if (next == null || next.isEmpty() || worker.isStopping()) return;
    withdraw(new Key(ended));
    next.forEach(task -> start(task.assignment(), task.details()));
  }

  /** Lets withdrawn attempts confirm their stop. A handler may ignore its interruption. */
  void awaitStops() {
    var limit = Deadline.after(STOP_WAIT);
    withdrawn().forEach(attempt -> attempt.awaitEnd(limit.remaining()));
  }

  private void start(Tasks.Assignment assigned, Tasks.TaskDetails details) {
    if (attempts.containsKey(new Key(assigned))) return;
    var attempt = new Attempt(worker, assigned, details);
    attempts.put(new Key(assigned), attempt);
    if (assigned.cancelled()) attempt.cancel();
    Transport.daemon("troupe-attempt", attempt).start();
  }

  private void withdraw(Key key) {
    withdrawn.removeIf(Attempt::hasEnded);
    Attempt attempt = attempts.remove(key);
    if (attempt == null) return;
    attempt.lose();
    withdrawn.add(attempt);
  }
}
