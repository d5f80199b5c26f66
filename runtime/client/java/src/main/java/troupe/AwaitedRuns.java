package troupe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import troupe.api.Tasks;

/**
 * The waits of a client, and the changes that the server's copy of their runs still lacks. It makes
 * the calls of {@code await_runs} and applies their replies, but sends nothing.
 */
final class AwaitedRuns {
  private static final int MAX_CHANGES = 1000; // The server's limit for each of add and remove.

  private final Map<RunId, Set<Wait>> wanted = new HashMap<>(); // No entry is empty.
  private final Set<Wait> toAdd = new LinkedHashSet<>(); // Each of them is in `wanted`.
  private final Set<RunId> toRemove = new LinkedHashSet<>(); // None of them is in `wanted`.
  private long serial; // Of the last call.

  private record RunId(String job, String run) {
    Tasks.AwaitedRun asAwaited() {
      return new Tasks.AwaitedRun().job(job).run(run);
    }
  }

  record Request(long serial, Tasks.AwaitRunsParams params) {}

  /**
   * What is known of a run's end. {@code summary} is null if the run is missing or unreadable.
   * {@code outcome} is that of the only final task, or null if the reply has not brought it.
   */
  record EndedRun(Tasks.RunFacts summary, Tasks.Outcome outcome) {
    EndedRun(Tasks.DescribeRunResult described) {
      this(described.summary(), null);
    }
  }

  /** One caller's wait for a run. */
  static final class Wait {
    final RunHandle run;
    final Deadline since = Deadline.now();
    final Signal done = new Signal();
    volatile EndedRun ended;
    volatile RuntimeException error;
    boolean isChecked; // Polling has found the run active. Only the monitor's thread uses it.
    private final RunId id;
    private final String waitingTask;
    private long began; // Calls with a higher serial were sent after the wait began.
    /** The server may have had the run before, so an earlier call may be outdated. */
    private boolean isRepeated;

    /** {@code waitingTask} is null outside a handler. */
    Wait(RunHandle run, String waitingTask) {
      this.run = run;
      this.waitingTask = waitingTask;
      id = new RunId(run.job.id.name(), run.name());
    }
  }

  synchronized void begin(Wait wait) {
    wait.began = serial;
    wait.isRepeated = toRemove.remove(wait.id) || wanted.containsKey(wait.id);
    wanted.computeIfAbsent(wait.id, id -> new HashSet<>()).add(wait);
    toAdd.add(wait);
  }

  /** Sets the outcome of a wait, unless it has one. Both values are null for an abandoned wait. */
  synchronized void finish(Wait wait, EndedRun ended, RuntimeException error) {
    Set<Wait> waits = wanted.get(wait.id);
    if (waits == null || !waits.remove(wait)) return;
    toAdd.remove(wait);
    if (waits.isEmpty()) {
      wanted.remove(wait.id);
      toRemove.add(wait.id);
    }
    wait.ended = ended;
    wait.error = error;
    wait.done.set();
  }

  synchronized List<Wait> waits() {
    return wanted.values().stream().flatMap(Set::stream).toList();
  }

  synchronized boolean isEmpty() {
    return wanted.isEmpty();
  }

  /** Begins the server's copy again. Later calls add the runs that do not fit. */
  synchronized Request resetCall() {
    toAdd.addAll(waits());
    toRemove.clear();
    Request request = nextCall();
    request.params().reset(true);
    return request;
  }

  /**
   * Only this call removes runs, so a run in neither {@code wanted} nor {@code toRemove} is not in
   * its reply by an earlier add. It does not wait while further removals are due.
   */
  synchronized Request waitingCall(Duration limit) {
    Request request = nextCall();
    request.params().remove(take(toRemove).stream().map(RunId::asAwaited).toList())
        .waitMs(toRemove.isEmpty() ? Math.max(limit.toMillis(), 1) : 0);
    return request;
  }

  /** Adds runs beside a waiting call. Returns null if there are none. */
  synchronized Request addingCall() {
    return toAdd.isEmpty() ? null : nextCall();
  }

  private Request nextCall() {
    serial++;
    return new Request(serial, new Tasks.AwaitRunsParams().serial(serial).add(take(toAdd).stream()
        .map(wait -> wait.id.asAwaited().waitingTask(wait.waitingTask)).toList()));
  }

  private static <T> List<T> take(Set<T> from) {
    var taken = new ArrayList<T>();
    for (var each = from.iterator(); each.hasNext() && taken.size() < MAX_CHANGES; each.remove()) {
      taken.add(each.next());
    }
    return taken;
  }

  /**
   * Ends the waits for the runs in a reply. If the reply may describe a run as it was before a wait
   * began, such as before its start or its repair, the next call asks again.
   */
  synchronized void replied(Request request, List<Tasks.EndedRun> runs) {
    for (Tasks.EndedRun run : runs) {
      var id = new RunId(run.job(), run.run());
      var ended = new EndedRun(run.summary(), run.outcome());
      for (Wait wait : List.copyOf(wanted.getOrDefault(id, Set.of()))) {
        if (wait.began < request.serial() || (!wait.isRepeated && run.summary() != null)) {
          finish(wait, ended, null);
        } else {
          toAdd.add(wait);
        }
      }
      if (!wanted.containsKey(id)) toRemove.add(id);
    }
  }
}
