package troupe;

import static java.util.stream.Collectors.toSet;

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
  /** While all slots are taken, a poll brings only cancellations, so a short task needs no poll. */
  private static final Duration FULL_PAUSE = Duration.ofMillis(50);

  record Key(String name, long attempt, long fence) {
    Key(Tasks.Assignment assigned) {
      this(assigned.name(), assigned.attempt(), assigned.fence());
    }
  }

  private final Worker worker;
  private final Map<Key, Attempt> attempts = new LinkedHashMap<>(); // The oldest is first.
  private final List<Attempt> withdrawn = new ArrayList<>(); // They may still owe a final report.
  private volatile Signal hasRoom = new Signal(); // Each poll replaces it.
  private long polledTasks; // The number of new attempts that polls have brought.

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
      if (isNew && !assigned.brief() && start(assigned, assigned.details(), null)) polledTasks++;
      if (assigned.cancelled() && attempts.containsKey(key)) attempts.get(key).cancel();
    }
    gone.forEach(this::withdraw);
    hasRoom = new Signal();
    if (attempts.size() < worker.slots.count) hasRoom.set();
    return isComplete;
  }

  /** Returns the known attempts that a reply with changes is about. */
  static Set<Key> changed(Set<Key> known, Tasks.PollResult changes) {
    var names = new HashSet<>(changes.removed());
    changes.assignments().forEach(assigned -> names.add(assigned.name()));
    return known.stream().filter(key -> names.contains(key.name())).collect(toSet());
  }

  /** Whether a removed task has arrived since the poll, so that it may be a newer attempt. */
  synchronized boolean removesNewer(Set<Key> known, Tasks.PollResult changes) {
    var removed = new HashSet<>(changes.removed());
    return attempts.keySet().stream()
        .anyMatch(key -> removed.contains(key.name()) && !known.contains(key));
  }

  void pauseWhileFull() {
    hasRoom.await(FULL_PAUSE);
  }

  synchronized long polledTasks() {
    return polledTasks;
  }

  /** Whether the slot that an outcome has freed would be the next task's. */
  synchronized boolean startsAtOnce() {
    long lingering = withdrawn.stream().filter(Attempt::needsSlot).count();
    return attempts.size() + lingering <= worker.slots.count && !worker.isStopping();
  }

  /**
   * Applies the reply to a report call, which began in {@code session} at the count {@code polled}.
   * During a drain, the next poll delivers the unstarted tasks.
   */
  synchronized void continued(
      List<Attempt> ended, List<Tasks.NextTask> next, Session session, long polled) {
    ended.forEach(attempt -> attempts.remove(attempt.key()));
    for (var task : next) {
      // If a poll has overtaken the reply, the task may have ended already.
      Session startedIn = task.started() && polled == polledTasks ? session : null;
      if (task.started() || !worker.isStopping()) {
        start(task.assignment(), task.details(), startedIn);
      }
    }
    if (attempts.size() < worker.slots.count) hasRoom.set();
  }

  /** Lets withdrawn attempts confirm their stop. A handler may ignore its interruption. */
  void awaitStops() {
    var limit = Deadline.after(STOP_WAIT);
    withdrawn().forEach(attempt -> attempt.awaitEnd(limit.remaining()));
  }

  /** Returns false if the inbox has the attempt already. */
  private boolean start(Tasks.Assignment assigned, Tasks.TaskDetails details, Session startedIn) {
    if (attempts.containsKey(new Key(assigned))) return false;
    var attempt = new Attempt(worker, assigned, details, startedIn);
    attempts.put(attempt.key(), attempt);
    if (assigned.cancelled()) attempt.cancel();
    worker.threads.execute(attempt);
    return true;
  }

  private void withdraw(Key key) {
    Attempt attempt = attempts.remove(key);
    if (attempt == null) return;
    attempt.lose();
    withdrawn.add(attempt);
  }
}
