package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Comparator.comparingDouble;
import static java.util.Comparator.comparingLong;
import static java.util.stream.Collectors.toSet;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Predicate;
import troupe.Balancer.Instance;
import troupe.api.Services;

/** Local load balancing. It follows plugins/discovery/core/picker.hpp, key for key. */
final class Picker {
  private static final long CANARY_SALT = 1;
  private static final long ZONE_SALT = 2;

  private final SortedMap<String, Entry> byId = new TreeMap<>();
  private final SplittableRandom random = new SplittableRandom();
  private long turns;

  private static final class Entry {
    final long hash;
    Instance instance;
    long credit; // Of smooth weighted round robin.
    long lastTurn; // When round robin chose it last.

    Entry(String id) {
      hash = hash(id);
    }

    double loadPerWeight() {
      return (double) instance.load() / instance.weight();
    }
  }

  private record Totals(long weight, long load) {
    static Totals of(List<Entry> entries) {
      return new Totals(entries.stream().mapToLong(entry -> entry.instance.weight()).sum(),
          entries.stream().mapToLong(entry -> entry.instance.load()).sum());
    }

    /** Returns the load that a part with this weight may carry: a quarter above its share. */
    double maxLoad(long partWeight) {
      return Math.ceil(1.25 * (load + 1) * partWeight / weight);
    }
  }

  /** Takes a complete list or the changes. An instance that stays available keeps its turn. */
  synchronized void apply(Services.ListResult list) {
    if (list.complete()) {
      var ids = list.instances().stream().map(Services.Instance::id).collect(toSet());
      byId.keySet().retainAll(ids);
    }
    list.removed().forEach(byId::remove);
    for (var listed : list.instances()) {
      if (listed.state() != Services.InstanceState.AVAILABLE) byId.remove(listed.id());
      byId.computeIfAbsent(listed.id(), Entry::new).instance = new Instance(listed.id(),
          listed.address(), (int) listed.port(), listed.weight(), listed.zone(),
          List.copyOf(listed.tags()), listed.load(), listed.state());
    }
  }

  synchronized List<Instance> instances() {
    return byId.values().stream().map(entry -> entry.instance).toList();
  }

  synchronized Optional<Instance> pick(Balancer.PickOptions options) {
    List<Entry> entries = narrow(options);
    if (entries.isEmpty()) return Optional.empty();
    Entry chosen = switch (options.strategy) {
      case WEIGHTED -> byWeight(entries);
      case RANDOM -> entries.get(random.nextInt(entries.size()));
      case ROUND_ROBIN -> byTurn(entries);
      case LEAST_LOADED -> byLoad(entries);
      case HASH -> byHash(entries, hash(options.key));
    };
    return Optional.of(chosen.instance);
  }

  private List<Entry> narrow(Balancer.PickOptions options) {
    List<Entry> entries = filter(byId.values(), instance ->
        instance.state() == Services.InstanceState.AVAILABLE
            && !options.exclude.contains(instance.id())
            && (options.tag.isEmpty() || instance.tags().contains(options.tag)));
    if (!options.canaryTag.isEmpty()) {
      boolean isCanary = draw(options.key, CANARY_SALT) * 100 < options.canaryPercent;
      entries = prefer(entries, each -> each.tags().contains(options.canaryTag) == isCanary);
    }
    if (options.zone.isEmpty() || entries.isEmpty()) return entries;
    Predicate<Instance> isLocal = instance -> instance.zone().equals(options.zone);
    var local = Totals.of(filter(entries, isLocal));
    boolean stays =
        draw(options.key, ZONE_SALT) * local.load() <= Totals.of(entries).maxLoad(local.weight());
    return prefer(entries, stays ? isLocal : isLocal.negate());
  }

  private double draw(String key, long salt) {
    return key.isEmpty() ? random.nextDouble() : fraction(mix(hash(key) + salt));
  }

  private Entry byTurn(List<Entry> entries) {
    // New clients must not all begin with one instance.
    Entry best = entries.get(random.nextInt(entries.size()));
    for (Entry entry : entries) {
      if (entry.lastTurn < best.lastTurn) best = entry;
    }
    best.lastTurn = ++turns;
    return best;
  }

  private Entry byLoad(List<Entry> entries) {
    if (entries.size() == 1) return entries.get(0);
    int index = random.nextInt(entries.size());
    Entry first = entries.get(index);
    Entry second = entries.get((index + random.nextInt(1, entries.size())) % entries.size());
    return second.loadPerWeight() < first.loadPerWeight() ? second : first;
  }

  private static Entry byWeight(List<Entry> entries) {
    entries.forEach(entry -> entry.credit += entry.instance.weight());
    Entry best = Collections.max(entries, comparingLong(entry -> entry.credit));
    best.credit -= Totals.of(entries).weight();
    return best;
  }

  /** Weighted rendezvous hashing. At least one instance is always below its maximum load. */
  private static Entry byHash(List<Entry> entries, long key) {
    var totals = Totals.of(entries);
    return Collections.max(
        filter(entries, instance -> instance.load() < totals.maxLoad(instance.weight())),
        comparingDouble(
            entry -> entry.instance.weight() / -Math.log(fraction(mix(entry.hash ^ key)))));
  }

  private static List<Entry> filter(Collection<Entry> entries, Predicate<Instance> matches) {
    return entries.stream().filter(entry -> matches.test(entry.instance)).toList();
  }

  /** Like {@link #filter}, but keeps all entries if none matches. */
  private static List<Entry> prefer(List<Entry> entries, Predicate<Instance> matches) {
    List<Entry> kept = filter(entries, matches);
    return kept.isEmpty() ? entries : kept;
  }

  /** FNV-1a, mixed. */
  private static long hash(String text) {
    long bits = 0xcbf29ce484222325L;
    for (byte next : text.getBytes(UTF_8)) bits = (bits ^ (next & 0xff)) * 0x100000001b3L;
    return mix(bits);
  }

  /** The finalizer of SplitMix64. */
  private static long mix(long input) {
    long bits = (input ^ (input >>> 30)) * 0xbf58476d1ce4e5b9L;
    bits = (bits ^ (bits >>> 27)) * 0x94d049bb133111ebL;
    return bits ^ (bits >>> 31);
  }

  /** Returns a number strictly between 0 and 1. */
  private static double fraction(long bits) {
    return ((bits >>> 12) + 0.5) / (1L << 52);
  }
}
