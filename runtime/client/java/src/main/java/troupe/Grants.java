package troupe;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.regex.Pattern;
import troupe.api.Codec;

/** The calls whose results last only as long as their session. Python and Go list the same. */
final class Grants {
  private static final Pattern METHODS =
      Pattern.compile("/v1/recipes/[^/]+/(acquire|acquire_permits|assignment|enter|join|take)");

  private Grants() {}

  static boolean isGrant(Request request) {
    var found = METHODS.matcher(request.target());
    if (!found.matches() || request.body() == null) return false;
    JsonNode fields = Codec.decode(request.body(), JsonNode.class);
    return switch (found.group(1)) {
      case "acquire" -> fields.has("locks"); // The tokens of a rate limit outlast the session.
      case "take" -> fields.path("release_with_session").asBoolean();
      default -> true;
    };
  }
}
