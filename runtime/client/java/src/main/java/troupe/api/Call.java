package troupe.api;

import java.time.Duration;

/**
 * One request to the HTTP API.
 *
 * @param method the HTTP method
 * @param target the escaped path and query
 * @param body JSON, or null
 * @param needsSession whether the route fails without a session
 * @param keyed whether the route takes an Idempotency-Key, which makes a retry safe
 * @param waitTime how long the server may wait before it answers
 * @param recipeType null, or the type by which the server finds the component; {@code target} then
 *     has only the default name
 */
public record Call(String method, String target, byte[] body, boolean needsSession, boolean keyed,
    Duration waitTime, String recipeType) {
  /** Makes a call with a fixed target. */
  public Call(String method, String target, byte[] body, boolean needsSession, boolean keyed,
      Duration waitTime) {
    this(method, target, body, needsSession, keyed, waitTime, null);
  }
}
