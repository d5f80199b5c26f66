package troupe;

import static java.util.stream.Collectors.groupingBy;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import troupe.AwaitedRuns.EndedRun;
import troupe.AwaitedRuns.Wait;
import troupe.api.Tasks;

/**
 * Finds the ends of runs after the server has refused a wait, as at a limit. It checks the run of a
 * new wait at once, and then all runs in rounds, with one request at a time. Only the monitor's
 * thread uses it.
 */
final class RunPolling {
  // Each request that finds a run still active delays the next round by its cost.
  private static final long DESCRIBE_COST_MS = 20;
  private static final long TASK_COST_MS = 1;
  private static final long PAGE_COST_MS = 500;
  /** For more waits of one job, a list of its active runs is cheaper. */
  private static final int MAX_DESCRIBED = 25;
  private static final long MAX_BACKOFF_MS = 1000;
  /** The monitor then tries to wait on the server again. */
  private static final Duration PERIOD = Duration.ofSeconds(30);

  private final AwaitedRuns runs;
  private final Deadline end = Deadline.after(PERIOD);
  private Deadline lastRound = Deadline.now();
  private long lastCost;

  RunPolling(AwaitedRuns runs) {
    this.runs = runs;
  }

  /** Whether a round has ended after the period, so that every run was checked. */
  boolean isOver() {
    return lastRound.nanos() - end.nanos() >= 0;
  }

  /** Makes the checks that are due, and returns the time until the next round. */
  Duration step() {
    List<Wait> all = runs.waits();
    long backoff = all.stream().mapToLong(wait -> (lastRound.nanos() - wait.since.nanos()) / 4)
        .min().orElse(0) / 1_000_000;
    Deadline due = lastRound.plus(Duration.ofMillis(
        Math.max(Math.max(lastCost, Math.min(backoff, MAX_BACKOFF_MS)), DESCRIBE_COST_MS)));
    if (!due.hasPassed()) {
      all.stream().filter(wait -> !wait.isChecked).forEach(this::check);
      return due.remaining();
    }
    lastCost = checkAll(all);
    lastRound = Deadline.now();
    return Duration.ZERO;
  }

  /** Returns the cost of the round. */
  private long checkAll(List<Wait> all) {
    long cost = 0;
    for (var group : all.stream().collect(groupingBy(wait -> wait.run.job.id)).values()) {
      var active = new HashSet<String>();
      if (group.size() > MAX_DESCRIBED) cost += listActive(group.get(0).run.job, active);
      for (Wait wait : group) {
        if (!active.contains(wait.run.name())) cost += check(wait);
        wait.isChecked = true;
      }
    }
    return cost;
  }

  /** Adds a job's active runs to {@code active}, and returns the cost. */
  private static long listActive(JobHandle job, Set<String> active) {
    var request = new Tasks.ListRunsParams().job(job.id.name())
        .state(Tasks.ListRunsParamsState.ACTIVE).limit(1000).skipHistory(true);
    for (long cost = PAGE_COST_MS; ; cost += PAGE_COST_MS) {
      try {
        var page = job.tasks.listRuns(request);
        page.runs().forEach(run -> active.add(run.run()));
        if (page.next().isEmpty()) return cost;
        request.after(page.next());
      } catch (RuntimeException error) {
        throwIfOutage(error);
        return cost; // Each wait gets the error of its own check.
      }
    }
  }

  /** Finishes the wait unless its run is active. Returns the cost. */
  private long check(Wait wait) {
    try {
      var found = wait.run.describe();
      if (found.summary().state() == Tasks.RunFactsState.ACTIVE) {
        wait.isChecked = true;
        return DESCRIBE_COST_MS + TASK_COST_MS * found.tasks().size();
      }
      runs.finish(wait, new EndedRun(found), null);
    } catch (RuntimeException error) {
      throwIfOutage(error);
      runs.finish(wait, null, error);
    }
    return 0;
  }

  private static void throwIfOutage(RuntimeException error) {
    if (error instanceof TroupeException typed && typed.isOutage()) throw typed;
  }
}
