import troupe.Client;
import troupe.QueueConsumer;

/** The Java consumer; runner/consumers.py describes the arguments. */
public final class BenchConsumer {
  private final int count;
  private final int warmUp;
  private QueueConsumer consumer;
  private int handled;
  private long startedNs;

  private BenchConsumer(int count, int warmUp) {
    this.count = count;
    this.warmUp = warmUp;
  }

  private void handle(QueueConsumer.Message message) {
    if (++handled == warmUp + 1) startedNs = System.nanoTime();
    if (handled != count) return;
    System.out.println((System.nanoTime() - startedNs) / 1e9);
    consumer.stop();
  }

  public static void main(String[] arguments) throws Exception {
    var bench = new BenchConsumer(Integer.parseInt(arguments[1]),
        arguments.length > 3 ? Integer.parseInt(arguments[3]) : 0);
    try (var client = Client.connect(arguments[0])) {
      bench.consumer =
          client.queue("bench").consumer(bench::handle).prefetch(Integer.parseInt(arguments[2]));
      bench.consumer.run();
    }
  }
}
