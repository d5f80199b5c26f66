package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.net.URLDecoder;
import java.util.regex.Pattern;
import troupe.api.Call;
import troupe.api.Caller;
import troupe.api.Codec;
import troupe.api.Config;

/** Warns when a rollout loses a part of its target (docs/recipes/configuration.md). */
final class Rollouts {
  private static final Pattern RETARGET = Pattern.compile("/v1/recipes/([^/]+)/retarget");

  private Rollouts() {}

  /** Makes a call whose target has its final component. */
  static byte[] invoke(Call call, Components components, Caller caller) {
    String warning = call.target().endsWith("/retarget") ? warning(call, components, caller) : null;
    byte[] response = caller.invoke(call);
    if (warning != null) Transport.LOG.log(WARNING, warning);
    return response;
  }

  /** Returns null unless the call leaves out a part of the current target. */
  private static String warning(Call call, Components components, Caller caller) {
    var target = RETARGET.matcher(call.target());
    if (!target.matches() || call.body() == null) return null;
    String component = URLDecoder.decode(target.group(1), UTF_8);
    JsonNode given = Codec.decode(call.body(), JsonNode.class);
    if (given.has("label") && given.has("percent")) return null;
    String key = given.path("key").asText();
    Config.StatusResult before;
    try {
      if (!components.hasType(component, "recipe.config")) return null;
      before = new Config(caller, component).status(new Config.StatusParams().key(key));
    } catch (TroupeException unreadable) {
      return null; // The caller may have only the right to write. The call reports other errors.
    }
    String removed;
    if (!given.has("label") && !before.label().isEmpty()) {
      removed = "label '" + before.label() + "'";
    } else if (!given.has("percent") && before.percent() != 0) {
      removed = "percent " + before.percent();
    } else {
      return null;
    }
    return "retarget has removed the " + removed + " from the rollout of " + key
        + ", so its subscribers lose the staged value; pass both percent and label";
  }
}
