package troupe;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The IP addresses behind one URL, in the order in which attempts try them. */
final class Addresses {
  private final String host;
  private final int port;
  private final List<InetAddress> known = new ArrayList<>(); // The first one is in use.

  Addresses(URI url) {
    host = url.getHost();
    port = url.getPort() >= 0 ? url.getPort() : url.getScheme().equals("https") ? 443 : 80;
  }

  /** Returns the number of known addresses, and at least one. */
  synchronized int count() {
    return Math.max(known.size(), 1);
  }

  /** Makes the address in use the last to try. */
  synchronized void advance() {
    Collections.rotate(known, -1);
  }

  /**
   * Looks up the name, and returns the address that is {@code skip} places after the one in use.
   * Returns null if HttpClient connects to that address by itself, which takes the first of a name.
   */
  InetSocketAddress detour(int skip) throws UnknownHostException {
    List<InetAddress> found = List.of();
    try {
      found = List.of(InetAddress.getAllByName(host));
    } catch (UnknownHostException error) { // The last addresses stay while the name server fails.
      synchronized (this) {
        if (known.isEmpty()) throw error;
      }
    }
    InetAddress chosen = choose(found, skip);
    return found.indexOf(chosen) == 0 ? null : new InetSocketAddress(chosen, port);
  }

  private synchronized InetAddress choose(List<InetAddress> found, int skip) {
    if (!found.isEmpty()) known.retainAll(found);
    for (InetAddress each : found) {
      if (!known.contains(each)) known.add(each);
    }
    return known.get(skip % known.size());
  }
}
