package troupe;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** A server for an application's tests, which runs as {@code troupe run --temporary}. */
public final class TemporaryServer implements AutoCloseable {
  private static final long START_TIMEOUT_SECONDS = 60;
  /** The URLs of the running servers that cannot know the environment's token. */
  static final Set<String> WITHOUT_TOKENS = ConcurrentHashMap.newKeySet();

  private final Process process;
  private final JsonNode addresses;

  private TemporaryServer(Process process, JsonNode addresses) {
    this.process = process;
    this.addresses = addresses;
  }

  /**
   * Returns when the server serves. The program is TROUPE_PROGRAM, or {@code troupe} in PATH.
   *
   * @param settings values for {@code --set}
   * @throws IOException if the program is missing or does not start
   */
  public static TemporaryServer start(String... settings) throws IOException {
    String named = System.getenv().getOrDefault("TROUPE_PROGRAM", "");
    String program = named.isEmpty() ? "troupe" : named;
    var command = new ArrayList<>(List.of(program, "run", "--temporary"));
    for (String setting : settings) {
      command.add("--set=" + setting);
    }
    Path log = Files.createTempFile("troupe", ".log");
    try {
      Process process = launch(command, log);
      JsonNode addresses = readAddresses(process);
      if (addresses == null) {
        process.destroyForcibly().onExit().join();
        throw new IOException(program + " run --temporary did not start:\n"
            + new String(Files.readAllBytes(log), StandardCharsets.UTF_8));
      }
      var server = new TemporaryServer(process, addresses);
      if (!String.join(" ", settings).contains("tokens_file")) {
        WITHOUT_TOKENS.add("http://" + server.http());
      }
      return server;
    } finally {
      Files.delete(log);
    }
  }

  private static Process launch(List<String> command, Path log) throws IOException {
    try {
      return new ProcessBuilder(command).redirectError(log.toFile()).start();
    } catch (IOException error) {
      throw new IOException(error.getMessage()
          + "; install Troupe, or set TROUPE_PROGRAM to the program's path", error);
    }
  }

  /** Returns null if the program does not print its addresses in time. */
  private static JsonNode readAddresses(Process process) {
    var deadline = new CompletableFuture<Void>()
        .completeOnTimeout(null, START_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    deadline.thenRun(process::destroyForcibly);
    try (var output = process.inputReader()) {
      String line = output.readLine();
      return line == null ? null : new ObjectMapper().readTree(line);
    } catch (IOException error) {
      return null;
    } finally {
      deadline.cancel(false);
    }
  }

  /** Returns HOST:PORT for {@link Client#connect}. */
  public String http() {
    return addresses.path("http").asText();
  }

  /** Returns HOST:PORT for ZooKeeper's clients. */
  public String zookeeper() {
    return addresses.path("zookeeper").asText();
  }

  /** Returns HOST:PORT for the {@code troupe} commands. */
  public String nativeAddress() {
    return addresses.path("native").asText();
  }

  /** Ends the server, which loses all its data. */
  @Override
  public void close() {
    WITHOUT_TOKENS.remove("http://" + http());
    process.destroyForcibly().onExit().join();
  }
}
