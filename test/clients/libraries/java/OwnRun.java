import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Predicate;
import troupe.Client;
import troupe.api.Tasks;

/** Prints whether a run waits if a task of its job starts it, and if another thread does. */
public final class OwnRun {
  private OwnRun() {}

  public static void main(String[] arguments) {
    try (var client = Client.connect(arguments[0])) {
      Predicate<String> waits = key -> !new Tasks(client)
          .startRun(new Tasks.StartRunParams().job("own").key(key)).waiting().isEmpty();
      var printed = new CompletableFuture<String>();
      waits.test("first");
      try (var worker = client.worker(task -> {
        new Tasks(client) // A booked run gets no flag.
            .startRun(new Tasks.StartRunParams().job("own").key("later").delayMs(3_600_000));
        printed.complete(waits.test("inside") + " "
            + CompletableFuture.supplyAsync(() -> waits.test("outside")).get());
        return null;
      }).jobs("own")) {
        new Thread(new FutureTask<>(() -> {
          worker.run();
          return null;
        })).start();
        System.out.println(printed.join());
      }
    }
  }
}
