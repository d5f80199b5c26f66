import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import troupe.Client;
import troupe.JobHandle;
import troupe.Lock;
import troupe.api.Locks;

/** The driver's nested calls. */
record Nesting(Client client, JsonNode command) {
  void run(CompletableFuture<Void> stopping, Consumer<Lock> onHeld) throws InterruptedException {
    Duration timeout =
        command.has("timeout_ms") ? Duration.ofMillis(command.get("timeout_ms").asLong()) : null;
    Lock outer = lock("path", null);
    onHeld.accept(outer);
    if (command.path("apart").asBoolean()) {
      stopping.thenRunAsync(outer::close);
      lock("inner", timeout).close();
      return;
    }
    outer.use(held -> {
      stopping.join();
      lock("inner", timeout).close();
    });
  }

  private Lock lock(String field, Duration timeout) throws InterruptedException {
    String name = command.get(field).asText();
    return command.has("permits")
        ? client.semaphore(name, command.get("permits").asInt(), 1, new byte[0], timeout)
        : client.lock(name, Locks.WantedLockKind.EXCLUSIVE, new byte[0], timeout);
  }

  /** Does nothing unless the data of a `finish` asks for the calls. */
  static void callInHandler(Client client, String data) throws InterruptedException {
    if (!data.startsWith("nested ")) return;
    String name = data.split(" ")[1];
    client.lock(name).use(held -> {
      client.queue(name + "-inner").put("inner".getBytes(UTF_8));
      client.job(name).start("inner", new JobHandle.StartOptions().key("inner"));
    });
  }
}
