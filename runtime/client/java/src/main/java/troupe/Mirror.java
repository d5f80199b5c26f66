package troupe;

import static java.lang.System.Logger.Level.ERROR;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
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

  /** Whether the copy gets no updates: during an outage or a new read, and after its end. */
  public boolean isStale() {
    return end.get() != null || transport.closed.isSet() || !watch.isMirrored;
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
        var update = nextUpdate();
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
      watch.isMirrored = true;
      return contents.commit(update, watch.position());
    }
  }

  /** Waits for a transaction. Returns null if the subtree must be read again. */
  private SortedMap<String, Znode> nextUpdate() {
    try {
      return contents.stage(watch.nextTransaction());
    } catch (TroupeException error) {
      if (!error.code().equals("overrun")) throw error;
      return null;
    }
  }

  /** Starts a new watch, and returns the update that leads to its contents. */
  private SortedMap<String, Znode> read() {
    check(); // Else a closed mirror would retry until the end of an outage.
    if (watch != null) watch.close();
    watch = Watch.withContents(transport, root);
    check();
    var update = new TreeMap<String, Znode>();
    contents.znodes.keySet().forEach(path -> update.put(path, null));
    for (Watch.Event event : watch.takeReceived()) {
      if (event.stat() != null) {
        update.put(event.path(), new Znode(event.data(), event.stat()));
      } else if (event.path().equals(root)) {
        throw new TroupeException.NoAuth(
            "no_auth", "the ACL of " + root + " does not let this client read it");
      }
    }
    return update;
  }
}
