import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import troupe.Balancer.PickOptions;
import troupe.Client;
import troupe.JobHandle.StartOptions;
import troupe.JobOptions;
import troupe.Options;
import troupe.RunInput;
import troupe.TroupeException;
import troupe.Worker;
import troupe.api.Config;
import troupe.api.Queues;
import troupe.api.Services;
import troupe.api.Tasks;

/** Each argument takes effect as written, or is refused. Prints the rows that show otherwise. */
public final class Literal {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Client client;

  private Literal(Client client) {
    this.client = client;
  }

  public static void main(String[] arguments) {
    refused("the server allows at most",
        () -> Client.connect(arguments[0], new Options().sessionTimeout(HOUR)));
    var options = new Options().sessionTimeout(Duration.ofSeconds(40)).timeout(MINUTE);
    try (var client = Client.connect(arguments[0], options)) {
      var tables = new Literal(client);
      tables.checkRefusals();
      tables.checkEffects();
    }
  }

  private void checkRefusals() {
    var job = client.job("refused");
    var balancer = client.balancer("literal");
    refused("above its maxBackoff",
        () -> job.define(new JobOptions().backoff(HOUR).maxBackoff(MINUTE)));
    refused("above its totalTimeout",
        () -> job.define(new JobOptions().timeout(HOUR).totalTimeout(MINUTE)));
    refused("timeout is zero", () -> new JobOptions().timeout(Duration.ZERO));
    refused("totalTimeout is zero", () -> new JobOptions().totalTimeout(Duration.ZERO));
    refused("intervalMs needs a check", () -> client.register(null, instance().intervalMs(1000)));
    refused("for ttlMs", () -> client.register(null, instance().ttlMs(0)));
    refused("a key needs", () -> balancer.pick(new PickOptions().key("ann")));
    refused("a ttlMs of 0", () -> put(message().ttlMs(0)));
    refused("must not be empty", () -> put(message().dedupId("")));
    refused("must not be empty", () -> put(message().group("")));
    refused("must not be empty", () -> client.topic("literal").publish("a", ""));
    refused("whole number", () -> client.worker(null).resources(Map.of("cpu", 0.5)));
    refused("call `jobs`", () -> runStopped(client.worker(null)));
    refused("call `jobs`", () -> runStopped(client.worker(null).jobs("")));
  }

  private void checkEffects() {
    gives("a backoff above the default maxBackoff", HOUR.toMillis(), () -> {
      client.job("slow").define(new JobOptions().backoff(HOUR));
      return new Tasks(client).describeJob(new Tasks.DescribeJobParams().job("slow")).definition()
          .tasks().get(0).maxBackoffMs();
    });
    gives("a key with a zone", 80, () -> {
      client.register(null, instance().zone("a"));
      return client.balancer("literal").pick(new PickOptions().key("ann").zone("a")).port();
    });
    for (long duplicates = 0; duplicates < 2; duplicates++) {
      gives("a queue's dedupId", duplicates, () -> put(message().dedupId("a")).duplicates());
      gives("a topic's dedupId", duplicates == 1,
          () -> client.topic("literal").publish("a", "a").isDuplicate());
    }
    gives("a percent without a label", "canary", () -> {
      var config = new Config(client);
      config.set(new Config.SetParams().key("literal").data(new byte[1]));
      config.stage(new Config.StageParams().key("literal").data(new byte[2]).label("canary"));
      config.retarget(new Config.RetargetParams().key("literal").percent(50));
      return config.status(new Config.StatusParams().key("literal")).label();
    });
    gives("omitted and empty parameters", List.of("all", "", ""), this::resultsOfStarts);
    gives("a key with other parameters", List.of(1, "order:17"), this::takenKey);
  }

  private List<String> resultsOfStarts() throws InterruptedException {
    var job = client.job("echo")
        .define(new JobOptions().customize((all, task) -> all.parameters("all".getBytes(UTF_8))));
    try (var worker = job.worker(task -> task.parameters())) {
      new Thread(new FutureTask<>(() -> {
        worker.run();
        return null;
      })).start();
      return List.of(new String(job.start().result(MINUTE), UTF_8),
          new String(job.start("").result(MINUTE), UTF_8),
          new String(job.startMany(List.of(new RunInput(""))).get(0).result(MINUTE), UTF_8));
    }
  }

  /** Returns how many runs of a bulk have started, and the key of the run that has stopped it. */
  private List<Object> takenKey() {
    var job = client.job("quote").define();
    var options = new StartOptions().key("order:17");
    try {
      job.startMany(List.of(new RunInput("Lima", options), new RunInput("Oslo", options)));
      return List.of();
    } catch (TroupeException.KeyTaken taken) {
      return List.of(taken.started().size(), taken.run().key());
    }
  }

  private Queues.PutResult put(Queues.NewMessage message) {
    return client.queue("literal").putAll(List.of(message));
  }

  private static Queues.NewMessage message() {
    return new Queues.NewMessage().data(new byte[1]);
  }

  private static Services.RegisterParams instance() {
    return new Services.RegisterParams().service("literal").address("127.0.0.1").port(80);
  }

  /** A worker that accepts its settings returns at once. */
  private static Worker runStopped(Worker worker) throws InterruptedException {
    worker.stop();
    worker.run();
    return worker;
  }

  private static void refused(String text, Callable<?> call) {
    Object outcome = outcomeOf(call);
    if (outcome instanceof Exception error && error.toString().contains(text)) return;
    System.out.println("expected an error with \"" + text + "\", but got " + outcome);
  }

  private static void gives(String name, Object expected, Callable<?> call) {
    Object outcome = outcomeOf(call);
    if (!expected.equals(outcome)) System.out.println(name + " gives " + outcome);
  }

  private static Object outcomeOf(Callable<?> call) {
    try {
      return call.call();
    } catch (Exception error) {
      return error;
    }
  }
}
