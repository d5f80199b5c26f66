package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import troupe.Holdings.Delivery;
import troupe.Holdings.Phase;
import troupe.api.Queues;

/** Calls a handler for each message, and hides the message until the handler ends. */
public final class QueueConsumer extends Loop {
  // The thread of `run` starts the handlers. Three others take, acknowledge and extend messages, so
  // that neither a handler nor a waiting take delays an ack or an extension.

  private static final long POLL_MS = 1000; // A drain waits for the poll, which may get a message.
  private static final int MAX_REASON_CHARS = 1000;
  private static final Duration MAX_DELAY = Duration.ofDays(10 * 365); // The server's limit.
  private static final Duration CHECK = Duration.ofMillis(250); // A stop wakes no thread.
  private static final Duration ABORT_WAIT = Duration.ofSeconds(3);

  private final Sessions.Renewed sessions; // Its end returns the unacknowledged messages.
  private final Executor threads;
  private final Receipts receipts;
  private final Handler handler;
  private final String subject;
  private final Signal finished = new Signal();
  private Duration visibility = Duration.ofSeconds(30);
  private Duration retryDelay; // Null for the backoff.
  private int concurrency = 1;
  private int prefetch;
  private Holdings holdings; // From the start of `run` on. Its monitor also guards `failure`.
  private Throwable failure; // The first one, which `run` throws.

  /** With a concurrency of 1, it runs in the thread that called {@code run}. */
  @FunctionalInterface
  public interface Handler {
    /**
     * A return acknowledges the message, unless the thread's interrupt status is set. After an
     * exception, the queue delivers the message again. {@link RetryLater} sets the delay of that,
     * and {@link PermanentException} makes a dead letter instead.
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
    receipts = new Receipts(component, queue);
    this.handler = handler;
    subject = "the consumer of the queue " + queue;
  }

  /** Sets how long a message stays hidden without an extension; by default 30 s. */
  public QueueConsumer visibility(Duration value) {
    visibility = Options.positive("visibility", value);
    return this;
  }

  /**
   * Sets a fixed delay before a failed message is delivered again. By default, the delay starts at
   * one second and doubles up to five minutes, with jitter.
   */
  public QueueConsumer retryDelay(Duration value) {
    retryDelay = value.isZero() ? value : Options.positive("retryDelay", value);
    return this;
  }

  /** Sets how many handlers run at once; by default one. */
  public QueueConsumer concurrency(int count) {
    if (count < 1) throw new IllegalArgumentException("concurrency must be positive: " + count);
    concurrency = count;
    return this;
  }

  /** Sets how many further messages may wait for a handler; by default none. */
  public QueueConsumer prefetch(int count) {
    if (count < 0) throw new IllegalArgumentException("prefetch must not be negative: " + count);
    prefetch = count;
    return this;
  }

  @Override
  void work() {
    holdings = new Holdings(concurrency, prefetch, visibility);
    ExecutorService pool =
        Executors.newCachedThreadPool(task -> Transport.daemon("troupe-handler", task));
    try {
      spawn(this::supply);
      spawn(this::acknowledge);
      spawn(this::keepHidden);
      for (Delivery next; (next = when(holdings::start)) != null;) {
        Delivery delivery = next;
        if (concurrency > 1) {
          pool.execute(() -> handle(delivery));
        } else {
          handle(delivery);
        }
      }
    } finally {
      change(() -> holdings.advance(Phase.ABORTING));
      pool.shutdownNow();
      awaitAbort();
      change(() -> holdings.advance(Phase.ABANDONED));
      finished.set();
      sessions.close();
    }
    if (failure instanceof Error error) throw error;
    if (failure != null) throw (RuntimeException) failure;
  }

  /** After an interruption, waits briefly for acks, releases and the interrupted handlers. */
  private void awaitAbort() {
    boolean wasInterrupted = Thread.interrupted();
    var deadline = Deadline.after(ABORT_WAIT);
    try {
      when(() -> holdings.isIdle() || deadline.hasPassed() ? deadline : null);
    } catch (TroupeException.Interrupted again) {
      wasInterrupted = true;
    }
    if (wasInterrupted) Thread.currentThread().interrupt();
  }

  private <T> T when(Supplier<T> step) {
    return when(step, () -> CHECK);
  }

  /** Repeats the step after each change until it has a result. Returns null after the end. */
  private <T> T when(Supplier<T> step, Supplier<Duration> delay) {
    synchronized (holdings) {
      while (!Thread.currentThread().isInterrupted()) {
        if (isStopping()) holdings.advance(Phase.DRAINING);
        T result = holdings.isDone() ? null : step.get();
        if (result != null || holdings.isDone()) {
          holdings.notifyAll();
          return result;
        }
        try {
          TimeUnit.NANOSECONDS.timedWait(holdings, Deadline.min(delay.get(), CHECK).toNanos());
        } catch (InterruptedException interruption) {
          break;
        }
      }
    }
    throw TroupeException.Interrupted.restoringStatus();
  }

  private void change(Runnable action) {
    synchronized (holdings) {
      action.run();
      holdings.notifyAll();
    }
  }

  private boolean hasReached(Phase phase) {
    synchronized (holdings) {
      return holdings.hasReached(phase);
    }
  }

  /** Lets the running handlers finish, and then makes {@code run} throw the error. */
  private void fail(Throwable error) {
    change(() -> {
      holdings.advance(Phase.ABORTING);
      if (failure == null) failure = error;
    });
  }

  private void spawn(Runnable loop) {
    threads.execute(() -> {
      try {
        loop.run();
      } catch (RuntimeException | Error defect) {
        fail(defect);
        change(() -> holdings.advance(Phase.ABANDONED));
      }
    });
  }

  private void handle(Delivery delivery) {
    boolean needsAck = false;
    try {
      Exception error = callHandler(delivery.message);
      needsAck = error == null;
      if (error != null) nack(delivery, error);
    } catch (RuntimeException | Error error) {
      fail(error);
    }
    boolean hasSucceeded = needsAck;
    change(() -> holdings.end(delivery, hasSucceeded));
  }

  /** Returns the handler's exception, or null. */
  private Exception callHandler(Queues.Message message) {
    Exception error = null;
    isHandlerThread.set(true);
    try {
      handler.handle(new Message(message.id(), message.data(), message.group(),
          message.deliveries(), message.reason()));
    } catch (Exception thrown) {
      error = thrown;
    } finally {
      isHandlerThread.remove();
    }
    // A handler that restores the interrupt status and returns has probably not finished.
    if (error instanceof InterruptedException || Thread.currentThread().isInterrupted()) {
      throw TroupeException.Interrupted.restoringStatus();
    }
    return error;
  }

  private void nack(Delivery delivery, Exception error) {
    change(() -> holdings.stopExtending(delivery));
    String name = "message " + delivery.message.id();
    boolean isPermanent = HandlerErrors.find(error, PermanentException.class).isPresent();
    var later = HandlerErrors.find(error, RetryLater.class).filter(any -> !isPermanent);
    if (later.isEmpty()) Transport.LOG.log(WARNING, "the handler of " + name + " failed", error);
    Long delayMs = later.map(each -> Deadline.millisUp(Deadline.min(each.delay(), MAX_DELAY)))
        .orElse(retryDelay == null ? null : retryDelay.toMillis());
    String reason = shorten(error.toString());
    report(() -> {
      try {
        if (receipts.nack(sessions, delivery.message.receipt(), delayMs, reason, isPermanent)
            && later.isPresent()) {
          Transport.LOG.log(WARNING, name + " is a dead letter in spite of RetryLater, because it "
              + "has reached the queue's max_deliveries");
        }
        return List.of();
      } catch (TroupeException.Fenced stale) {
        return List.of(delivery);
      }
    });
  }

  /** Returns valid text of a bounded length. The encoding replaces unpaired surrogates. */
  static String shorten(String text) {
    return new String(
        text.substring(0, Math.min(text.length(), MAX_REASON_CHARS)).getBytes(UTF_8), UTF_8);
  }

  private void acknowledge() {
    for (List<Delivery> next; (next = when(holdings::beginAcks, holdings::ackDelay)) != null;) {
      List<Delivery> acks = next;
      try {
        report(() -> receipts.ack(sessions, acks));
      } catch (TroupeException error) {
        fail(error);
      }
      change(() -> holdings.endReturn(acks));
    }
  }

  /** Sends the outcome of handlers, across outages. The call returns the stale deliveries. */
  private void report(Supplier<List<Delivery>> call) {
    warnOfStale(new Outage(subject).retry(call, this::reportFailed));
    resetDrainLimit();
  }

  private void warnOfStale(List<Delivery> stale) {
    for (Delivery delivery : stale) {
      Transport.LOG.log(WARNING, subject + " had lost message " + delivery.message.id()
          + " when its handler ended; the queue may deliver it again");
    }
  }

  private void supply() {
    var outage = new Outage(subject);
    for (Holdings.Supply request; (request = when(holdings::nextRequest)) != null;) {
      if (request instanceof Holdings.Take take) take(take, outage);
      if (request instanceof Holdings.Release release) release(release.deliveries());
      if (request instanceof Holdings.Extension extension) extend(extension.deliveries(), outage);
    }
  }

  private void take(Holdings.Take take, Outage outage) {
    var request = new Queues.TakeParams().queue(receipts.queue()).max(take.count())
        .waitMs(take.waits() ? POLL_MS : 0).visibilityMs(visibility.toMillis())
        .releaseWithSession(true);
    if (!take.acks().isEmpty()) request.acks(Receipts.of(take.acks()));
    try {
      Session session = sessions.get();
      if (isStopping() || hasReached(Phase.DRAINING)) { // Opening may have outlasted an outage.
        change(() -> holdings.failTake(false));
        return;
      }
      var sent = Deadline.now();
      var caller = session.idling(() -> isStopping() || hasReached(Phase.DRAINING));
      var taken = new Queues(caller, receipts.component()).take(request);
      outage.succeeded();
      warnOfStale(Receipts.select(take.acks(), taken.stale()));
      change(() -> holdings.endTake(
          taken.messages().stream().map(each -> new Delivery(each, session, sent)).toList()));
    } catch (TroupeException error) {
      // The cause, such as a full quota, may not concern the acks. The next take has none.
      boolean wereAcksRefused = !take.acks().isEmpty() && error.status() != 0 && !error.isOutage();
      if (!wereAcksRefused && !error.isOutage()) fail(error);
      change(() -> holdings.failTake(wereAcksRefused));
      if (!error.isOutage()) return;
      change(holdings.batch::failed);
      outage.failed(error);
    }
  }

  /** Waits for no outage, because the server also takes the messages back by itself. */
  private void release(List<Delivery> deliveries) {
    if (!hasReached(Phase.DRAINING)) {
      Transport.LOG.log(WARNING, subject + " returns " + deliveries.size() + " prefetched "
          + "messages, because no handler has ended for " + Holdings.MAX_STALL.toSeconds() + " s");
    }
    try {
      receipts.release(sessions, deliveries);
    } catch (TroupeException error) {
      Transport.LOG.log(WARNING, subject + " cannot return " + deliveries.size()
          + " prefetched messages, so their deliveries count: " + error.getMessage());
    }
    change(() -> holdings.endReturn(deliveries));
  }

  private void keepHidden() {
    var outage = new Outage(subject);
    while (!finished.await(Deadline.min(CHECK, visibility.dividedBy(6)))) {
      List<Delivery> due;
      synchronized (holdings) {
        due = holdings.dueForExtension();
      }
      extend(due, outage);
    }
  }

  private void extend(List<Delivery> deliveries, Outage outage) {
    for (int start = 0; start < deliveries.size(); start += Holdings.MAX_BATCH) {
      List<Delivery> batch = deliveries.stream().skip(start).limit(Holdings.MAX_BATCH).toList();
      try {
        Session session = sessions.get();
        var sent = Deadline.now();
        lose(receipts.extend(session, batch, visibility), "the queue has taken it back");
        change(() -> batch.forEach(each -> each.confirm(session, sent)));
        outage.succeeded();
      } catch (TroupeException error) {
        if (finished.isSet()) return;
        if (error.isOutage()) {
          outage.failed(error);
          return;
        }
        lose(batch, error.toString());
      }
    }
  }

  private void lose(List<Delivery> deliveries, String cause) {
    for (Delivery delivery : deliveries) {
      synchronized (holdings) {
        if (!holdings.stopExtending(delivery)) continue;
        holdings.notifyAll();
      }
      Transport.LOG.log(WARNING,
          subject + " cannot keep message " + delivery.message.id() + " hidden: " + cause);
    }
  }
}
