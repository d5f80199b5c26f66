import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Logs in to each server with the digest USER:TOKEN, creates a child of PATH and prints "working".
 * Prints "rejected" when every server has rejected the login. Arguments: login, path, servers.
 */
public class TokenLogin {
  public static void main(String[] args) throws Exception {
    CountDownLatch rejected = new CountDownLatch(args.length - 2);
    for (int i = 2; i < args.length; i++) {
      ZooKeeper client =
          new ZooKeeper(
              args[i],
              40000,
              event -> {
                if (event.getState() == KeeperState.AuthFailed) {
                  rejected.countDown();
                }
              });
      client.addAuthInfo("digest", args[0].getBytes());
      client.create(args[1] + "/" + i, null, ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
    }
    System.out.println("working");
    rejected.await();
    System.out.println("rejected");
    System.exit(0);
  }
}
