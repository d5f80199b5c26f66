package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;

import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;

/** Sends all requests to one member until that member fails, and repeats them on the next. */
final class Transport {
  static final System.Logger LOG = System.getLogger("troupe");
  private static final int MEMBERS_PER_TIMEOUT = 3; // A request has time for so many silent ones.
  private static final long MAX_BACKOFF_MS = 250;
  private static final Duration RETRY_WINDOW = Duration.ofSeconds(120); // The life of a key.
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
  final Components components = new Components(this);
  private final HttpClient http;
  private final List<String> members;
  private final Supplier<String> login;
  private final Set<Exchange> exchanges = ConcurrentHashMap.newKeySet();
  private volatile String current;
  private volatile String authorization;
  private volatile boolean hasConnected; // A member has responded, so the TLS settings work.

  /** {@code sent} is the start of the attempt that succeeded. */
  record Response(byte[] body, HttpHeaders headers, Deadline sent) {}

  Transport(String servers, Options options) {
    members = options.urls(servers);
    current = members.get(0);
    timeout = options.timeout;
    login = options.login;
    authorization = login.get();
    var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(threads)
        .connectTimeout(share(timeout));
    http = (options.tls == null ? builder : builder.sslContext(options.tls)).build();
    for (String url : members) {
      if (authorization != null
          && !url.matches("https:.*|http://(localhost|127[.\\d]+|\\[::1])([:/].*)?")) {
        LOG.log(WARNING, "the credentials are sent to " + url + " without TLS; use https://");
      }
    }
  }

  static Thread daemon(String name, Runnable task) {
    var thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  /** Returns the time that one member gets for one attempt. */
  Duration share(Duration limit) {
    return limit.dividedBy(Math.min(members.size(), MEMBERS_PER_TIMEOUT));
  }

  Response get(String target) {
    return send(Request.harmless("GET", target, null), closed, timeout);
  }

  /** Retries for {@code limit}, beside the request's wait. Throws Closed after {@code cancel}. */
  Response send(Request request, Signal cancel, Duration limit) {
    var retries = new Retries(request, cancel, limit);
    var waitEnd = Deadline.after(request.waitTime());
    for (Request next = request; ; next = request.waitingOnly(waitEnd.remaining())) {
      if (retries.isInDoubt) next = next.with("Troupe-Retry", "1");
      var exchange = new Exchange(next, BodyHandlers.ofByteArray(), cancel);
      try {
        return exchange.await(
            Deadline.min(share(limit).plus(next.waitTime()), retries.deadline.remaining()));
      } catch (IOException | TroupeException error) {
        retries.failed(exchange, error);
      }
    }
  }

  /**
   * Moves to the next member. Waiting calls move too, because only the current member gets the
   * keepalives that would reveal its silence. A silent member loses all requests and watches.
   */
  private void failOver(String member, boolean isSilent) {
    if (members.size() == 1) return;
    boolean isLeft;
    synchronized (this) {
      isLeft = current.equals(member);
      if (isLeft) current = members.get((members.indexOf(member) + 1) % members.size());
    }
    for (Exchange other : exchanges) {
      if (other.member.equals(member) && (isSilent || isLeft && other.isWaiting)) other.abort();
    }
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

  /** One attempt of a request on the current member. */
  final class Exchange {
    final CompletableFuture<HttpResponse<byte[]>> response = new CompletableFuture<>();
    private final String member = current;
    private final String credentials = authorization;
    private final Deadline sent = Deadline.now();
    private final boolean isWaiting;

    Exchange(Request request, BodyHandler<byte[]> handler, Signal cancel) {
      isWaiting = !request.waitTime().isZero();
      if (Thread.currentThread().isInterrupted()) {
        throw TroupeException.Interrupted.restoringStatus();
      }
      requireOpen(cancel);
      var builder = HttpRequest.newBuilder(URI.create(member + request.target()))
          .header("User-Agent", "troupe-java")
          .method(request.method(), request.body() == null
              ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(request.body()));
      request.headers().forEach(builder::header);
      if (credentials != null) builder.header("Authorization", credentials);
      // sendAsync completes in the common pool, where the application could starve the keepalives.
      var sender = threads.submit(() -> {
        try {
          response.complete(http.send(builder.build(), handler));
        } catch (IOException | InterruptedException | RuntimeException error) {
          response.completeExceptionally(error);
        }
      });
      Runnable abort = this::abort;
      exchanges.add(this);
      cancel.listen(abort);
      closed.listen(abort);
      response.whenComplete((ignored, error) -> {
        exchanges.remove(this);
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
      int status = received.statusCode();
      if (status < 300) return new Response(received.body(), received.headers(), sent);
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
      if (error instanceof TroupeException.AuthFailed && renewLogin(exchange.credentials)) {
        // Release 0.3.0 also ends a running recipe call like this, but no other write.
        if (!request.target().startsWith("/v1/recipes/")) return;
      } else if (error instanceof TroupeException refusal) {
        status = refusal.status();
        if (!REFUSED_FOR_NOW.contains(status) && !UNCONFIRMED.contains(status)) {
          boolean isEarly = EARLY_STATUSES.contains(status) || EARLY_CODES.contains(refusal.code());
          throw isInDoubt && isEarly ? abandon(exchange, error) : refusal;
        }
        if (refusal.problem().containsKey("result_gone")) throw refusal;
      }
      if (error instanceof SSLException && !hasConnected) {
        failedHandshakes.put(exchange.member, error.getMessage());
        if (failedHandshakes.size() == members.size()) throw abandon(exchange, error);
      }
      boolean changedNothing = REFUSED_FOR_NOW.contains(status) || error instanceof ConnectException
          || error instanceof HttpConnectTimeoutException || error instanceof SSLHandshakeException;
      if (!changedNothing && !isInDoubt && request.effect() != Request.Effect.HARMLESS) {
        isInDoubt = true;
        Duration window = request.effect() == Request.Effect.UNREPEATABLE ? Duration.ZERO
            : exchange.sent.plus(RETRY_WINDOW.plus(request.waitTime())).remaining();
        deadline = Deadline.after(Deadline.min(window, deadline.remaining()));
      }
      if (status != 429) failOver(exchange.member, error instanceof HttpTimeoutException);
      LOG.log(DEBUG, () -> request + " failed on " + exchange.member + ": " + error);
      var pause = Duration.ofMillis(ThreadLocalRandom.current().nextLong(backoffMs / 2, backoffMs));
      backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
      if (pause.compareTo(deadline.remaining()) < 0) {
        cancel.await(pause);
        if (!deadline.hasPassed()) return; // The process may have been paused meanwhile.
      }
      throw abandon(exchange, error);
    }

    private TroupeException abandon(Exchange exchange, Exception error) {
      if (!hasConnected && !failedHandshakes.isEmpty()) {
        return new TroupeException.TlsFailed("the handshake has failed: " + failedHandshakes
            + "; check that the port speaks TLS, the host name, and the certificates in Options");
      }
      String detail = "no member served " + request + "; the last error, from " + exchange.member
          + ", was: " + error + (hasConnected ? "" : "; check that the server runs, that this is "
          + "its gateway.http port (not ZooKeeper's), and whether that needs https://");
      TroupeException last = isInDoubt ? new TroupeException.OutcomeUnknown(detail)
          : new TroupeException.Unavailable(detail);
      last.initCause(error);
      return last;
    }
  }
}
