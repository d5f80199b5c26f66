package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;

/**
 * Lets HttpClient reach a chosen address of a name over TLS. HttpClient connects only to the first
 * address of a name, or to a proxy. This proxy listens on loopback and copies encrypted bytes, so
 * the handshake and the Host header still use the name.
 */
final class Tunnel implements Closeable {
  /** HttpClient sends a header with this prefix to the proxy only. */
  static final String TICKET_HEADER = "Proxy-Troupe-Ticket";
  private static final int MAX_HEAD_BYTES = 4096;

  private final ServerSocket listener = new ServerSocket(0, 128, InetAddress.getLoopbackAddress());
  private final Executor threads;
  private final int timeoutMs;
  private final Map<InetSocketAddress, String> tickets = new ConcurrentHashMap<>();
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

  Tunnel(Executor threads, Duration connectTimeout) throws IOException {
    this.threads = threads;
    timeoutMs = (int) Math.min(connectTimeout.toMillis() + 1, Integer.MAX_VALUE);
    threads.execute(this::accept);
  }

  /** Whether the error says that a proxy could not connect, so that no request was sent. */
  static boolean isRefusal(Exception error) {
    return error instanceof IOException
        && String.valueOf(error.getMessage()).contains("Tunnel failed");
  }

  InetSocketAddress address() {
    return (InetSocketAddress) listener.getLocalSocketAddress();
  }

  /** Returns the secret that leads to the target. It keeps other local programs out. */
  String ticket(InetSocketAddress target) {
    return tickets.computeIfAbsent(target, ignored -> UUID.randomUUID().toString());
  }

  @Override
  public void close() {
    closeQuietly(listener);
    sockets.forEach(Tunnel::closeQuietly);
  }

  private void accept() {
    while (!listener.isClosed()) {
      try {
        Socket client = listener.accept();
        threads.execute(() -> serve(client));
      } catch (IOException error) { // The process may be out of file descriptors for a while.
        if (!listener.isClosed()) new Signal().await(Outage.PAUSE);
      }
    }
  }

  private void serve(Socket client) {
    sockets.add(client);
    try (client; var member = new Socket(Proxy.NO_PROXY)) {
      if (listener.isClosed()) return;
      client.setSoTimeout(timeoutMs);
      String head = readHead(client.getInputStream());
      var ticket = tickets.entrySet().stream().filter(each -> head.contains(each.getValue()))
          .findAny().orElseThrow(() -> new IOException("the request has no ticket"));
      try {
        member.connect(ticket.getKey(), timeoutMs);
      } catch (IOException error) {
        respond(client, "502 Bad Gateway\r\nContent-Length: 0");
        throw error;
      }
      respond(client, "200 OK");
      client.setSoTimeout(0);
      threads.execute(() -> copy(member, client));
      copy(client, member);
    } catch (IOException error) {
      Transport.LOG.log(DEBUG, () -> "a tunnel has failed: " + error);
    } finally {
      sockets.remove(client);
    }
  }

  private static String readHead(InputStream stream) throws IOException {
    var head = new StringBuilder();
    while (head.indexOf("\r\n\r\n", head.length() - 4) < 0) {
      int next = stream.read();
      if (next < 0 || head.length() == MAX_HEAD_BYTES) throw new IOException("no complete request");
      head.append((char) next);
    }
    return head.toString();
  }

  private static void respond(Socket client, String status) throws IOException {
    client.getOutputStream().write(("HTTP/1.1 " + status + "\r\n\r\n").getBytes(ISO_8859_1));
  }

  /** Closes both sockets when either ends. */
  private static void copy(Socket from, Socket to) {
    try (from; to) {
      to.setTcpNoDelay(true);
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException error) {
      Transport.LOG.log(DEBUG, () -> "a tunnel has ended: " + error);
    }
  }

  private static void closeQuietly(Closeable socket) {
    try {
      socket.close();
    } catch (IOException error) {
      Transport.LOG.log(DEBUG, () -> "cannot close a tunnel: " + error);
    }
  }
}
