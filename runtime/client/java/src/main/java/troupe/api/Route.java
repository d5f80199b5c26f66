package troupe.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.Pattern;

/** An operation of the HTTP API, for generated code. The components are those of {@link Call}. */
public record Route(String method, String path, boolean needsSession, boolean keyed,
    String recipeType) {
  private static final Pattern PLACEHOLDER = Pattern.compile("\\{(.+?)}");
  private static final long MAX_WAIT_MS = Duration.ofDays(365).toMillis(); // Stands for no limit.

  /** Makes a route with a fixed path. */
  public Route(String method, String path, boolean needsSession, boolean keyed) {
    this(method, path, needsSession, keyed, null);
  }

  /** Returns the route of a recipe's method. */
  public static Route recipe(String component, String method, boolean needsSession) {
    return defaultRecipe(component, null, method, needsSession);
  }

  /** Returns the route of a recipe's method, for a caller that names no component. */
  public static Route defaultRecipe(String defaultName, String recipeType, String method,
      boolean needsSession) {
    String path = "/v1/recipes/" + escape(defaultName) + "/" + escape(method);
    return new Route("POST", path, needsSession, true, recipeType);
  }

  /**
   * Calls the route and decodes its result. The fields of {@code params} fill the placeholders in
   * the path. The remaining fields become the query of a GET, and otherwise the body.
   */
  public <T> T send(Caller caller, Object params, Class<T> result) {
    ObjectNode fields = Codec.encodeFields(params);
    String target = PLACEHOLDER.matcher(path).replaceAll(found -> segment(fields, found.group(1)));
    byte[] body = null;
    if (method.equals("GET")) {
      var query = new StringJoiner("&", "?", "").setEmptyValue("");
      fields.fieldNames().forEachRemaining(
          name -> query.add(escape(name) + "=" + escape(fields.get(name).asText())));
      target += query;
    } else if (!fields.isEmpty()) {
      body = Codec.encode(fields);
    }
    long waitMs = fields.path("wait_ms").asLong();
    if (waitMs < 0 || waitMs > MAX_WAIT_MS) waitMs = MAX_WAIT_MS;
    byte[] response = caller.invoke(
        new Call(method, target, body, needsSession, keyed, Duration.ofMillis(waitMs), recipeType));
    return result == Empty.class ? result.cast(new Empty()) : Codec.decode(response, result);
  }

  private String segment(ObjectNode fields, String name) {
    JsonNode value = fields.remove(name);
    if (value == null || List.of("", ".", "..").contains(value.asText())) {
      throw new IllegalArgumentException(path + ": " + name + " must be a name, not " + value);
    }
    return escape(value.asText());
  }

  private static String escape(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
  }
}
