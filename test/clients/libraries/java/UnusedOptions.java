import java.time.Duration;
import troupe.Client;
import troupe.JobOptions;
import troupe.Options;
import troupe.api.Services;

/** Passes options that do not take effect. test_java.py reads the warnings. */
public final class UnusedOptions {
  public static void main(String[] arguments) {
    var options = new Options().sessionTimeout(Duration.ofHours(24)).timeout(Duration.ofMinutes(1));
    var slow = new JobOptions().backoff(Duration.ofHours(1));
    try (var client = Client.connect(arguments[0], options)) {
      client.job("capped").define(slow);
      client.job("patient").define(slow.customize((job, task) -> task.maxBackoffMs(3_600_000)));
      client.job("cut").define(
          new JobOptions().timeout(Duration.ofHours(1)).totalTimeout(Duration.ofSeconds(1)));
      client.register(null, new Services.RegisterParams().service("unchecked")
          .address("127.0.0.1").port(80).intervalMs(1000)).close();
    }
  }
}
