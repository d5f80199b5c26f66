package troupe;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import troupe.api.Codec;

/**
 * Keeps the mounts that the server has named (docs/use/finding-recipes.md), so that a lock cycle
 * needs no extra request.
 */
final class LockMounts {
  private final Transport transport;
  private final Map<String, String> components = new ConcurrentHashMap<>(); // By their mounts.
  private volatile Resolved byDefault;

  /** The component and the whole path of a lock. */
  record LockPlace(String component, String path) {}

  private record Resolved(String component, String mount) {}

  LockMounts(Transport transport) {
    this.transport = transport;
  }

  LockPlace find(String name) {
    if (!name.startsWith("/")) {
      if (byDefault == null) byDefault = resolve("");
      return new LockPlace(byDefault.component(), byDefault.mount() + "/" + name);
    }
    for (var known : components.entrySet()) {
      if (name.startsWith(known.getKey() + "/")) return new LockPlace(known.getValue(), name);
    }
    return new LockPlace(resolve("?path=" + Request.escape(name)).component(), name);
  }

  private Resolved resolve(String query) {
    var request = Request.harmless("GET", "/v1/recipes/locks" + query, null)
        .with(Request.RECIPE_TYPE, "recipe.lock");
    var found = Codec.decode(
        transport.send(request, transport.closed, transport.timeout).body(), Resolved.class);
    components.put(found.mount(), found.component());
    return found;
  }
}
