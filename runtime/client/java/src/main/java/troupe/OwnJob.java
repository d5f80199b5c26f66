package troupe;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Set;
import java.util.regex.Pattern;
import troupe.api.Call;
import troupe.api.Codec;

/** Adds {@code now} to a task's calls for its own job, whose runs would otherwise wait for it. */
final class OwnJob {
  /** The job whose task this thread executes, or null. */
  static final ThreadLocal<String> NAME =
      ThreadLocal.withInitial(() -> System.getenv("TROUPE_JOB"));

  private static final Pattern METHODS =
      Pattern.compile("/v1/recipes/[^/]+/(start_run|rerun|control)");
  private static final Set<String> REPAIRS = Set.of("rerun", "skip_task", "mark_success");

  private OwnJob() {}

  /** Returns null unless the call starts or repairs a run of the own job, and omits the field. */
  static Call withNow(Call call) {
    if (NAME.get() == null || call.body() == null || !METHODS.matcher(call.target()).matches()) {
      return null;
    }
    JsonNode fields = Codec.decode(call.body(), JsonNode.class);
    if (!NAME.get().equals(fields.path("job").textValue()) || fields.hasNonNull("now")
        || !REPAIRS.contains(fields.path("action").asText("rerun"))) {
      return null;
    }
    byte[] body = Codec.encode(((ObjectNode) fields).put("now", true));
    return new Call(call.method(), call.target(), body, call.needsSession(), call.keyed(),
        call.waitTime(), call.recipeType());
  }
}
