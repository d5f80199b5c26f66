import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

/**
 * Holds a Curator lock. Its arguments are HOSTS and PATH. It answers each of the lines {@code
 * acquire}, {@code release} and {@code status} with its session id, and "kept" or "lost". With a
 * third argument, it stays with HOSTS, whatever /zookeeper/config says.
 */
public final class CuratorLock {
  private static volatile boolean lost;

  public static void main(String[] arguments) throws Exception {
    CuratorFramework client =
        CuratorFrameworkFactory.builder()
            .connectString(arguments[0])
            .sessionTimeoutMs(60_000)
            .connectionTimeoutMs(60_000)
            .retryPolicy(new RetryForever(100))
            .ensembleTracker(arguments.length == 2)
            .build();
    client
        .getConnectionStateListenable()
        .addListener((source, state) -> lost |= state == ConnectionState.LOST);
    client.start();
    InterProcessMutex lock = new InterProcessMutex(client, arguments[1]);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      switch (line) {
        case "acquire" -> lock.acquire();
        case "release" -> lock.release();
        default -> client.checkExists().forPath("/");
      }
      long session = client.getZookeeperClient().getZooKeeper().getSessionId();
      System.out.println(session + (lost ? " lost" : " kept"));
    }
    System.exit(0);
  }
}
