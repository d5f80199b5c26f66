package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.http.HttpResponse.BodySubscribers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import troupe.api.Codec;
import troupe.api.Server;

/**
 * Returns every change once and in order, and resumes on any member after an outage. One thread
 * reads it, and any thread may close it. After the code {@code overrun}, read the znodes again.
 */
public final class Watch implements Iterable<Watch.Event>, AutoCloseable {
  private static final Duration MAX_SILENCE = Duration.ofSeconds(10); // Then a comment arrives.

  private final Transport transport;
  private final String target;
  private final Outage outage;
  private final Signal closed;
  private final Queue<Event> received = new ArrayDeque<>();
  private Long after; // The newest transaction whose events were all received.
  private Connection connection; // Null after a failure.
  volatile boolean isMirrored; // A mirror has published a transaction of this connection.

  /**
   * A change. The type is created, data_changed, acl_changed, deleted, or skipped for a subtree
   * that the caller may not see. {@code data} may be empty, and {@code stat} null.
   */
  public record Event(String type, String path, long zxid, byte[] data, Server.Stat stat) {
    /** Returns the data, decoded as UTF-8. */
    public String text() {
      return new String(data, UTF_8);
    }
  }

  Watch(Transport transport, String path, boolean recursive, Long after) {
    this(transport, path, recursive ? "?recursive" : "", after, new Signal());
  }

  private Watch(Transport transport, String path, String query, Long after, Signal closed) {
    this.transport = transport;
    this.after = after;
    this.closed = closed;
    target = Request.znode("watch", path) + query;
    outage = new Outage("the watch of " + path);
    receive(); // The first message confirms that the watch is set.
  }

  /** The first transaction has a {@code present} event for each znode. */
  static Watch withContents(Transport transport, String path) {
    return new Watch(transport, path, "?recursive&contents", null, new Signal());
  }

  /** Returns once one of these siblings is gone. Throws Closed after {@code cancel}. */
  static void awaitDeletion(Transport transport, List<String> paths, Signal cancel) {
    boolean hasSeveral = paths.size() > 1;
    String top = hasSeveral ? Subtree.parentOf(paths.get(0)) : paths.get(0);
    var watch = new Watch(transport, top, hasSeveral ? "?recursive" : "", null, cancel);
    try {
      paths.forEach(path -> transport.get(Request.znode("tree", path) + "?stat"));
      Event event;
      do {
        event = watch.next();
      } while (!event.type().equals("deleted") || !paths.contains(event.path()));
    } catch (TroupeException.NoNode gone) {
      // It was deleted before the watch was set.
    } finally {
      if (watch.connection != null) watch.connection.exchange.abort();
    }
  }

  /** Waits for the next change. Throws Closed once the watch or the client is closed. */
  public Event take() throws InterruptedException {
    try {
      return next();
    } catch (TroupeException.Interrupted interrupted) {
      throw interrupted.clearingStatus();
    }
  }

  /** Iterates until the watch or the client is closed. */
  @Override
  public Iterator<Event> iterator() {
    return Stream.generate(() -> {
      try {
        return next();
      } catch (TroupeException.Closed end) {
        return null;
      }
    }).takeWhile(Objects::nonNull).iterator();
  }

  @Override
  public void close() {
    isMirrored = false;
    closed.set();
  }

  /** Serves a mirror, in place of {@link #take}. The list may be empty. */
  List<Event> nextTransaction() {
    outage.retry(this::receive);
    return takeReceived();
  }

  List<Event> takeReceived() {
    var events = List.copyOf(received);
    received.clear();
    return events;
  }

  long position() {
    return after;
  }

  private Event next() {
    while (!closed.isSet()) {
      if (!received.isEmpty()) return received.remove();
      outage.retry(this::receive);
    }
    throw new TroupeException.Closed("the watch is closed");
  }

  /** Receives a transaction or a keepalive. After an exception, the next call resumes. */
  private long receive() {
    var request = Request.harmless("GET", target, null);
    Transport.Retries retries = null;
    while (true) {
      if (connection == null) {
        connection = new Connection(
            after == null ? request : request.with("Last-Event-ID", after.toString()));
      }
      Transport.Exchange exchange = connection.exchange;
      try {
        return readTransaction();
      } catch (IOException | TroupeException error) {
        connection = null;
        isMirrored = false;
        exchange.abort();
        if (retries == null) retries = transport.new Retries(request, closed, transport.timeout);
        retries.failed(exchange, error);
      }
    }
  }

  /** Keeps only whole transactions, because the server repeats an interrupted one. */
  private long readTransaction() throws IOException {
    List<Event> events = new ArrayList<>();
    List<String> skipped = new ArrayList<>();
    while (true) {
      Map<String, String> message = connection.readMessage();
      if (message.isEmpty() && after != null && events.isEmpty() && skipped.isEmpty()) return after;
      if (message.isEmpty()) continue;
      byte[] data = message.getOrDefault("data", "").getBytes(UTF_8);
      switch (message.getOrDefault("event", "change")) {
        case "change" -> events.add(Codec.decode(data, Event.class));
        case "skipped" -> skipped.add(Codec.decode(data, Event.class).path());
        case "error" -> throw TroupeException.of(data);
        default -> { } // A `progress` event only advances the id.
      }
      if (message.containsKey("id")) {
        after = Long.parseLong(message.get("id"));
        skipped.forEach(path -> received.add(new Event("skipped", path, after, new byte[0], null)));
        received.addAll(events);
        return after;
      }
    }
  }

  /** One stream of server-sent events. It reads a line only when the watch has taken the last. */
  private final class Connection implements Flow.Subscriber<String> {
    /** An empty element marks the end of the exchange. */
    private final BlockingQueue<Optional<String>> lines = new LinkedBlockingQueue<>();
    private final Transport.Exchange exchange;
    private volatile Flow.Subscription subscription;
    private Duration silenceLimit = transport.share(transport.timeout);

    Connection(Request request) {
      exchange = transport.new Exchange(request, head -> head.statusCode() >= 300
          ? BodySubscribers.ofByteArray()
          : BodySubscribers.fromLineSubscriber(this, self -> null, UTF_8, "\n"), closed);
      exchange.response.whenComplete((response, error) -> lines.add(Optional.empty()));
    }

    /** A keepalive has no fields. */
    Map<String, String> readMessage() throws IOException {
      Map<String, String> fields = new HashMap<>();
      while (true) {
        String line = readLine().strip();
        int colon = line.indexOf(':'); // A comment starts with it.
        if (colon > 0) fields.put(line.substring(0, colon), line.substring(colon + 1).strip());
        if (line.isEmpty()) return fields;
      }
    }

    private String readLine() throws IOException {
      Optional<String> line = null;
      try {
        // On a slow link, one long line can take more time than the limit.
        for (Duration rest = silenceLimit; line == null && !rest.isZero();
            rest = exchange.transfer.untilSilent(silenceLimit)) {
          line = lines.poll(rest.toNanos(), TimeUnit.NANOSECONDS);
        }
      } catch (InterruptedException interruption) {
        throw TroupeException.Interrupted.restoringStatus();
      }
      if (line == null) throw new HttpTimeoutException("the stream is silent");
      if (line.isEmpty()) {
        exchange.await(Duration.ZERO); // Throws the exchange's error, if there is one.
        throw new IOException("the member closed the stream");
      }
      silenceLimit = MAX_SILENCE.plus(transport.timeout);
      subscription.request(1);
      return line.get();
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
      subscription = started;
      started.request(1);
    }

    @Override
    public void onNext(String line) {
      lines.add(Optional.of(line));
    }

    @Override
    public void onError(Throwable error) {} // The exchange reports it.

    @Override
    public void onComplete() {}
  }
}
