import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.Iterator;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;

/**
 * Curator's DistributedQueue as a program.
 *
 * <p>{@code HOSTS PATH put ITEM...} puts each item; an item with commas is one putMulti. {@code
 * HOSTS PATH take COUNT} prints that many items.
 */
public final class CuratorQueue implements QueueSerializer<String>, QueueConsumer<String> {
  private final CountDownLatch missing;

  private CuratorQueue(int count) {
    missing = new CountDownLatch(count);
  }

  @Override
  public byte[] serialize(String item) {
    return item.getBytes(UTF_8);
  }

  @Override
  public String deserialize(byte[] bytes) {
    return new String(bytes, UTF_8);
  }

  @Override
  public void consumeMessage(String item) {
    System.out.println(item);
    missing.countDown();
  }

  @Override
  public void stateChanged(CuratorFramework client, ConnectionState state) {}

  public static void main(String[] words) throws Exception {
    boolean takes = words[2].equals("take");
    CuratorQueue program = new CuratorQueue(takes ? Integer.parseInt(words[3]) : 0);
    CuratorFramework client = CuratorFrameworkFactory.newClient(words[0], new RetryNTimes(3, 100));
    client.start();
    DistributedQueue<String> queue =
        QueueBuilder.builder(client, takes ? program : null, program, words[1])
            .putInBackground(false)
            .buildQueue();
    queue.start();
    for (int i = 3; !takes && i < words.length; i++) {
      Iterator<String> items = Arrays.asList(words[i].split(",")).iterator();
      if (words[i].contains(",")) {
        queue.putMulti(() -> items.hasNext() ? items.next() : null);
      } else {
        queue.put(words[i]);
      }
    }
    program.missing.await();
    System.exit(0);
  }
}
