package troupe;

import static java.lang.System.Logger.Level.ERROR;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import troupe.api.Caller;
import troupe.api.Services;

/**
 * Picks locally from a list of instances that it updates in the background. During an outage, it
 * uses the last list. Threads may share it.
 */
public final class Balancer implements AutoCloseable {
  private static final long POLL_MS = 1000;
  private static final int PAGE_INSTANCES = 500;

  private final String component;
  private final String service;
  private final Picker picker = new Picker();
  private final AtomicReference<RuntimeException> end = new AtomicReference<>(); // Of the updates.
  private long version; // Only the thread that updates the list uses it.

  /** An instance of the service. It gets traffic only in the state AVAILABLE. */
  public record Instance(String id, String address, int port, long weight, String zone,
      List<String> tags, long load, Services.InstanceState state) {
    /** Returns HOST:PORT, with an IPv6 address in brackets. */
    public String endpoint() {
      return (address.contains(":") ? "[" + address + "]" : address) + ":" + port;
    }
  }

  /** The rule by which a pick chooses among the matching instances. */
  public enum Strategy {
    /** Smooth round robin, in proportion to the weights. */
    WEIGHTED,
    /** Uniform. */
    RANDOM,
    /** Each instance in turn. */
    ROUND_ROBIN,
    /** Of two random instances, the one with the lower load per weight. */
    LEAST_LOADED,
    /** The same instance for the same key, unless that instance is overloaded. */
    HASH
  }

  /** The options of a pick. */
  public static final class PickOptions {
    Strategy strategy = Strategy.WEIGHTED;
    String key = "";
    String zone = "";
    String tag = "";
    String canaryTag = "";
    int canaryPercent;
    Set<String> exclude = Set.of();

    /** Sets the strategy; by default WEIGHTED. */
    public PickOptions strategy(Strategy value) {
      strategy = Objects.requireNonNull(value, "strategy");
      return this;
    }

    /** Sets the key for the strategy HASH. A key also stays on one side of a canary or a zone. */
    public PickOptions key(String value) {
      key = Objects.requireNonNull(value, "key");
      return this;
    }

    /** Prefers a zone, unless it is empty or overloaded. */
    public PickOptions zone(String value) {
      zone = Objects.requireNonNull(value, "zone");
      return this;
    }

    /** Picks only instances with this tag. */
    public PickOptions tag(String value) {
      tag = Objects.requireNonNull(value, "tag");
      return this;
    }

    /** Sends a share of the picks to the instances with a tag, and the rest to the others. */
    public PickOptions canary(String tag, int percent) {
      if (percent < 0 || percent > (tag.isEmpty() ? 0 : 100)) {
        throw new IllegalArgumentException("a canary needs a tag, and a percentage from 0 to 100");
      }
      canaryTag = tag;
      canaryPercent = percent;
      return this;
    }

    /** Picks no instance with one of these ids. */
    public PickOptions exclude(Collection<String> ids) {
      exclude = Set.copyOf(ids);
      return this;
    }

    private void validate() {
      if (strategy == Strategy.HASH && key.isEmpty()) {
        throw new IllegalArgumentException("the strategy HASH needs a key");
      }
      if (strategy != Strategy.HASH && !key.isEmpty() && canaryTag.isEmpty() && zone.isEmpty()) {
        throw new IllegalArgumentException("a key needs the strategy HASH, a canary or a zone");
      }
    }
  }

  Balancer(Transport transport, Sessions.Renewed sessions, String component, String service) {
    this.component = component;
    this.service = service;
    update(sessions, 0);
    transport.threads.execute(() -> follow(sessions));
  }

  /** Picks by weight among all available instances. */
  public Instance pick() {
    return pick(new PickOptions());
  }

  /** Picks with the strategy HASH, so that equal keys get the same instance. */
  public Instance pickByKey(String key) {
    return pick(new PickOptions().strategy(Strategy.HASH).key(key));
  }

  /**
   * Chooses an available instance, without a request. Throws NoNode if none matches, and after the
   * end of the updates their error, such as Closed or AuthFailed.
   */
  public Instance pick(PickOptions options) {
    options.validate();
    check();
    return picker.pick(options).orElseThrow(() -> new TroupeException.NoNode("no_node",
        "the service " + service + " has no available instance that matches; instances() shows "
            + "the state of each"));
  }

  /** Returns all instances, whatever their state, in the order of their ids. */
  public List<Instance> instances() {
    check();
    return picker.instances();
  }

  /** Ends the updates. */
  @Override
  public void close() {
    end.compareAndSet(null, new TroupeException.Closed(this + " is closed"));
  }

  @Override
  public String toString() {
    return "the balancer of the service " + service;
  }

  private void check() {
    if (end.get() != null) throw end.get();
  }

  private void follow(Sessions.Renewed sessions) {
    var outage = new Outage(toString());
    while (end.get() == null) {
      try {
        update(sessions.get().idling(() -> end.get() != null), POLL_MS);
        outage.succeeded();
      } catch (RuntimeException error) {
        if (error instanceof TroupeException typed && typed.isOutage()) {
          outage.failed(typed);
        } else if (end.compareAndSet(null, error) && !(error instanceof TroupeException.Closed)) {
          Transport.LOG.log(ERROR, this + " has ended, and its picks now fail: " + error);
        }
      }
    }
  }

  private void update(Caller caller, long waitMs) {
    var services = new Services(caller, component);
    var list = withLaterPages(services,
        services.list(request().version(version).waitMs(waitMs).max(PAGE_INSTANCES)));
    picker.apply(list);
    version = list.version();
  }

  /** Changes during the later pages are newer than the result's version. */
  private Services.ListResult withLaterPages(Services services, Services.ListResult first) {
    var all = new ArrayList<>(first.instances());
    for (var page = first.instances(); first.complete() && page.size() == PAGE_INSTANCES; ) {
      String after = page.get(page.size() - 1).id();
      page = services.list(request().after(after).max(PAGE_INSTANCES)).instances();
      all.addAll(page);
    }
    return new Services.ListResult(first.complete(), all, "", first.removed(), first.version());
  }

  private Services.ListParams request() {
    return new Services.ListParams().service(service);
  }
}
