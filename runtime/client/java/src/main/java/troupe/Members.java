package troupe;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLContext;

/**
 * The current member and its connections. A URL may stand for several servers: a name with several
 * addresses, or a load balancer.
 */
final class Members {
  private static final Duration FIRST_RENEWAL_PAUSE = Duration.ofMillis(50);
  private static final Duration MAX_RENEWAL_PAUSE = Duration.ofSeconds(30);

  private final List<String> urls;
  private final List<Addresses> addresses; // Of each URL.
  private final SSLContext tls;
  private final Executor threads;
  private final Duration connectTimeout;
  /** The key null stands for the first address of each name. */
  private final Map<Detour, HttpClient> clients = new HashMap<>();
  private Tunnel tunnel; // Null until an attempt needs it.
  private boolean isClosed;
  private long turn; // The number of failovers. It selects the current URL.
  private long leftTurn = -1; // The last turn whose server the client has left.
  private long silentTurn = -1; // The last turn whose server was silent.
  private boolean mayHaveIdle; // A response has arrived through `clients`.
  private Duration renewalPause = FIRST_RENEWAL_PAUSE;
  private Deadline nextRenewal = Deadline.now();

  /**
   * The destination of one attempt. A spare keepalive has a negative {@code turn}, and goes
   * {@code skip} addresses further on.
   */
  record Route(String url, Addresses addresses, long turn, int skip) {}

  private record Detour(InetSocketAddress address, boolean usesTls) {}

  /** {@code tls} may be null. */
  Members(List<String> urls, SSLContext tls, Executor threads, Duration connectTimeout) {
    this.urls = urls;
    this.tls = tls;
    this.threads = threads;
    this.connectTimeout = connectTimeout;
    addresses = urls.stream().map(URI::create).map(Addresses::new).toList();
    clientFor(null); // The first one is slow to build, which must not count as a member's silence.
  }

  List<String> urls() {
    return urls;
  }

  int urlCount() {
    return urls.size();
  }

  int addressCount() {
    return addresses.stream().mapToInt(Addresses::count).sum();
  }

  synchronized Route current() {
    int index = (int) (turn % urls.size());
    return new Route(urls.get(index), addresses.get(index), turn, 0);
  }

  /** Returns the route for a session's spare keepalive with this number, counted from 1. */
  synchronized Route spare(int number) {
    int index = (int) ((turn + number) % urls.size());
    return new Route(urls.get(index), addresses.get(index), -1, number / urls.size());
  }

  /**
   * Looks up the route's name, and returns the HttpClient for the request. Without TLS, a member
   * serves as its own proxy, because every HTTP server accepts a whole URL as a request's target.
   */
  HttpClient prepare(Route route, HttpRequest.Builder request) throws IOException {
    var address = usesJvmProxy(route.url()) ? null : route.addresses().detour(route.skip());
    if (address == null) return clientFor(null);
    var detour = new Detour(address, route.url().startsWith("https:"));
    if (detour.usesTls()) request.header(Tunnel.TICKET_HEADER, tunnel().ticket(address));
    return clientFor(detour);
  }

  /**
   * Whether an attempt on this route needs a successor on the current member. Only that one gets
   * the keepalives that would reveal its silence to a waiting call.
   */
  synchronized boolean hasLeft(Route route, boolean isWaiting) {
    return route.turn() <= silentTurn || isWaiting && route.turn() <= leftTurn;
  }

  synchronized void answered(boolean isSuccess) {
    mayHaveIdle = true;
    if (isSuccess) renewalPause = FIRST_RENEWAL_PAUSE;
  }

  /**
   * Moves to the next URL. The failed one will be tried at its next address. Only a new HttpClient
   * avoids the idle connections to the failed member. The old one keeps a thread until it is
   * garbage collected, so a series of refusals renews it less and less often.
   */
  synchronized void failOver(Route failed, boolean isSilent) {
    if (isSilent) silentTurn = Math.max(silentTurn, failed.turn());
    if (addressCount() > 1) leftTurn = Math.max(leftTurn, failed.turn());
    if (failed.turn() != turn) return;
    turn++;
    failed.addresses().advance();
    if (mayHaveIdle && (isSilent || nextRenewal.hasPassed())) {
      clients.clear();
      mayHaveIdle = false;
      nextRenewal = Deadline.after(renewalPause);
      renewalPause = Deadline.min(renewalPause.multipliedBy(2), MAX_RENEWAL_PAUSE);
    }
  }

  synchronized void close() {
    isClosed = true;
    if (tunnel != null) tunnel.close();
  }

  private synchronized Tunnel tunnel() throws IOException {
    if (isClosed) throw new IOException("the client is closed");
    if (tunnel == null) tunnel = new Tunnel(threads, connectTimeout);
    return tunnel;
  }

  private synchronized HttpClient clientFor(Detour detour) {
    return clients.computeIfAbsent(detour, ignored -> {
      // Handing each step of a request to another thread costs more than the step. Only a TLS
      // handshake can block, in the application's trust manager.
      boolean mayBlock = urls.stream().anyMatch(url -> url.startsWith("https:"));
      var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
          .executor(mayBlock ? threads : Runnable::run).connectTimeout(connectTimeout);
      if (tls != null) builder.sslContext(tls);
      if (detour != null) {
        builder.proxy(ProxySelector.of(detour.usesTls() ? tunnel.address() : detour.address()));
      }
      return builder.build();
    });
  }

  /** Whether the application has configured a proxy, which then resolves the name. */
  private static boolean usesJvmProxy(String url) {
    var selector = ProxySelector.getDefault();
    return selector != null && selector.select(URI.create(url)).stream().limit(1)
        .anyMatch(proxy -> proxy.type() == Proxy.Type.HTTP);
  }
}
