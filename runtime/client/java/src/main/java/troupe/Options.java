package troupe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/** The settings of {@link Client#connect(String, Options)}. Invalid ones throw at once. */
public final class Options {
  Duration sessionTimeout = Duration.ofSeconds(10);
  boolean isSessionTimeoutStated;
  Duration timeout = Duration.ofSeconds(10);
  boolean waitsForServer;
  SSLContext tls;
  /** Supplies the Authorization header, or null. It is asked again after a rejection. */
  private Supplier<String> login; // If it is null, the environment supplies the token.

  /** Without credentials, TROUPE_AUTH_TOKEN or TROUPE_AUTH_TOKEN_FILE supplies the token. */
  public Options() {}

  /** Sets the timeout of sessions, by default 10 s. One above the server's maximum is refused. */
  public Options sessionTimeout(Duration value) {
    sessionTimeout = positive("sessionTimeout", value);
    isSessionTimeoutStated = true;
    return this;
  }

  /** Sets how long a call is retried, beside its own wait; by default 10 s. */
  public Options timeout(Duration value) {
    timeout = positive("timeout", value);
    return this;
  }

  /** Makes {@code connect} wait through an outage, instead of throwing after the timeout. */
  public Options waitForServer() {
    waitsForServer = true;
    return this;
  }

  /** Logs in with a bearer token. */
  public Options token(String token) {
    String header = bearer(token);
    login = () -> header;
    return this;
  }

  /** Logs in with the token in a file, which is read again when the server rejects the token. */
  public Options tokenFile(Path file) {
    login = () -> bearerFrom(file);
    return this;
  }

  /** Logs in with a digest identity. */
  public Options password(String user, String password) {
    byte[] pair = (user + ":" + password).getBytes(UTF_8);
    login = () -> "Basic " + Base64.getEncoder().encodeToString(pair);
    return this;
  }

  /** Requires TLS with this context, which may also hold a client certificate. */
  public Options tls(SSLContext context) {
    tls = context;
    return this;
  }

  /** Requires TLS, and trusts only the CAs in this PEM file. */
  public Options tlsCa(Path file) {
    return tls(PemFiles.context(file, null));
  }

  /** Like {@link #tlsCa}, with a client certificate and its unencrypted PKCS #8 key, all in PEM. */
  public Options tls(Path ca, Path certificate, Path key) {
    return tls(PemFiles.context(ca, PemFiles.identity(certificate, key)));
  }

  /** Returns null for the JVM's default. Without a TLS option, https trusts TROUPE_TLS_CA. */
  SSLContext tlsFor(List<String> urls) {
    String file = System.getenv().getOrDefault("TROUPE_TLS_CA", "");
    boolean applies = tls == null && !file.isEmpty() && !isTlsSwitchedOff()
        && urls.stream().anyMatch(url -> url.startsWith("https:"));
    return applies ? PemFiles.context(Path.of(file), null) : tls;
  }

  private static boolean isTlsSwitchedOff() {
    return System.getenv().getOrDefault("TROUPE_TLS", "").matches("false|0");
  }

  /** Refuses to send a login to another host without TLS, unless the user has chosen that. */
  void checkPlainText(String servers) {
    if (tls != null || isTlsSwitchedOff()) return;
    for (String entry : servers.split(",")) {
      String server = entry.strip();
      if (server.contains("://")
          || server.matches("(?i)(localhost|127(\\.\\d+){3}|\\[::1])([:/].*)?")) {
        continue;
      }
      throw new IllegalArgumentException(String.format("a token or password is not sent to %1$s "
          + "without TLS, because it could be read on the network; write https://%1$s, or allow "
          + "plain text with http://%1$s or TROUPE_TLS=false", server));
    }
  }

  /** Returns the members' URLs without a final slash. */
  List<String> urls(String servers) {
    return Arrays.stream(servers.split(",", -1)).map(String::strip).map(this::url).distinct()
        .toList();
  }

  private String url(String server) {
    String scheme = server.contains("://") ? "" : tls == null ? "http://" : "https://";
    String url = (scheme + server).replaceAll("/+$", "");
    // The message omits the URL, because it may contain a password.
    if (!url.matches("https?://[^@?#\\s/][^@?#\\s]*") || url.endsWith("/v1")
        || URI.create(url).getHost() == null || URI.create(url).getPort() > 65_535) {
      throw new IllegalArgumentException("separate the servers by commas, and write each as "
          + "[http[s]://]HOST:PORT[/PREFIX], without /v1, credentials, or an underscore in HOST");
    }
    if (tls != null && !url.startsWith("https:")) {
      throw new IllegalArgumentException("the TLS options need https:// instead of " + url);
    }
    return url;
  }

  static Duration positive(String name, Duration value) {
    if (value.toMillis() > 0) return value;
    throw new IllegalArgumentException(name + " must be at least 1 ms, not " + value);
  }

  /** Returns the source of the header Authorization, which gives null for no credentials. */
  Supplier<String> loginFor(List<String> urls) {
    if (login != null) return login;
    return TemporaryServer.WITHOUT_TOKENS.containsAll(urls) ? () -> null
        : Options::bearerFromEnvironment;
  }

  private static String bearerFromEnvironment() {
    String token = System.getenv().getOrDefault("TROUPE_AUTH_TOKEN", "");
    String file = System.getenv().getOrDefault("TROUPE_AUTH_TOKEN_FILE", "");
    return !token.isEmpty() ? bearer(token) : !file.isEmpty() ? bearerFrom(Path.of(file)) : null;
  }

  private static String bearerFrom(Path file) {
    try (var stream = Files.newInputStream(file)) {
      return bearer(new String(stream.readNBytes(4096), ISO_8859_1));
    } catch (IOException error) {
      // The message omits the file's name, because it may be a misplaced token.
      throw new IllegalArgumentException(
          "the token file cannot be read: " + error.getClass().getSimpleName());
    }
  }

  private static String bearer(String token) {
    if (token.strip().matches("[!-~]+")) return "Bearer " + token.strip();
    throw new IllegalArgumentException("a token must be one word of printable ASCII characters");
  }
}
