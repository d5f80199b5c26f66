package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import troupe.api.Queues;

/** Calls a handler for one message after another, and hides each until the handler ends. */
public final class QueueConsumer extends Loop {
  private static final long POLL_MS = 1000; // A drain waits for the poll, which may get a message.
  private static final int MAX_REASON_CHARS = 1000;

  private final Sessions.Renewed sessions; // Its end returns the unacknowledged message.
  private final Executor threads;
  private final Queues queues;
  private final String component;
  private final String queue;
  private final Handler handler;
  private final Outage outage;
  private Duration visibility = Duration.ofSeconds(30);
  private Duration retryDelay = Duration.ofSeconds(1);

  /** Runs in the thread that called {@code run}. */
  @FunctionalInterface
  public interface Handler {
    /**
     * A return acknowledges the message, unless the thread's interrupt status is set. After an
     * exception, the queue delivers the message again.
     */
    void handle(Message message) throws Exception;
  }

  /** {@code deliveries} includes this one, and {@code reason} says why the last one failed. */
  public record Message(String id, byte[] data, String group, long deliveries, String reason) {
    /** Returns the data, decoded as UTF-8. */
    public String text() {
      return new String(data, UTF_8);
    }
  }

  QueueConsumer(Sessions all, String component, String queue, Handler handler) {
    super(all);
    sessions = all.new Renewed();
    threads = all.transport.threads;
    queues = new Queues(sessions, component);
    this.component = component;
    this.queue = queue;
    this.handler = handler;
    outage = new Outage("the consumer of the queue " + queue);
  }

  /** Sets how long a message stays hidden without an extension; by default 30 s. */
  public QueueConsumer visibility(Duration value) {
    visibility = Options.positive("visibility", value);
    return this;
  }

  /** Sets the delay before a failed message is delivered again; by default 1 s. */
  public QueueConsumer retryDelay(Duration value) {
    retryDelay = value.isZero() ? value : Options.positive("retryDelay", value);
    return this;
  }

  @Override
  void work() {
    var take = new Queues.TakeParams().queue(queue).waitMs(POLL_MS)
        .visibilityMs(visibility.toMillis()).releaseWithSession(true);
    isHandlerThread.set(true);
    try {
      while (!isStopping()) {
        Session session;
        List<Queues.Message> taken;
        try {
          session = sessions.get();
          if (isStopping()) return; // Opening the session may have outlasted an outage.
          taken = new Queues(session, component).take(take).messages();
          outage.succeeded();
        } catch (TroupeException error) {
          if (!error.isOutage()) throw error;
          outage.failed(error);
          continue;
        }
        for (var message : taken) settle(message, handle(message, session));
      }
    } finally {
      isHandlerThread.remove();
      sessions.close();
    }
  }

  /** Returns the handler's exception, or null. */
  private Exception handle(Queues.Message message, Session takenIn) {
    var handled = new Signal();
    Exception failure = null;
    try {
      threads.execute(() -> keepHidden(message, takenIn, handled));
      handler.handle(new Message(message.id(), message.data(), message.group(),
          message.deliveries(), message.reason()));
    } catch (Exception error) {
      failure = error;
    } finally {
      handled.set();
    }
    // A handler that restores the interrupt status and returns has probably not finished.
    if (failure instanceof InterruptedException || Thread.currentThread().isInterrupted()) {
      throw TroupeException.Interrupted.restoringStatus();
    }
    return failure;
  }

  private void settle(Queues.Message message, Exception failure) {
    try {
      if (failure == null) {
        var ack = new Queues.AckParams().queue(queue).receipt(message.receipt());
        outage.retry(() -> queues.ack(ack), this::reportFailed);
        return;
      }
      Transport.LOG.log(WARNING, "the handler of message " + message.id() + " failed", failure);
      outage.retry(() -> queues.nack(new Queues.NackParams().queue(queue).receipt(message.receipt())
          .delayMs(retryDelay.toMillis()).reason(shorten(failure.toString()))), this::reportFailed);
    } catch (TroupeException.Fenced stale) {
      Transport.LOG.log(WARNING, "the queue " + queue + " may deliver message " + message.id()
          + " again: " + stale.getMessage());
    }
  }

  /** Returns valid text of a bounded length. The encoding replaces unpaired surrogates. */
  static String shorten(String text) {
    return new String(
        text.substring(0, Math.min(text.length(), MAX_REASON_CHARS)).getBytes(UTF_8), UTF_8);
  }

  /** Also extends as soon as there is a new session, which moves the message to that session. */
  private void keepHidden(Queues.Message message, Session session, Signal handled) {
    var extend = new Queues.ExtendParams().queue(queue).receipt(message.receipt())
        .visibilityMs(visibility.toMillis());
    Duration interval = visibility.dividedBy(3);
    var due = Deadline.after(interval);
    var extensions = new Outage("the handler of message " + message.id());
    while (!handled.await(Deadline.min(due.remaining(), Outage.PAUSE))) {
      if (!due.hasPassed() && !session.isLost()) continue;
      try {
        Session current = sessions.get();
        var next = Deadline.after(interval);
        new Queues(current, component).extend(extend);
        session = current;
        due = next;
        extensions.succeeded();
      } catch (TroupeException error) {
        if (handled.isSet()) return;
        if (!error.isOutage()) {
          Transport.LOG.log(WARNING, "cannot keep message " + message.id() + " hidden: " + error);
          return;
        }
        extensions.failed(error);
      }
    }
  }
}
