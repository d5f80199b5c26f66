package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import troupe.api.Call;
import troupe.api.Caller;
import troupe.api.Codec;

/** Owns ephemeral znodes. A thread keeps it alive, and a lost session never recovers. */
public final class Session implements Caller {
  /** How long a {@code close} waits for the server. */
  static final Duration CLOSE_LIMIT = Duration.ofSeconds(3);
  /** Many proxies end a request after 30 s. */
  static final Duration IDLE_WAIT = Duration.ofSeconds(25);
  private static final Request KEEPALIVE = Request.harmless("POST", "/v1/sessions/keepalive", null);
  /** At most so many start in the second half of the timeout. */
  private static final int SPARE_KEEPALIVES = 10;

  /** Set when the session is lost or closed. It aborts the session's requests. */
  final Signal ended = new Signal();
  /** Set when the server has confirmed the close, or never will. */
  final Signal deleted = new Signal();
  private final Transport transport;
  private final Opened opened;
  private final long mark; // Of SeenZxids, when the session was opened.
  final Duration timeout; // As the server has granted it.
  /** The error that requests get after the end. Null before it. */
  private final AtomicReference<Map<String, Object>> reason = new AtomicReference<>();
  private final AtomicBoolean isClosing = new AtomicBoolean();
  /** The session has created ephemeral znodes, and its end is yet to be reported. */
  private final AtomicBoolean hasEphemerals = new AtomicBoolean();
  private volatile Deadline deadline; // The server expires the session no earlier.
  /** When {@link #startSpares} next runs, unless the process is blocked. */
  private volatile Deadline wakesAt = Deadline.after(Deadline.FOREVER);
  private volatile Duration blocked = Duration.ZERO;

  private record Opened(long id, String token, long timeoutMs) {}

  Session(Transport transport, Duration requestedTimeout, Signal cancel) {
    this.transport = transport;
    transport.noteDisturbance();
    // A session that a lost response leaves behind owns nothing, and expires.
    record Wanted(long timeoutMs) {}
    byte[] body = Codec.encode(new Wanted(requestedTimeout.toMillis()));
    var response =
        transport.send(Request.harmless("POST", "/v1/sessions", body), cancel, transport.timeout);
    opened = Codec.decode(response.body(), Opened.class);
    mark = transport.seen.mark();
    timeout = Duration.ofMillis(opened.timeoutMs());
    deadline = response.sent().plus(timeout);
    transport.threads.execute(this::keepAlive);
    transport.threads.execute(this::startSpares);
  }

  /** Returns the id that the server shows as a znode's ephemeral owner. */
  public long id() {
    return opened.id();
  }

  /** Whether the session has ended, or has gone unconfirmed for its whole timeout. */
  public boolean isLost() {
    if (reason.get() == null && deadline.hasPassed()) {
      end("session_expired", "reached no member for " + timeout.toMillis() + " ms");
    }
    return reason.get() != null;
  }

  /** Positive if the session is lost because a blocked process has missed the keepalives. */
  Duration blocked() {
    return blocked;
  }

  /** Runs the action in another thread when the session is lost, or the client is closed. */
  public void onLost(Runnable action) {
    ended.listen(() -> transport.threads.execute(action));
  }

  /** Makes a call in this session, or throws SessionExpired. */
  @Override
  public byte[] invoke(Call call) {
    byte[] result = send(Request.of(call), transport.timeout).body();
    if (call.target().equals("/v1/txn") && call.body() != null
        && new String(call.body(), UTF_8).contains("\"ephemeral\":true")) {
      hasEphemerals.set(true);
    }
    return result;
  }

  /** Makes a call that is safe to repeat, so the server need not keep its result. */
  byte[] invokeRepeatable(Call call) {
    return send(Request.harmless(call), transport.timeout).body();
  }

  /** Returns a caller whose polls may wait long, but return when {@code stop} is true. */
  Caller idling(BooleanSupplier stop) {
    // Rarer keepalives would notice a silent member later than short polls do.
    if (timeout.compareTo(transport.timeout) > 0) return this;
    if (!transport.hasSettled() || stop.getAsBoolean()) return this;
    return call -> call.waitTime().isZero() ? invoke(call)
        : send(Request.of(call).waitingOnly(IDLE_WAIT), transport.timeout, stop).body();
  }

  /** Like {@link #invoke}, but returns the whole response. */
  Transport.Response claim(Call call) {
    return send(Request.of(call), transport.timeout);
  }

  /** Throws SessionExpired if the session has ended, which a recipe may notice first. */
  void confirm() {
    send(KEEPALIVE, transport.timeout);
  }

  /** Ends the session, with its znodes and locks. An interruption does not prevent that. */
  void close() {
    startClosing().awaitUninterruptibly(Deadline.after(CLOSE_LIMIT));
  }

  /**
   * Deletes the session in the background, until that succeeds or the client is closed. A lost
   * session needs this too, because a new leader restarts its timeout.
   */
  Signal startClosing() {
    boolean isFirst = !isClosing.getAndSet(true);
    end("closed", "was closed");
    if (isFirst) transport.threads.execute(this::delete);
    return deleted;
  }

  boolean isClosing() {
    return isClosing.get();
  }

  private void delete() {
    var request = Request.harmless("DELETE", "/v1/sessions", null)
        .with("Troupe-Session", opened.token());
    while (!deleted.isSet()) {
      try {
        transport.send(request, transport.closed, Deadline.min(timeout, transport.timeout));
        deleted.set();
      } catch (TroupeException.Unavailable error) {
        transport.closed.await(Outage.PAUSE);
      } catch (TroupeException error) {
        Transport.LOG.log(DEBUG, "cannot close session " + id() + ": " + error.getMessage());
        deleted.set();
      }
    }
  }

  private Transport.Response send(Request request, Duration limit) {
    return send(request, limit, null);
  }

  private Transport.Response send(Request request, Duration limit, BooleanSupplier stop) {
    try {
      if (!isLost()) {
        var response = transport.send(request.inSession(opened.token(), mark), ended, limit, stop);
        // The response may have waited in its socket while the process was paused.
        if (!(isLost() && Grants.isGrant(request))) return response;
      }
    } catch (TroupeException.SessionExpired | TroupeException.AuthFailed error) {
      end(error.problem());
    } catch (TroupeException.Closed error) {
      end("closed", "was closed");
      var cause = TroupeException.of(reason.get());
      if (cause instanceof TroupeException.AuthFailed
          && request.effect() != Request.Effect.HARMLESS) {
        var unknown = new TroupeException.OutcomeUnknown(
            request + " may have taken effect before the session ended with " + cause.getMessage());
        unknown.initCause(cause);
        throw unknown;
      }
    }
    throw TroupeException.of(reason.get());
  }

  private void end(String code, String event) {
    end(Map.of("code", code, "detail", "session " + id() + " " + event));
  }

  private void end(Map<String, Object> problem) {
    Duration delay = wakesAt.elapsed();
    if (reason.get() == null && "session_expired".equals(problem.get("code"))
        && deadline.hasPassed() && delay.compareTo(timeout.dividedBy(4)) >= 0) {
      blocked = delay;
      reason.compareAndSet(null, Map.of("code", "session_expired", "detail", "session " + id()
          + " has expired, because this process was blocked for at least " + delay.toMillis()
          + " ms and sent no keepalive"));
    }
    reason.compareAndSet(null, problem);
    ended.set();
    if (hasEphemerals.getAndSet(false) && !"closed".equals(reason.get().get("code"))) {
      Transport.LOG.log(WARNING, "session " + id() + " is lost, and the server deletes its "
          + "ephemeral znodes; create those that you still need again");
    }
  }

  private void keepAlive() {
    Duration pause = untilKeepalive();
    while (!ended.await(Deadline.min(pause, deadline.remaining())) && !isLost()) {
      try {
        extend(send(KEEPALIVE, deadline.remaining()));
        pause = untilKeepalive();
      } catch (TroupeException error) {
        Transport.LOG.log(DEBUG, "a keepalive of session " + id() + " failed: " + error);
        pause = timeout.dividedBy(20);
      }
    }
  }

  /** Overlaps a late keepalive with others, as a balancer may pick a silent member again. */
  private void startSpares() {
    Duration half = timeout.dividedBy(2);
    for (int count = 0; !awaitLoss(deadline.remaining().minus(half)); ) {
      if (deadline.remaining().compareTo(half) > 0) continue;
      int number = ++count;
      transport.threads.execute(() -> sendSpare(number, half));
      awaitLoss(half.dividedBy(SPARE_KEEPALIVES));
    }
  }

  private boolean awaitLoss(Duration limit) {
    wakesAt = Deadline.after(limit.isNegative() ? Duration.ZERO : limit);
    return ended.await(limit) || isLost();
  }

  private void sendSpare(int number, Duration limit) {
    try {
      var request = KEEPALIVE.inSession(opened.token(), mark);
      extend(transport.sendSpare(request, number, ended, limit));
    } catch (IOException | TroupeException error) { // The regular keepalive acts on errors.
      Transport.LOG.log(DEBUG, "a spare keepalive of session " + id() + " failed: " + error);
    }
  }

  private void extend(Transport.Response confirmation) {
    Deadline renewed = confirmation.sent().plus(timeout);
    if (!isLost() && renewed.nanos() - deadline.nanos() > 0) deadline = renewed;
  }

  private Duration untilKeepalive() {
    return deadline.remaining().minus(timeout.multipliedBy(2).dividedBy(3));
  }
}
