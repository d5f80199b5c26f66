package troupe;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Set;
import java.util.regex.Pattern;
import troupe.api.Call;
import troupe.api.Codec;

/** Marks a task's calls for its own job, whose runs would otherwise wait for it. */
final class OwnJob {
  /** The task that this thread executes, as a handler or as part of a command. */
  static final ThreadLocal<Names> TASK = ThreadLocal.withInitial(OwnJob::fromEnvironment);

  private static final Pattern METHODS =
      Pattern.compile("/v1/recipes/[^/]+/(start_runs?|rerun|control)");
  private static final Set<String> REPAIRS = Set.of("rerun", "skip_task", "mark_success");

  /** Both are null outside a task. */
  record Names(String job, String assignment) {}

  private OwnJob() {}

  private static Names fromEnvironment() {
    String job = System.getenv("TROUPE_JOB");
    String run = System.getenv("TROUPE_RUN");
    String task = System.getenv("TROUPE_TASK");
    boolean isComplete = job != null && run != null && task != null;
    return new Names(job, isComplete ? job + "." + run + "." + task : null);
  }

  /** Adds a flag to the call if it starts or repairs a run of the own job, and has no such flag. */
  static Call withFlag(Call call) {
    String job = TASK.get().job();
    if (job == null || call.body() == null || !METHODS.matcher(call.target()).matches()) {
      return call;
    }
    JsonNode fields = Codec.decode(call.body(), JsonNode.class);
    boolean hasStartTime = // It excludes `now`.
        fields.path("delay_ms").asLong() != 0 || fields.path("start_at_ms").asLong() != 0;
    if (!job.equals(fields.path("job").textValue()) || fields.hasNonNull("now")
        || fields.hasNonNull("from_task") || hasStartTime
        || !REPAIRS.contains(fields.path("action").asText("rerun"))) {
      return call;
    }
    boolean isStart = call.target().endsWith("/start_run") || call.target().endsWith("/start_runs");
    ((ObjectNode) fields).put(isStart ? "from_task" : "now", true);
    return new Call(call.method(), call.target(), Codec.encode(fields),
        call.needsSession(), call.keyed(), call.waitTime(), call.recipeType());
  }
}
