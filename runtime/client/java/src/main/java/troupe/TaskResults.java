package troupe;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import troupe.api.Tasks;
import troupe.api.Tasks.Outcome;

/** Reads the outcomes of tasks, for the handles of runs and for a worker's tasks. */
final class TaskResults {
  private TaskResults() {}

  /** Returns the outcomes of all pages, up to and with the first that has no result. */
  static List<Outcome> read(Tasks.ReadResultsParams query,
      Function<Tasks.ReadResultsParams, Tasks.ReadResultsResult> call) {
    var outcomes = new ArrayList<Outcome>();
    while (true) {
      var page = call.apply(query.offset(outcomes.size()));
      for (Outcome outcome : page.outcomes()) {
        outcomes.add(outcome);
        if (outcome.code() != Tasks.OutcomeCode.OK) return outcomes;
      }
      if (outcomes.size() >= page.total()) return outcomes;
    }
  }

  /** Returns the result, or throws the reason why there is none. */
  static byte[] resultIn(Outcome outcome) {
    return switch (outcome.code()) {
      case OK -> outcome.result().clone(); // Several waits may have the same reply.
      case RUN_FAILED ->
          throw new TroupeException.RunFailed(outcome.message(), outcome.task(), outcome.error());
      case RUN_CANCELLED -> throw new TroupeException.RunCancelled(outcome.message());
      case INCOMPLETE_RESULT -> throw new TroupeException.IncompleteResult(outcome.message());
      default -> throw new TroupeException.NoResult(outcome.message());
    };
  }
}
