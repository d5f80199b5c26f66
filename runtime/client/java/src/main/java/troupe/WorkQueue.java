package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Collections;
import java.util.List;
import troupe.api.Caller;
import troupe.api.Queues;

/** A queue that delivers each message at least once. {@link Queues} has its other methods. */
public final class WorkQueue {
  private final Queues queues;
  private final Sessions sessions;
  private final String component;
  private final String name;

  WorkQueue(Caller client, Sessions sessions, String component, String name) {
    queues = new Queues(client, component);
    this.sessions = sessions;
    this.component = component;
    this.name = name;
  }

  /** Adds a message in UTF-8, and returns its id. */
  public String put(String text) {
    return put(text.getBytes(UTF_8));
  }

  /**
   * Adds a message, and returns its id. The client's retries never add it twice. The id is empty if
   * the server no longer has it for a retry.
   */
  public String put(byte[] data) {
    return putAll(List.of(new Queues.NewMessage().data(data))).ids().get(0);
  }

  /**
   * Adds up to 500 messages atomically, with their priorities, delays and groups. The result has
   * their ids, and counts the duplicates that the queue has dropped because of their dedupId. If
   * the server no longer has the result for a retry, the ids are empty and that count is -1.
   */
  public Queues.PutResult putAll(List<Queues.NewMessage> messages) {
    messages.forEach(WorkQueue::requireEffectiveOptions);
    try {
      return queues.put(new Queues.PutParams().queue(name).messages(messages));
    } catch (TroupeException.OutcomeUnknown error) {
      if (!error.isResultGone()) throw error;
      Transport.LOG.log(WARNING, "the put to the queue " + name + " has succeeded, but its ids are "
          + "lost; raise max_retry_bytes of tree.znode");
      return new Queues.PutResult(-1, Collections.nCopies(messages.size(), ""));
    }
  }

  /** The server would take these values for omitted ones. */
  private static void requireEffectiveOptions(Queues.NewMessage message) {
    if (message.ttlMs() != null && message.ttlMs() == 0) {
      throw new IllegalArgumentException(
          "a ttlMs of 0 would never expire; pass at least 1, or omit it for no limit");
    }
    if ("".equals(message.dedupId()) || "".equals(message.group())) {
      throw new IllegalArgumentException(
          "a dedupId or a group must not be empty; omit it for none");
    }
  }

  /** Returns a consumer, which starts with {@link QueueConsumer#run}. */
  public QueueConsumer consumer(QueueConsumer.Handler handler) {
    return new QueueConsumer(sessions, component, name, handler);
  }
}
