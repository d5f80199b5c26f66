import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/**
 * Reads lines of HOSTS JAAS_SECTION SERVER_PRINCIPAL, where the section "-" turns SASL off. For each
 * line, logs in, creates a znode that only its creator may use, and prints the identity in its ACL
 * or the error.
 */
public class SaslLogin {
  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var words = line.split(" ");
      System.out.println(logIn(words[0], words[1], words[2]));
    }
  }

  static String logIn(String hosts, String section, String serverPrincipal) throws Exception {
    var sasl = !section.equals("-");
    var config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, String.valueOf(sasl));
    config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
    config.setProperty(ZKClientConfig.ZOOKEEPER_SERVER_PRINCIPAL, serverPrincipal);
    var states = new ArrayBlockingQueue<KeeperState>(100);
    var client = new ZooKeeper(hosts, 20_000, event -> states.add(event.getState()), config);
    try {
      var state = states.poll(30, TimeUnit.SECONDS);
      if (sasl && state == KeeperState.SyncConnected) state = states.poll(30, TimeUnit.SECONDS);
      if (sasl && state != KeeperState.SaslAuthenticated) return String.valueOf(state);
      var path = client.create("/java-", null, ZooDefs.Ids.CREATOR_ALL_ACL,
                               CreateMode.EPHEMERAL_SEQUENTIAL);
      var id = client.getACL(path, null).get(0).getId();
      return id.getScheme() + ":" + id.getId();
    } catch (KeeperException error) {
      return error.code().name();
    } finally {
      client.close();
    }
  }
}
