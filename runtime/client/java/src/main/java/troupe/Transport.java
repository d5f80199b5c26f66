package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;

import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import troupe.api.Call;

/** Sends all requests to one member until that member fails, and repeats them on the next. */
final class Transport {
  static final System.Logger LOG = System.getLogger("troupe");
  private static final int MEMBERS_PER_TIMEOUT = 3; // A request has time for so many silent ones.
  private static final int MAX_SMALL_BODY_BYTES = 64 << 10;
  private static final long MAX_BACKOFF_MS = 250;
  private static final Duration RETRY_WINDOW = Duration.ofSeconds(120); // The life of a key.
  private static final Duration MAX_RENEWAL = Duration.ofSeconds(24);
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);
  private static final Duration SETTLE_TIME = Duration.ofSeconds(10);
  private static final int MAX_EARLIER_ATTEMPTS = 2;
  private static final Set<Integer> REFUSED_FOR_NOW = Set.of(408, 429, 503);
  private static final Set<Integer> UNCONFIRMED = Set.of(502, 504);
  // A server can send these errors before it looks for the record of an earlier attempt.
  private static final Set<Integer> EARLY_STATUSES = Set.of(401, 403, 423, 500, 501);
  private static final Set<String> EARLY_CODES =
      Set.of("no_auth", "failed", "unknown_recipe", "unknown_method", "unexpected_response");

  final ExecutorService threads = Executors.newCachedThreadPool(task -> daemon("troupe", task));
  /** Set when the client is closed. It aborts all requests. */
  final Signal closed = new Signal();
  final Duration timeout;
  final LockMounts lockMounts = new LockMounts(this);
  final SeenZxids seen = new SeenZxids();
  private final Members members;
  private final Supplier<String> login;
  private final Set<Exchange> streams = ConcurrentHashMap.newKeySet();
  private volatile String authorization;
  private volatile boolean hasConnected; // A member has responded, so the TLS settings work.
  private volatile Deadline confirmed = Deadline.now(); // The start of the last success.
  private volatile Deadline settled = Deadline.now();

  /**
   * {@code sent} is the start of the attempt that succeeded. With {@code isRepeated}, the server
   * may have received the request more than once.
   */
  record Response(byte[] body, HttpHeaders headers, Deadline sent, boolean isRepeated) {}

  Transport(String servers, Options options) {
    List<String> urls = options.urls(servers);
    timeout = options.timeout;
    login = options.loginFor(urls);
    authorization = login.get();
    if (authorization != null) options.checkPlainText(servers);
    members = new Members(urls, options.tlsFor(urls), threads,
        timeout.dividedBy(Math.min(urls.size(), MEMBERS_PER_TIMEOUT)));
    closed.listen(members::close);
  }

  static Thread daemon(String name, Runnable task) {
    var thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  /** Returns the time for one attempt of a small request. One URL may stand for many members. */
  Duration share(Duration limit) {
    return limit.dividedBy(MEMBERS_PER_TIMEOUT);
  }

  /** Keeps polls short for a while, because only a poll's result ends a helper's outage. */
  void noteDisturbance() {
    settled = Deadline.after(SETTLE_TIME);
  }

  boolean hasSettled() {
    return settled.hasPassed();
  }

  /** Makes a call without a session, so that a session's loss does not cut its timeout short. */
  byte[] invoke(Call call) {
    return send(Request.of(call), closed, timeout).body();
  }

  Response get(String target) {
    return send(Request.harmless("GET", target, null), closed, timeout);
  }

  /** Retries for {@code limit}, beside the request's wait. Throws Closed after {@code cancel}. */
  Response send(Request request, Signal cancel, Duration limit) {
    return send(request, cancel, limit, null);
  }

  /**
   * With {@code stop}, the request is an idle poll, of which only the first attempt waits. When
   * {@code stop} is true, a second attempt ends the wait. An abort could lose a result that the
   * server has just sent.
   */
  Response send(Request request, Signal cancel, Duration limit, BooleanSupplier stop) {
    var retries = new Retries(request, cancel, limit);
    var waitEnd = stop == null ? Deadline.after(request.waitTime()) : Deadline.now();
    boolean isSmall = request.body() == null || request.body().length <= MAX_SMALL_BODY_BYTES;
    Duration share = isSmall && request.effect() != Request.Effect.UNREPEATABLE ? share(limit)
        : limit.dividedBy(Math.min(members.urlCount(), MEMBERS_PER_TIMEOUT));
    try (var overlap = new Overlap(request)) {
      for (Request next = request; ; next = request.waitingOnly(waitEnd.remaining())) {
        BooleanSupplier isDue = stop != null && next == request ? stop : () -> false;
        if (stop != null && next != request) retries.endWithin(limit);
        if (retries.isInDoubt) next = next.with("Troupe-Retry", "1");
        var exchange = new Exchange(next, BodyHandlers.ofByteArray(), cancel, members.current());
        try {
          Response response = overlap.await(exchange, isDue, share,
              Deadline.min(share.plus(next.waitTime()), retries.deadline.remaining()));
          if (response != null) {
            return new Response(response.body, response.headers, response.sent, retries.isInDoubt);
          }
          retries.unconfirmed(exchange);
        } catch (IOException | TroupeException error) {
          retries.failed(exchange, error);
        }
      }
    }
  }

  /** Makes one attempt, without a failover. */
  Response sendSpare(Request request, int number, Signal cancel, Duration limit)
      throws IOException {
    return new Exchange(request, BodyHandlers.ofByteArray(), cancel, members.spare(number))
        .await(limit);
  }

  /** A silent member also loses its watches. */
  private void failOver(Members.Route failed, boolean isSilent) {
    members.failOver(failed, isSilent);
    for (Exchange stream : streams) {
      if (isSilent && stream.member.equals(failed.url()) && stream.route.turn() <= failed.turn()) {
        stream.abort();
      }
    }
  }

  private static boolean isFinal(TroupeException refusal) {
    return !REFUSED_FOR_NOW.contains(refusal.status()) && !UNCONFIRMED.contains(refusal.status());
  }

  /** Reads the token file again, and returns whether there are other credentials now. */
  private boolean renewLogin(String rejected) {
    try {
      authorization = login.get();
    } catch (IllegalArgumentException error) {
      LOG.log(WARNING, "cannot renew the rejected token: " + error.getMessage());
    }
    return !Objects.equals(authorization, rejected);
  }

  /**
   * The open attempts of one request. A silent attempt stays open beside its successor. The call
   * may just be slow, and the server cancels a waiting call, which loses its place, as soon as the
   * call has no open attempt.
   *
   * <p>Only the newest attempt's response ends a write. An earlier attempt may have changed nothing
   * and left no record, so its successor could still take effect.
   */
  private final class Overlap implements AutoCloseable {
    private final Request request;
    private final List<Exchange> open = new ArrayList<>(); // The oldest first.
    private final BlockingQueue<Exchange> ended = new LinkedBlockingQueue<>();

    Overlap(Request request) {
      this.request = request;
    }

    /**
     * Returns the response, or null if the next attempt is due without a failure. A response may
     * outlast {@code limit} unless it pauses for {@code maxPause}, or if an earlier one was as slow.
     */
    Response await(Exchange newest, BooleanSupplier isDue, Duration maxPause, Duration limit)
        throws IOException {
      if (open.size() > MAX_EARLIER_ATTEMPTS) {
        open.remove(1).abort(); // The oldest is the most likely to have arrived.
      }
      open.add(newest);
      newest.response.whenComplete((response, error) -> ended.add(newest));
      boolean isExpected = false; // An earlier attempt has shown when the response is due.
      for (var overdue = Deadline.after(limit); ; ) {
        Exchange next = nextEnded(Deadline.min(overdue.remaining(), CHECK_INTERVAL));
        if (next == newest) return next.await(Duration.ZERO);
        if (next != null) {
          if (!isAnswered(next)) continue;
          if (request.effect() == Request.Effect.HARMLESS) return next.await(Duration.ZERO);
          long lagNanos = Math.max(newest.sent.nanos() - next.waitEnd.nanos(), 0);
          overdue = Deadline.after(maxPause.plusNanos(lagNanos));
          isExpected = true;
        } else if (open.stream().anyMatch(each -> !each.transfer.untilSilent(maxPause).isZero())) {
          // On a slow link, a further attempt would only delay this response.
          if (overdue.hasPassed()) overdue = Deadline.after(CHECK_INTERVAL);
        } else if (overdue.hasPassed()) {
          throw new HttpTimeoutException("no response in time");
        } else if (!isExpected && (isDue.getAsBoolean() || needsSuccessor(newest))) {
          return null;
        } else if (confirmed.nanos() - newest.sent.plus(timeout).nanos() >= 0) {
          // No server acknowledges a wait, so the evidence is the success of a much later request.
          while (open.size() > 1) open.remove(0).abort();
        }
      }
    }

    @Override
    public void close() {
      open.forEach(Exchange::abort);
    }

    private Exchange nextEnded(Duration limit) {
      try {
        Exchange next = ended.poll(limit.toNanos(), TimeUnit.NANOSECONDS);
        open.remove(next);
        return next;
      } catch (InterruptedException interruption) {
        throw TroupeException.Interrupted.restoringStatus();
      }
    }

    private boolean needsSuccessor(Exchange exchange) {
      return request.effect() != Request.Effect.UNREPEATABLE
          && (members.hasLeft(exchange.route, !request.waitTime().isZero())
              || exchange.renewal.hasPassed());
    }

    /** Whether an attempt has ended with a result or a final refusal. */
    private boolean isAnswered(Exchange earlier) {
      try {
        earlier.await(Duration.ZERO);
        return true;
      } catch (IOException | TroupeException error) {
        return error instanceof TroupeException refusal && isFinal(refusal);
      }
    }
  }

  /** One attempt of a request. */
  final class Exchange {
    final CompletableFuture<HttpResponse<byte[]>> response = new CompletableFuture<>();
    final Transfer transfer = new Transfer();
    private final Members.Route route;
    private final String member;
    private final String credentials = authorization;
    private final Deadline sent = Deadline.now();
    private final Deadline waitEnd; // Until then, the server may delay the response on purpose.
    private final Deadline renewal; // When the attempt gets a successor.

    /** Opens a stream on the current member. It ends when any request finds the member silent. */
    Exchange(Request request, BodyHandler<byte[]> handler, Signal cancel) {
      this(request, handler, cancel, members.current());
      streams.add(this);
      response.whenComplete((ignored, error) -> streams.remove(this));
    }

    private Exchange(Request request, BodyHandler<byte[]> handler, Signal cancel,
        Members.Route route) {
      this.route = route;
      member = route.url();
      waitEnd = sent.plus(request.waitTime());
      // A proxy may end a long request, and a firewall may forget its connection.
      renewal = sent.plus(request.waitTime().compareTo(Session.IDLE_WAIT) <= 0 ? Deadline.FOREVER
          : Deadline.min(timeout.multipliedBy(3), MAX_RENEWAL));
      if (Thread.currentThread().isInterrupted()) {
        throw TroupeException.Interrupted.restoringStatus();
      }
      requireOpen(cancel);
      var builder = HttpRequest.newBuilder(URI.create(member + request.target()))
          .header("User-Agent", "troupe-java")
          .method(request.method(), request.body() == null
              ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(request.body()));
      request.headers().forEach(builder::header);
      String zxids = seen.since(request.sessionMark());
      if (!zxids.isEmpty()) builder.header("Troupe-Last-Zxid", zxids);
      if (credentials != null) builder.header("Authorization", credentials);
      // sendAsync completes in the common pool, where the application could starve the keepalives.
      var sender = threads.submit(() -> {
        try {
          var http = members.prepare(route, builder);
          if (response.isDone()) return;
          response.complete(http.send(builder.build(), transfer.tracking(handler)));
        } catch (IOException | InterruptedException | RuntimeException error) {
          response.completeExceptionally(error);
        }
      });
      Runnable abort = this::abort;
      cancel.listen(abort);
      closed.listen(abort);
      response.whenComplete((ignored, error) -> {
        cancel.remove(abort);
        closed.remove(abort);
        if (error != null) sender.cancel(true); // The interruption closes the connection.
      });
    }

    void abort() {
      response.completeExceptionally(new IOException("the request was aborted"));
    }

    /** Returns a successful response. The exchange has ended afterwards, whatever is thrown. */
    Response await(Duration limit) throws IOException {
      HttpResponse<byte[]> received;
      try {
        received = response.get(limit.toNanos(), TimeUnit.NANOSECONDS);
      } catch (InterruptedException interruption) {
        throw TroupeException.Interrupted.restoringStatus();
      } catch (TimeoutException silence) {
        throw new HttpTimeoutException("no response in time");
      } catch (ExecutionException failure) {
        throw failure.getCause() instanceof IOException cause ? cause : new IOException(failure);
      } finally {
        if (!response.isDone()) abort();
      }
      hasConnected = true;
      received.headers().firstValueAsLong("Troupe-Zxid").ifPresent(seen::note);
      int status = received.statusCode();
      members.answered(status < 300);
      if (status < 300) {
        confirmed = sent;
        return new Response(received.body(), received.headers(), sent, false);
      }
      String type = received.headers().firstValue("Content-Type").orElse("");
      if (type.startsWith("application/problem+json")) throw TroupeException.of(received.body());
      throw TroupeException.of(Map.of("status", status, "code", "unexpected_response", "detail",
          member + " answered " + status + "; check that it is a gateway.http with `api: true`"));
    }
  }

  private void requireOpen(Signal cancel) {
    if (closed.isSet()) throw new TroupeException.Closed("the client is closed");
    if (cancel.isSet()) throw new TroupeException.Closed("the request was cancelled");
  }

  /** Decides whether, when and on which member a failed request is repeated. */
  final class Retries {
    private final Request request;
    private final Signal cancel;
    private final Map<String, String> failedHandshakes = new HashMap<>(); // Errors by member.
    private int handshakeFailures;
    private int brokenAttempts; // They were sent, and got no HTTP response.
    private Deadline deadline;
    private long backoffMs = 10;
    private boolean isInDoubt; // An attempt may have changed something.

    Retries(Request request, Signal cancel, Duration limit) {
      this.request = request;
      this.cancel = cancel;
      deadline = Deadline.after(limit.plus(request.waitTime()));
    }

    /** Returns when the next attempt is due, or throws the request's final error. */
    void failed(Exchange exchange, Exception error) {
      if (error instanceof TroupeException.Interrupted interrupted) throw interrupted;
      requireOpen(cancel);
      int status = 0;
      if (error instanceof TroupeException.AuthFailed && renewLogin(exchange.credentials)) return;
      if (error instanceof TroupeException refusal) {
        status = refusal.status();
        if (isFinal(refusal)) {
          boolean isEarly = EARLY_STATUSES.contains(status) || EARLY_CODES.contains(refusal.code());
          throw isInDoubt && isEarly ? abandon(exchange, error) : refusal;
        }
        if (refusal.isResultGone()) throw refusal;
      }
      if (error instanceof SSLException && !hasConnected) {
        failedHandshakes.put(exchange.member, error.getMessage());
        if (++handshakeFailures >= members.addressCount()
            && failedHandshakes.size() == members.urlCount()) {
          throw abandon(exchange, error);
        }
      }
      boolean changedNothing = REFUSED_FOR_NOW.contains(status) || error instanceof ConnectException
          || error instanceof HttpConnectTimeoutException || error instanceof SSLHandshakeException
          || error instanceof UnknownHostException || Tunnel.isRefusal(error);
      if (!hasConnected && !changedNothing && !(error instanceof HttpTimeoutException)
          && ++brokenAttempts == members.addressCount()) {
        WrongAddress.checkPorts(members.urls());
      }
      noteDisturbance();
      if (!changedNothing) unconfirmed(exchange);
      if (status != 429) failOver(exchange.route, error instanceof HttpTimeoutException);
      LOG.log(DEBUG, () -> request + " failed on " + exchange.member + ": " + error);
      var pause = Duration.ofMillis(ThreadLocalRandom.current().nextLong(backoffMs / 2, backoffMs));
      backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
      if (pause.compareTo(deadline.remaining()) < 0) {
        cancel.await(pause);
        if (!deadline.hasPassed()) return; // The process may have been paused meanwhile.
      }
      throw abandon(exchange, error);
    }

    /** Records that the attempt may have arrived. */
    private void unconfirmed(Exchange exchange) {
      if (isInDoubt || request.effect() == Request.Effect.HARMLESS) return;
      isInDoubt = true;
      Duration window = request.effect() == Request.Effect.UNREPEATABLE ? Duration.ZERO
          : exchange.sent.plus(RETRY_WINDOW.plus(request.waitTime())).remaining();
      endWithin(window);
    }

    private void endWithin(Duration limit) {
      deadline = Deadline.after(Deadline.min(limit, deadline.remaining()));
    }

    private TroupeException abandon(Exchange exchange, Exception error) {
      if (!hasConnected && !failedHandshakes.isEmpty()) {
        return new TroupeException.TlsFailed("the handshake has failed: " + failedHandshakes
            + "; check that the port speaks TLS, the host name, and the certificates in Options");
      }
      String detail = "no member served " + request + "; the last error, from " + exchange.member
          + ", was: " + error + (hasConnected ? "" : WrongAddress.hint(exchange.member));
      TroupeException last = isInDoubt ? new TroupeException.OutcomeUnknown(detail)
          : new TroupeException.Unavailable(detail);
      last.initCause(error);
      return last;
    }
  }
}
