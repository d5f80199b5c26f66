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

  /**
   * The result of a publish with a dedup id.
   *
   * @param offset the message's offset, or for a duplicate that of the first message. It is -1 if
   *     the server no longer has the result for a retry, and {@code isDuplicate} is then false.
   * @param isDuplicate whether the topic has dropped the message
   */
  public record Published(long offset, boolean isDuplicate) {}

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
    return publish(data, null).offset();
  }

  /** Appends a message in UTF-8 with a dedup id. */
  public Published publish(String text, String dedupId) {
    return publish(text.getBytes(UTF_8), dedupId);
  }

  /** Appends a message, unless the topic has seen its {@code dedupId} recently. Null means none. */
  public Published publish(byte[] data, String dedupId) {
    if ("".equals(dedupId)) {
      throw new IllegalArgumentException("a dedupId must not be empty; omit it for none");
    }
    var message = new Topics.NewMessage().data(data).dedupId(dedupId);
    try {
      var result =
          topics.publish(new Topics.PublishParams().topic(name).messages(List.of(message)));
      return new Published(result.offsets().get(0), result.duplicates() > 0);
    } catch (TroupeException.OutcomeUnknown error) {
      if (!error.isResultGone()) throw error;
      Transport.LOG.log(WARNING, "the publish to the topic " + name + " has succeeded, but its "
          + "offset is lost; raise max_retry_bytes of tree.znode");
      return new Published(-1, false);
    }
  }

  /** Returns a consumer of a group, which starts with {@link TopicConsumer#run}. */
  public TopicConsumer consumer(String group, TopicConsumer.Handler handler) {
    return new TopicConsumer(sessions, component, name, group, handler);
  }
}
