package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import troupe.api.Call;
import troupe.api.Codec;

/**
 * Finds the component for a helper or a generated call (docs/use/finding-recipes.md). A choice
 * never changes, and a failed search is repeated.
 */
final class Components {
  private static final String PREFIX = "/v1/recipes/";
  private static final Default LOCKS = new Default("locks", "recipe.lock", true);

  private final Transport transport;
  private final Map<Default, Listed> chosen = new ConcurrentHashMap<>();
  private final ReentrantLock searching = new ReentrantLock();
  private volatile List<Listed> lockComponents = List.of();

  /** The component and the whole path of a lock. */
  record LockPlace(String component, String path) {}

  /** With prefersType, another plugin under the name counts only if the server lacks the recipe. */
  private record Default(String name, String recipeType, boolean prefersType) {}

  private record Listed(String component, String type, String mount) {}

  private record Listing(List<Listed> configured) {}

  Components(Transport transport) {
    this.transport = transport;
  }

  /** Puts the component that the client has found into the target of a call. */
  Call withComponent(Call call) {
    if (call.recipeType() == null) return call;
    int slash = call.target().lastIndexOf('/');
    String name = URLDecoder.decode(call.target().substring(PREFIX.length(), slash), UTF_8);
    String found = find(new Default(name, call.recipeType(), false), "the parameter `component`",
        "unknown_recipe").component();
    String target = PREFIX + URLEncoder.encode(found, UTF_8).replace("+", "%20")
        + call.target().substring(slash);
    return new Call(call.method(), target, call.body(), call.needsSession(), call.keyed(),
        call.waitTime());
  }

  LockPlace findLock(String name) {
    if (!name.startsWith("/")) {
      Listed found = find(LOCKS, "the lock's whole path", "bad_path");
      return new LockPlace(found.component(), found.mount() + "/" + name);
    }
    return knownLock(name).or(() -> { // A reload of the server may have added the mount.
      lockComponents = candidates(LOCKS);
      return knownLock(name);
    }).orElseThrow(() -> new TroupeException("bad_path", "the lock '" + name + "' must be a path "
        + "below a mount of recipe.lock: " + lockComponents.stream().map(Listed::mount).toList()));
  }

  private Optional<LockPlace> knownLock(String path) {
    return lockComponents.stream().filter(listed -> path.startsWith(listed.mount() + "/"))
        .findFirst().map(listed -> new LockPlace(listed.component(), path));
  }

  /**
   * Returns the component with the default name, else the only one of its type. Among several
   * others, it throws an exception with {@code code}, which recommends {@code option}.
   */
  private Listed find(Default wanted, String option, String code) {
    Listed known = chosen.get(wanted);
    if (known != null) return known;
    // The list is costly for the server, so concurrent first calls wait for one search, for a time.
    try {
      boolean hasTurn =
          searching.tryLock(transport.share(transport.timeout).toNanos(), TimeUnit.NANOSECONDS);
      try {
        return chosen.containsKey(wanted) ? chosen.get(wanted) : search(wanted, option, code);
      } finally {
        if (hasTurn) searching.unlock();
      }
    } catch (InterruptedException interruption) {
      throw TroupeException.Interrupted.restoringStatus();
    }
  }

  private Listed search(Default wanted, String option, String code) {
    List<Listed> candidates = candidates(wanted);
    Listed found = candidates.stream().filter(listed -> listed.component().equals(wanted.name()))
        .findFirst().orElse(null);
    if (found == null && candidates.size() > 1) {
      throw new TroupeException(code, "the server has several components of type "
          + wanted.recipeType() + ", and none is called " + wanted.name() + "; choose one with "
          + option + ": " + candidates.stream().map(each -> each.component() + " at "
              + each.mount()).collect(Collectors.joining(", ")));
    }
    chosen.putIfAbsent(wanted, found != null ? found : candidates.get(0));
    return chosen.get(wanted);
  }

  /** Returns at least one component, which need not be running. */
  private List<Listed> candidates(Default wanted) {
    var all = Codec.decode(transport.get("/v1/recipes").body(), Listing.class).configured();
    List<Listed> typed = all.stream().filter(listed -> listed.type().equals(wanted.recipeType()))
        .sorted(Comparator.comparing(Listed::component)).toList();
    List<Listed> named =
        all.stream().filter(listed -> listed.component().equals(wanted.name())).toList();
    if (!named.isEmpty() && (!wanted.prefersType() || typed.isEmpty())) return named;
    if (!typed.isEmpty()) return typed;
    throw new TroupeException("unknown_recipe", "the server runs no " + wanted.recipeType()
        + "; add one to its deployment file, as in configs/single.yaml");
  }
}
