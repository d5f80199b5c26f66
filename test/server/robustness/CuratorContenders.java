import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

/**
 * Curator clients that take one lock in turns, one client for each connect string in the arguments.
 * The program answers each input line with the clients' counts as a JSON array.
 */
public final class CuratorContenders extends Thread {
  private static final AtomicInteger holders = new AtomicInteger();

  private final CuratorFramework client;
  private final AtomicInteger turns = new AtomicInteger();
  private final AtomicInteger disconnects = new AtomicInteger();
  private volatile String failure = "";

  private CuratorContenders(String hosts) {
    client = CuratorFrameworkFactory.newClient(hosts, 10_000, 10_000, new RetryForever(100));
    client
        .getConnectionStateListenable()
        .addListener(
            (source, state) -> {
              if (state == ConnectionState.SUSPENDED) disconnects.incrementAndGet();
              if (state == ConnectionState.LOST) failure = "the session is lost";
            });
    client.start();
  }

  @Override
  public void run() {
    InterProcessMutex lock = new InterProcessMutex(client, "/curator/lock");
    try {
      while (true) {
        lock.acquire();
        if (holders.incrementAndGet() != 1) failure = "two clients hold the lock";
        client.setData().forPath("/curator", new byte[8]);
        holders.decrementAndGet();
        lock.release();
        turns.incrementAndGet();
      }
    } catch (Exception error) {
      error.printStackTrace();
      failure = error.getClass().getName();
    }
  }

  @Override
  public String toString() {
    return "{\"turns\":%s,\"disconnects\":%s,\"failure\":\"%s\"}"
        .formatted(turns, disconnects, failure);
  }

  public static void main(String[] arguments) throws Exception {
    List<CuratorContenders> contenders = new ArrayList<>();
    for (String hosts : arguments) contenders.add(new CuratorContenders(hosts));
    contenders.forEach(Thread::start);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    while (input.readLine() != null) System.out.println(contenders);
    System.exit(0);
  }
}
