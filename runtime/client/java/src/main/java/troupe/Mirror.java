package troupe;

import static java.lang.System.Logger.Level.ERROR;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import troupe.api.Codec;
import troupe.api.Server;

/**
 * A copy of a subtree in memory. It always shows a state that the subtree has had, and keeps the
 * last one during an outage. Threads may share it.
 */
public final class Mirror implements AutoCloseable {
  private final Transport transport;
  private final String root;
  private final Consumer<List<Watch.Event>> onChange;
  private final Subtree contents; // One thread changes it, under its monitor.
  private final AtomicReference<TroupeException> end = new AtomicReference<>(); // Of the updates.
  private volatile Watch watch;

  /** Do not modify {@code data}. A change of the znode's children does not update {@code stat}. */
  public record Znode(byte[] data, Server.Stat stat) {
    /** Returns the data, decoded as UTF-8. */
    public String text() {
      return new String(data, UTF_8);
    }
  }

  private record Page(List<String> children, boolean more, String next, Server.Stat stat) {}

  Mirror(Transport transport, String root, Consumer<List<Watch.Event>> onChange) {
    this.transport = transport;
    this.root = root;
    this.onChange = onChange;
    contents = new Subtree(root);
    try {
      List<Watch.Event> first = publish(read());
      transport.threads.execute(() -> follow(first));
    } catch (RuntimeException error) {
      close();
      throw error;
    }
  }

  /** Returns a znode by its whole path. Throws Closed, or the error that has ended the updates. */
  public Optional<Znode> get(String path) {
    check();
    synchronized (contents) {
      return Optional.ofNullable(contents.znodes.get(path));
    }
  }

  /** Returns all znodes by path, as they were after one transaction. Throws as {@link #get}. */
  public SortedMap<String, Znode> snapshot() {
    check();
    synchronized (contents) {
      return new TreeMap<>(contents.znodes);
    }
  }

  /** Ends the updates. It does not wait for a running listener. */
  @Override
  public void close() {
    end.compareAndSet(null, new TroupeException.Closed(this + " is closed"));
    if (watch != null) watch.close();
  }

  @Override
  public String toString() {
    return "the mirror of " + root;
  }

  private void check() {
    if (transport.closed.isSet()) close();
    if (end.get() != null) throw end.get();
  }

  private void follow(List<Watch.Event> first) {
    var outage = new Outage(toString());
    try {
      for (List<Watch.Event> events = first; end.get() == null; ) {
        if (!events.isEmpty()) report(events);
        var update = nextUpdate(contents, true);
        events = publish(update != null ? update : outage.retry(this::read));
      }
    } catch (TroupeException error) {
      if (end.compareAndSet(null, error) && !(error instanceof TroupeException.Closed)) {
        Transport.LOG.log(ERROR, this + " has ended, and its reads now fail: " + error);
      }
    } finally {
      close();
    }
  }

  private void report(List<Watch.Event> events) {
    try {
      onChange.accept(events);
    } catch (RuntimeException error) {
      Transport.LOG.log(ERROR, "the listener of " + this + " has failed", error);
    }
  }

  private List<Watch.Event> publish(SortedMap<String, Znode> update) {
    synchronized (contents) {
      return contents.commit(update, watch.position());
    }
  }

  /** Waits for a transaction. Returns null if the subtree must be read again. */
  private SortedMap<String, Znode> nextUpdate(Subtree subtree, boolean isExact) {
    try {
      return subtree.stage(watch.nextTransaction(), isExact);
    } catch (TroupeException error) {
      if (!error.code().equals("overrun")) throw error;
      return null;
    }
  }

  /** Returns the update that leads to the subtree's state at the watch's position. */
  private SortedMap<String, Znode> read() {
    while (true) {
      check(); // Else a closed mirror would retry until the end of an outage.
      openWatch(null);
      var vanished = new HashSet<String>();
      Subtree walked = walk(vanished);
      try {
        OptionalLong newest = newestChange(walked, vanished);
        if (newest.isPresent() && catchUp(walked, newest.getAsLong())) return contents.stage(walked);
      } catch (TroupeException error) {
        if (!error.code().equals("overrun")) throw error;
      }
    }
  }

  /** Reads one znode after another, and notes those that were deleted meanwhile. */
  private Subtree walk(Set<String> vanished) {
    var walked = new Subtree(root);
    for (var unread = new ArrayDeque<>(List.of(root)); !unread.isEmpty(); ) {
      check();
      String path = unread.pop();
      String target = Request.znode("tree", path);
      try {
        // The stat comes last, so that it reveals any change of the data or the children.
        byte[] data = transport.get(target).body();
        var names = new ArrayList<String>();
        Page page = null;
        do {
          String after = page == null ? "" : "&after=" + Request.escape(page.next());
          page = Codec.decode(transport.get(target + "?children" + after).body(), Page.class);
          names.addAll(page.children());
        } while (page.more());
        walked.znodes.put(path, new Znode(data, page.stat()));
        names.forEach(name -> unread.push((path.equals("/") ? "" : path) + "/" + name));
      } catch (TroupeException.NoNode missing) {
        if (!path.equals(root)) vanished.add(path);
      } catch (TroupeException.NoAuth hidden) {
        if (path.equals(root)) throw hidden;
      }
    }
    return walked;
  }

  /** Returns a zxid that covers all that a walk has seen, or none if it must start again. */
  private OptionalLong newestChange(Subtree walked, Set<String> vanished) {
    var stats = new ArrayList<>(walked.znodes.values().stream().map(Znode::stat).toList());
    // The stream may hide a deletion, but the parent's pzxid covers it.
    while (!vanished.isEmpty()) {
      if (vanished.contains(root)) return OptionalLong.empty();
      List<String> parents = vanished.stream().map(Subtree::parentOf).distinct().toList();
      vanished.clear();
      for (String parent : parents) {
        try {
          byte[] body = transport.get(Request.znode("tree", parent) + "?stat").body();
          stats.add(Codec.decode(body, Server.Stat.class));
        } catch (TroupeException.NoNode missing) {
          vanished.add(parent);
        } catch (TroupeException.NoAuth hidden) {
          return OptionalLong.empty();
        }
      }
    }
    return OptionalLong.of(stats.stream()
        .mapToLong(stat -> Math.max(Long.parseLong(stat.mzxid()), Long.parseLong(stat.pzxid())))
        .max().orElse(0));
  }

  /** Replays the changes since the start of a walk, up to the newest one that it has seen. */
  private boolean catchUp(Subtree walked, long newest) {
    if (watch.position() >= newest) return true;
    openWatch(watch.position()); // The old stream may hold stale keepalives.
    // A hidden znode's change never arrives. A silent stream has sent all the others.
    while (watch.position() < newest && !watch.isSilent()) {
      var update = nextUpdate(walked, false);
      if (update == null) return false;
      walked.commit(update, 0);
    }
    return true;
  }

  /** Ends the old watch last, because the server keeps the changes of a watched subtree. */
  private void openWatch(Long after) {
    Watch old = watch;
    watch = new Watch(transport, root, true, after);
    if (old != null) old.close();
    check();
  }
}
