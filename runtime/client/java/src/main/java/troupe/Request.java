package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import troupe.api.Call;
import troupe.api.Codec;

/**
 * An HTTP request. {@code waitTime} is how long the server may delay the response on purpose, and
 * {@code sessionMark} is the {@link SeenZxids#mark} at which its session was opened.
 */
record Request(String method, String target, byte[] body, Map<String, String> headers,
    Duration waitTime, Effect effect, long sessionMark) {
  /** The server's limit for a call, except for those of the lock recipe. */
  static final Duration MAX_WAIT = Duration.ofMinutes(5);
  /** With this header, the server finds the component. */
  static final String RECIPE_TYPE = "Troupe-Recipe-Type";

  enum Effect {
    /** The caller need not know whether the request took effect, or how often. */
    HARMLESS,
    /** An Idempotency-Key makes the request safe to repeat. */
    KEYED,
    /** The request must not be repeated once it may have arrived. */
    UNREPEATABLE
  }

  Request(String method, String target, byte[] body, Map<String, String> headers,
      Duration waitTime, Effect effect) {
    this(method, target, body, headers, waitTime, effect, Long.MAX_VALUE);
  }

  static Request harmless(String method, String target, byte[] json) {
    return new Request(method, target, json, Map.of("Content-Type", "application/json"),
        Duration.ZERO, Effect.HARMLESS);
  }

  static Request harmless(Call call) {
    return of(call, Effect.HARMLESS);
  }

  static Request of(Call call) {
    Effect effect = call.method().equals("GET") ? Effect.HARMLESS
        : call.keyed() ? Effect.KEYED : Effect.UNREPEATABLE;
    Request request = OwnJob.withHeader(of(call, effect));
    return call.keyed() ? request.with("Idempotency-Key", UUID.randomUUID().toString()) : request;
  }

  private static Request of(Call call, Effect effect) {
    var request = new Request(call.method(), call.target(), call.body(),
        Map.of("Content-Type", "application/json"), call.waitTime(), effect);
    return call.recipeType() == null ? request : request.with(RECIPE_TYPE, call.recipeType());
  }

  /** Returns the target of a znode below /v1/tree or /v1/watch. */
  static String znode(String route, String path) {
    if (path.startsWith("/")) return "/v1/" + route + escape(path).replace("%2F", "/");
    throw new IllegalArgumentException("the znode path '" + path + "' must start with a slash");
  }

  static String escape(String text) {
    return URLEncoder.encode(text, UTF_8).replace("+", "%20");
  }

  Request with(String header, String value) {
    var extended = new HashMap<>(headers);
    extended.put(header, value);
    return new Request(method, target, body, extended, waitTime, effect, sessionMark);
  }

  Request inSession(String token, long mark) {
    return new Request(method, target, body, headers, waitTime, effect, mark)
        .with("Troupe-Session", token);
  }

  /** Returns the retry of a waiting call, which would otherwise wait again from the start. */
  Request waitingOnly(Duration remaining) {
    if (waitTime.isZero() || body == null) return this;
    var fields = (ObjectNode) Codec.decode(body, JsonNode.class);
    if (fields.path("wait_ms").asLong() < 0) return this;
    fields.put("wait_ms", remaining.toMillis());
    return new Request(method, target, Codec.encode(fields), headers, remaining, effect,
        sessionMark);
  }

  /** Omits the headers, which have the session's secret. */
  @Override
  public String toString() {
    return method + " " + target;
  }
}
