package troupe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Set;

/** Recognises the ports of a server at which no attempt will find the HTTP API. */
final class WrongAddress {
  // A four-letter word for ZooKeeper, and invalid in the other protocols.
  private static final String PROBE = "srvr / \r\n\r\n";
  private static final int PROBE_TIMEOUT_MS = 1000;
  private static final int REPLY_BYTES = 128;
  private static final List<String> ZOOKEEPER_REPLIES =
      List.of("Zookeeper", "This ZooKeeper", "srvr is not");
  private static final String LOCAL_ENSEMBLE =
      "; a local ensemble, such as the demo, is at 127.0.0.1:2171,127.0.0.1:2172,127.0.0.1:2173";

  private WrongAddress() {}

  /** Returns the advice for a client that no member has answered. */
  static String hint(String url) {
    boolean isDefault = Set.of("http://127.0.0.1:2180", "http://localhost:2180").contains(url);
    return "; check that the server runs, that this is its gateway.http port (not ZooKeeper's), "
        + "and whether that needs https://" + (isDefault ? LOCAL_ENSEMBLE : "");
  }

  /** Throws Unavailable if the port of every URL answers in another protocol. */
  static void checkPorts(List<String> urls) {
    String kind = portKind(urls.get(0));
    if (kind == null || urls.stream().skip(1).anyMatch(url -> portKind(url) == null)) return;
    String host = URI.create(urls.get(0)).getHost();
    var error = new TroupeException.Unavailable("wrong address: " + urls.get(0) + " is a " + kind
        + " port; use the gateway.http port, by default http://" + host + ":2180"
        + (Set.of("127.0.0.1", "localhost").contains(host) ? LOCAL_ENSEMBLE : ""));
    error.isWrongAddress = true;
    throw error;
  }

  /** Returns null for a closed connection: the server may be overloaded, or behind a proxy. */
  private static String portKind(String url) {
    var uri = URI.create(url);
    if (!uri.getScheme().equals("http") || uri.getPort() < 0) return null;
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(uri.getHost(), uri.getPort()), PROBE_TIMEOUT_MS);
      socket.setSoTimeout(PROBE_TIMEOUT_MS);
      socket.getOutputStream().write(PROBE.getBytes(ISO_8859_1));
      var bytes = new byte[REPLY_BYTES];
      int size = socket.getInputStream().read(bytes);
      var reply = new String(bytes, 0, Math.max(size, 0), ISO_8859_1);
      if (ZOOKEEPER_REPLIES.stream().anyMatch(reply::startsWith)) return "ZooKeeper";
      return reply.contains("Cap'n Proto") ? "native" : null;
    } catch (IOException unanswered) {
      return null;
    }
  }
}
