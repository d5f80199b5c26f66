import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.IntStream;
import troupe.Client;
import troupe.JobHandle;
import troupe.Loop;
import troupe.Task;

/** The Java program; runner/programs.py describes the arguments. */
public final class Bench {
  private final int count;
  private final int warmUp;
  private Loop loop;
  private int handled;
  private long startedNs;

  private Bench(int count, int warmUp) {
    this.count = count;
    this.warmUp = warmUp;
  }

  private synchronized void meter() {
    if (++handled == warmUp + 1) startedNs = System.nanoTime();
    if (handled != count) return;
    System.out.println((System.nanoTime() - startedNs) / 1e9);
    if (loop != null) loop.stop();
  }

  private byte[] work(Task task) {
    meter();
    byte[] parameters = task.parameters();
    int start = 0;
    while (parameters[start] == '0') start++;
    return Arrays.copyOfRange(parameters, start, parameters.length);
  }

  private void check(JobHandle job) throws InterruptedException {
    var runs = IntStream.rangeClosed(1, count).mapToObj(each -> job.run("p" + each)).toList();
    int number = 0;
    for (byte[] result : job.results(runs)) {
      if (Integer.parseInt(new String(result, StandardCharsets.UTF_8)) != ++number) {
        throw new IllegalStateException("verify: run " + number + " has a wrong result");
      }
    }
  }

  private void play(Client client, String role, int setting) throws Exception {
    switch (role) {
      case "queue" -> loop = client.queue("bench").consumer(message -> meter()).prefetch(setting);
      case "topic" -> loop = client.topic("bench").consumer("bench", message -> meter());
      case "work" -> loop = client.job("bench").worker(this::work).slots(setting);
      case "lock" -> {
        for (int cycle = 0; cycle < count; cycle++) {
          var lock = client.lock("bench");
          meter();
          lock.close();
        }
      }
      default -> check(client.job("bench"));
    }
    if (loop != null) loop.run();
  }

  public static void main(String[] arguments) throws Exception {
    var bench = new Bench(Integer.parseInt(arguments[2]),
        arguments.length > 4 ? Integer.parseInt(arguments[4]) : 0);
    try (var client = Client.connect(arguments[0])) {
      bench.play(client, arguments[1], Integer.parseInt(arguments[3]));
    }
  }
}
