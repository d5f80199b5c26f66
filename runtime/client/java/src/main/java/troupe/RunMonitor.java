package troupe;

import static java.util.stream.Collectors.groupingBy;

import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import troupe.api.Tasks;

/**
 * Waits for the ends of runs, with one request at a time for all waiters of a client. Its thread
 * checks a new waiter's run at once, and then all runs in rounds.
 */
final class RunMonitor {
  // Each request that finds a run still active delays the next round by its cost.
  private static final long DESCRIBE_COST_MS = 20;
  private static final long TASK_COST_MS = 1;
  private static final long PAGE_COST_MS = 500;
  /** For more waiters of one job, a list of its active runs is cheaper. */
  private static final int MAX_DESCRIBED = 25;
  private static final long MAX_BACKOFF_MS = 1000;
  /** An earlier deadline still allows this long for the first check. */
  private static final long FIRST_CHECK_MS = 1000;

  private final Signal closed;
  private final Set<Waiter> waiters = new LinkedHashSet<>(); // In the order of arrival.
  private Signal arrival; // Null while `poll` does not run.

  private static final class Waiter {
    final RunHandle run;
    final long since = nowMs();
    final Signal checked = new Signal();
    final Signal done = new Signal();
    volatile Tasks.DescribeRunResult ended;
    volatile RuntimeException error;

    Waiter(RunHandle run) {
      this.run = run;
    }
  }

  RunMonitor(Signal closed) {
    this.closed = closed;
    closed.listen(this::wake);
  }

  /** Returns the ended run, or nothing at the deadline. */
  Optional<Tasks.DescribeRunResult> await(RunHandle run, Deadline deadline) {
    var waiter = new Waiter(run);
    try {
      add(waiter);
      waiter.done.await(deadline.remaining());
      waiter.checked.await(Duration.ofMillis(waiter.since + FIRST_CHECK_MS - nowMs()));
    } finally {
      remove(waiter);
    }
    if (waiter.error != null) throw waiter.error;
    return Optional.ofNullable(waiter.ended);
  }

  private synchronized void add(Waiter waiter) {
    waiters.add(waiter);
    if (arrival == null) {
      var thread = new Thread(this::poll, "troupe-runs");
      thread.setDaemon(true);
      thread.start();
      arrival = new Signal();
    }
    arrival.set();
  }

  private synchronized void remove(Waiter waiter) {
    waiters.remove(waiter);
  }

  private synchronized void wake() {
    if (arrival != null) arrival.set();
  }

  private void poll() {
    var outage = new Outage("the wait for runs");
    long lastRound = nowMs();
    long cost = 0;
    while (true) {
      List<Waiter> all;
      var woken = new Signal();
      synchronized (this) {
        all = List.copyOf(waiters);
        arrival = all.isEmpty() ? null : woken;
      }
      if (all.isEmpty()) return;
      long backoff = Math.min((lastRound - all.get(all.size() - 1).since) / 4, MAX_BACKOFF_MS);
      long due = lastRound + Math.max(Math.max(cost, backoff), DESCRIBE_COST_MS);
      try {
        if (nowMs() >= due || closed.isSet()) {
          cost = checkAll(all);
          lastRound = nowMs();
          outage.succeeded();
        } else {
          all.stream().filter(waiter -> !waiter.checked.isSet()).forEach(this::check);
          woken.await(Duration.ofMillis(due - nowMs()));
        }
      } catch (TroupeException error) {
        Thread.interrupted(); // The waiters need this thread.
        outage.failed(error);
      }
    }
  }

  /** Returns the cost of the round. */
  private long checkAll(List<Waiter> all) {
    long cost = 0;
    for (var group : all.stream().collect(groupingBy(waiter -> waiter.run.job.id)).values()) {
      var active = new HashSet<String>();
      if (group.size() > MAX_DESCRIBED) cost += listActive(group.get(0).run.job, active);
      for (Waiter waiter : group) {
        if (!active.contains(waiter.run.name())) cost += check(waiter);
        waiter.checked.set();
      }
    }
    return cost;
  }

  /** Adds a job's active runs to {@code active}, and returns the cost. */
  private static long listActive(JobHandle job, Set<String> active) {
    var request = new Tasks.ListRunsParams().job(job.id.name())
        .state(Tasks.ListRunsParamsState.ACTIVE).limit(1000);
    for (long cost = PAGE_COST_MS; ; cost += PAGE_COST_MS) {
      try {
        var page = job.tasks.listRuns(request);
        page.runs().forEach(run -> active.add(run.run()));
        // From "/h/" on, the pages are the history.
        if (page.next().isEmpty() || page.next().contains("/h/")) return cost;
        request.after(page.next());
      } catch (RuntimeException error) {
        throwIfOutage(error);
        return cost; // Each waiter gets the error of its own check.
      }
    }
  }

  /** Finishes the waiter unless its run is active. Returns the cost. */
  private long check(Waiter waiter) {
    try {
      var found = waiter.run.describe();
      if (found.summary().state() == Tasks.RunFactsState.ACTIVE) {
        waiter.checked.set();
        return DESCRIBE_COST_MS + TASK_COST_MS * found.tasks().size();
      }
      waiter.ended = found;
    } catch (RuntimeException error) {
      throwIfOutage(error);
      waiter.error = error;
    }
    remove(waiter);
    waiter.checked.set();
    waiter.done.set();
    return 0;
  }

  private static void throwIfOutage(RuntimeException error) {
    if (error instanceof TroupeException typed && typed.isOutage()) throw typed;
  }

  private static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }
}
