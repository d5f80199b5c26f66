package troupe;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;
import troupe.AwaitedRuns.EndedRun;
import troupe.api.Tasks;
import troupe.api.Tasks.Outcome;
import troupe.api.Tasks.OutcomeCode;
import troupe.api.Tasks.RunFactsState;

/** The waits and reads of one call of a run's handle, which share its timeout. */
final class RunReader {
  private static final int MAX_PAGE_RUNS = 250; // The server answers for no more in one call.
  /** After its deadline, a wait takes at most so long for a last check of the run. */
  private static final Duration LAST_CHECK = Duration.ofSeconds(1);

  private final RunHandle run;
  private final JobHandle job;
  private final Deadline deadline;

  RunReader(RunHandle run, Deadline deadline) {
    this.run = run;
    job = run.job;
    this.deadline = deadline;
  }

  /** Returns a run that has a summary. */
  EndedRun awaitEnd() {
    while (true) {
      EndedRun ended = deadline.hasPassed() ? null : job.monitor.await(run, deadline);
      if (ended == null) return lastCheck();
      // Without a summary, the run is missing or forbidden, and `describe` throws the reason.
      if (ended.summary() == null) ended = new EndedRun(read(run::describe));
      if (ended.summary().state() != RunFactsState.ACTIVE) return ended;
      new Signal().await(Deadline.min(Outage.PAUSE, deadline.remaining())); // It has just started.
    }
  }

  /** Returns the run if it has ended. Otherwise the exception says what the run waits for. */
  private EndedRun lastCheck() {
    var done = new Signal();
    var check = new FutureTask<>(() -> inTurn(run::describe));
    job.monitor.transport.threads.execute(() -> {
      check.run();
      done.set();
    });
    try {
      if (!done.await(LAST_CHECK)) throw unanswered(job.monitor.outage);
      var found = RunMonitor.outcome(check);
      if (found.summary().state() != RunFactsState.ACTIVE) return new EndedRun(found);
      throw timedOut(found.waiting());
    } catch (TroupeException error) {
      throw error.isOutage() ? unanswered(error) : error;
    } finally {
      check.cancel(true);
    }
  }

  /** Waits for the run's end, or after a repair for its new end. */
  List<byte[]> results(String task, boolean items) {
    var query = new Tasks.ReadResultsParams().job(job.id.name()).runs(List.of(run.name()))
        .task(task).items(items);
    while (true) {
      Outcome last = awaitEnd().outcome();
      boolean isWanted = last != null && !items
          && (task == null || (last.code() == OutcomeCode.OK && task.equals(last.task())));
      List<Outcome> outcomes = isWanted ? List.of(last) : TaskResults.read(query, this::readPage);
      if (outcomes.stream().noneMatch(outcome -> outcome.code() == OutcomeCode.ACTIVE)) {
        return outcomes.stream().map(TaskResults::resultIn).toList();
      }
    }
  }

  /** Waits for the last active run of a page, because the earlier ones then have mostly ended. */
  static List<byte[]> resultsOf(List<RunHandle> runs, String task, Deadline deadline) {
    var results = new ArrayList<byte[]>();
    while (results.size() < runs.size()) {
      int end = Math.min(runs.size(), results.size() + MAX_PAGE_RUNS);
      List<RunHandle> page = runs.subList(results.size(), end);
      var first = new RunReader(page.get(0), deadline);
      var outcomes = first.readPage(new Tasks.ReadResultsParams().job(first.job.id.name())
          .runs(page.stream().map(RunHandle::name).toList()).task(task)).outcomes();
      RunHandle active = null;
      for (int i = 0; i < outcomes.size(); i++) {
        if (outcomes.get(i).code() == OutcomeCode.ACTIVE) active = page.get(i);
        if (active == null) results.add(TaskResults.resultIn(outcomes.get(i)));
      }
      if (active != null) new RunReader(active, deadline).awaitEnd();
    }
    return results;
  }

  private Tasks.ReadResultsResult readPage(Tasks.ReadResultsParams query) {
    try {
      return read(() -> job.tasks.readResults(query));
    } catch (TroupeException.NoNode missing) {
      read(run::describe); // If the run is missing, this throws a clearer error.
      throw missing;
    }
  }

  private <T> T read(Supplier<T> call) {
    return new Outage("the wait for " + run).retry(() -> inTurn(call), error -> {
      if (deadline.hasPassed()) throw unanswered(error);
    });
  }

  private <T> T inTurn(Supplier<T> call) {
    try {
      long limit = deadline.remaining().plus(LAST_CHECK).toNanos();
      if (!job.monitor.reads.tryAcquire(limit, NANOSECONDS)) throw unanswered(job.monitor.outage);
    } catch (InterruptedException interruption) {
      throw TroupeException.Interrupted.restoringStatus();
    }
    try {
      return call.get();
    } finally {
      job.monitor.reads.release();
    }
  }

  /** {@code outage} may be null. */
  private TroupeException unanswered(TroupeException outage) {
    return timedOut(outage == null ? "no member has answered in time"
        : "no member answers: " + outage.getMessage());
  }

  private TroupeException timedOut(String reason) {
    return new TroupeException.RunTimeout("the wait for " + run + " has timed out, which does not "
        + "stop the run" + (reason.isEmpty() ? "" : " (" + reason + ")")
        + "; wait again, or cancel it");
  }
}
