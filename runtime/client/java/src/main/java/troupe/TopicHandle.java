package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import troupe.api.Caller;
import troupe.api.Topics;

/** An ordered log with consumer groups. {@link Topics} has its other methods. */
public final class TopicHandle {
  private final Topics topics;
  private final Sessions sessions;
  private final String component;
  private final String name;

  TopicHandle(Caller client, Sessions sessions, String component, String name) {
    topics = new Topics(client, component);
    this.sessions = sessions;
    this.component = component;
    this.name = name;
  }

  /** Appends a message in UTF-8, and returns its offset. */
  public long publish(String text) {
    return publish(text.getBytes(UTF_8));
  }

  /**
   * Appends a message, and returns its offset. The client's retries never append it twice. The
   * offset is -1 if the server no longer has it for a retry.
   */
  public long publish(byte[] data) {
    return publish(data, null);
  }

  /** Appends a message in UTF-8 with a dedup id, and returns its offset. */
  public long publish(String text, String dedupId) {
    return publish(text.getBytes(UTF_8), dedupId);
  }

  /**
   * Appends a message, unless the topic has seen its {@code dedupId} recently. A duplicate gets the
   * offset of the first message. A null id means none.
   */
  public long publish(byte[] data, String dedupId) {
    var message = new Topics.NewMessage().data(data).dedupId(dedupId);
    try {
      return topics.publish(new Topics.PublishParams().topic(name).messages(List.of(message)))
          .offsets().get(0);
    } catch (TroupeException.OutcomeUnknown error) {
      if (!error.isResultGone()) throw error;
      Transport.LOG.log(WARNING, "the publish to the topic " + name + " has succeeded, but its "
          + "offset is lost; raise max_retry_bytes of tree.znode");
      return -1;
    }
  }

  /** Returns a consumer of a group, which starts with {@link TopicConsumer#run}. */
  public TopicConsumer consumer(String group, TopicConsumer.Handler handler) {
    return new TopicConsumer(sessions, component, name, group, handler);
  }
}
