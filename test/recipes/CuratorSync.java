import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicInteger;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.recipes.shared.VersionedValue;
import org.apache.curator.retry.RetryNTimes;

/**
 * Curator's barriers and counters as a program. Its argument is HOSTS. It reads lines of the form
 * {@code COMMAND PATH NUMBER}, and answers each with one line when the command has ended.
 */
public final class CuratorSync {
  private final CuratorFramework client;
  private DistributedDoubleBarrier entered;

  private CuratorSync(String hosts) {
    client = CuratorFrameworkFactory.newClient(hosts, new RetryNTimes(3, 100));
    client.start();
  }

  /** Adds one, and returns the new value. */
  private long increment(String kind, String path) throws Exception {
    RetryNTimes retries = new RetryNTimes(10_000, 0);
    if (kind.equals("long")) {
      return new DistributedAtomicLong(client, path, retries).increment().postValue();
    }
    if (kind.equals("integer")) {
      return new DistributedAtomicInteger(client, path, retries).increment().postValue();
    }
    try (SharedCount count = new SharedCount(client, path, 0)) {
      count.start();
      while (true) {
        VersionedValue<Integer> seen = count.getVersionedValue();
        if (count.trySetCount(seen, seen.getValue() + 1)) {
          return seen.getValue() + 1;
        }
      }
    }
  }

  private String run(String command, String path, int number) throws Exception {
    switch (command) {
      case "set" -> new DistributedBarrier(client, path).setBarrier();
      case "remove" -> new DistributedBarrier(client, path).removeBarrier();
      case "wait" -> new DistributedBarrier(client, path).waitOnBarrier();
      case "enter" -> (entered = new DistributedDoubleBarrier(client, path, number)).enter();
      case "leave" -> entered.leave();
      default -> {
        return Long.toString(increment(command, path));
      }
    }
    return "done";
  }

  public static void main(String[] arguments) throws Exception {
    CuratorSync program = new CuratorSync(arguments[0]);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      System.out.println(program.run(words[0], words[1], Integer.parseInt(words[2])));
    }
    System.exit(0);
  }
}
