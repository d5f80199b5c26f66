package troupe;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Set;
import java.util.regex.Pattern;
import troupe.api.Call;
import troupe.api.Caller;
import troupe.api.Codec;

/** Adds {@code now} to a task's calls for its own job, whose runs would otherwise wait for it. */
final class OwnJob {
  /** The task that this thread executes, as a handler or as part of a command. */
  static final ThreadLocal<Names> TASK = ThreadLocal.withInitial(OwnJob::fromEnvironment);

  private static final Pattern METHODS =
      Pattern.compile("/v1/recipes/[^/]+/(start_run|rerun|control)");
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

  /** Passes the call on, with {@code now} where the own job needs it. */
  static byte[] invoke(Call call, Caller next) {
    Call immediate = withNow(call);
    try {
      if (immediate != null) return next.invoke(immediate);
    } catch (TroupeException error) { // Before 0.5.0, servers refuse `now`, and no run waits.
      if (!Receipts.UNSUPPORTED.contains(error.code())) throw error;
    }
    return next.invoke(call);
  }

  /** Returns null unless the call starts or repairs a run of the own job, and omits the field. */
  private static Call withNow(Call call) {
    String job = TASK.get().job();
    if (job == null || call.body() == null || !METHODS.matcher(call.target()).matches()) return null;
    JsonNode fields = Codec.decode(call.body(), JsonNode.class);
    if (!job.equals(fields.path("job").textValue()) || fields.hasNonNull("now")
        || !REPAIRS.contains(fields.path("action").asText("rerun"))) {
      return null;
    }
    byte[] body = Codec.encode(((ObjectNode) fields).put("now", true));
    return new Call(call.method(), call.target(), body, call.needsSession(), call.keyed(),
        call.waitTime(), call.recipeType());
  }
}
