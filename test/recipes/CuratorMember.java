import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.TreeMap;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.retry.RetryNTimes;

/**
 * Curator's GroupMember as a program.
 *
 * <p>{@code HOSTS PATH ID DATA} is a member until the end of stdin. It answers each line with the
 * members that it sees. A line that is not empty first becomes its data.
 */
public final class CuratorMember {
  public static void main(String[] words) throws Exception {
    CuratorFramework client = CuratorFrameworkFactory.newClient(words[0], new RetryNTimes(3, 100));
    client.start();
    GroupMember member = new GroupMember(client, words[1], words[2], words[3].getBytes(UTF_8));
    member.start();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      if (!line.isEmpty()) {
        member.setThisData(line.getBytes(UTF_8));
      }
      TreeMap<String, String> seen = new TreeMap<>();
      member.getCurrentMembers().forEach((id, data) -> seen.put(id, new String(data, UTF_8)));
      System.out.println(seen);
    }
    member.close();
    client.close();
    System.exit(0);
  }
}
