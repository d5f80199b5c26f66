package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import troupe.api.Topics;

/**
 * Waits until it is its group's active consumer, and then calls a handler for each message, in
 * order. After a lost session or a restore, it joins again and continues at the group's cursor.
 * {@link #run} throws Fenced if another client takes the group over or moves the cursor.
 */
public final class TopicConsumer extends Loop {
  // The Python and Go libraries have the same rules.

  private static final long POLL_MS = 1000; // A stop waits for the poll.
  private static final int MAX_FETCH = 100;
  private static final Duration LAST_COMMIT_LIMIT = Duration.ofSeconds(3);
  private static final long COMMIT_INTERVAL_MS = 100;

  private final Sessions.Renewed sessions;
  private final Executor threads;
  private final String component;
  private final String topic;
  private final String group;
  private final Handler handler;
  private final String subject;
  private final Outage outage;
  private String name = "java-" + ProcessHandle.current().pid();
  private boolean fromLatest;
  private boolean takeover;
  private boolean skipMissed;

  private final Deque<Topics.Message> fetched = new ArrayDeque<>();
  private final BatchLimit batch = new BatchLimit(MAX_FETCH, MAX_FETCH, BatchLimit.TARGET);
  private Session joined; // The session of `token`. Null while the consumer is a standby.
  private final Object commitLock = new Object(); // Held during a commit, and a change of token.
  private long token;
  private volatile long position; // The first message that is neither handled nor skipped.
  private volatile long committed; // A commit is due while this is below `position`.
  private volatile boolean isTimerSet;
  private volatile boolean hasTimerFailed; // The loop repeats that commit, and handles its error.

  /** It runs in the thread that called {@code run}. */
  @FunctionalInterface
  public interface Handler {
    /**
     * A return commits the message within 100 ms, unless the thread's interrupt status is set.
     * After an exception, {@code run} throws HandlerFailed, and the next consumer begins with this
     * message.
     */
    void handle(Message message) throws Exception;
  }

  /**
   * {@code timeMs} is the time of the publish, since the Unix epoch. {@code token} is the
   * consumer's fencing token, which grows with each join.
   */
  public record Message(long offset, byte[] data, long timeMs, long token) {
    /** Returns the data, decoded as UTF-8. */
    public String text() {
      return new String(data, UTF_8);
    }
  }

  TopicConsumer(Sessions all, String component, String topic, String group, Handler handler) {
    super(all);
    sessions = all.new Renewed();
    threads = all.transport.threads;
    this.component = component;
    this.topic = topic;
    this.group = group;
    this.handler = handler;
    subject = "the consumer of the group " + group + " of the topic " + topic;
    outage = new Outage(subject);
  }

  /** Sets the name that the topic's stats show. The default has the process id. */
  public TopicConsumer name(String value) {
    name = Objects.requireNonNull(value, "name");
    return this;
  }

  /** Makes a new group begin after the newest message, instead of at the oldest. */
  public TopicConsumer fromLatest() {
    fromLatest = true;
    return this;
  }

  /** Fences the group's active consumer, instead of waiting for it to leave. */
  public TopicConsumer takeover() {
    takeover = true;
    return this;
  }

  /** Logs a warning and continues, instead of throwing MessagesMissed. */
  public TopicConsumer skipMissed() {
    skipMissed = true;
    return this;
  }

  @Override
  void work() {
    try {
      while (!isStopping() || position > committed) {
        boolean hasWork = !isStopping() && joined != null && !joined.isLost() && !fetched.isEmpty();
        if (position > committed && (!hasWork || hasTimerFailed)) {
          commit();
        } else if (hasWork) {
          setTimer();
          handle(fetched.remove());
        } else {
          poll();
        }
      }
    } finally {
      commitAfterFailure();
      // The end of the session lets a standby become active.
      if (joined != null) joined.startClosing();
      sessions.close();
    }
  }

  private void handle(Topics.Message message) {
    Exception error = null;
    isHandlerThread.set(true);
    try {
      handler.handle(new Message(message.offset(), message.data(), message.timeMs(), token));
    } catch (Exception thrown) {
      error = thrown;
    } finally {
      isHandlerThread.remove();
    }
    // A handler that restores the interrupt status and returns has probably not finished.
    if (error instanceof InterruptedException || Thread.currentThread().isInterrupted()) {
      throw TroupeException.Interrupted.restoringStatus();
    }
    if (error != null) {
      throw new TroupeException.HandlerFailed(subject + " has ended at offset " + message.offset()
          + ", where the next consumer begins: " + error, error);
    }
    position = message.offset() + 1;
  }

  /** Makes the next call on the way to a message. */
  private void poll() {
    try {
      if (joined == null) {
        join();
      } else if (joined.isLost()) { // The server may still keep that session.
        new Topics(sessions, component)
            .leave(new Topics.LeaveParams().topic(topic).group(group).token(token));
        joined = null;
      } else {
        callWithToken(this::fetch);
      }
      outage.succeeded();
    } catch (TroupeException error) {
      if (!error.isOutage()) throw error;
      if (joined != null) batch.failed();
      outage.failed(error);
    }
  }

  private void join() {
    Session session = sessions.get();
    if (isStopping()) return; // Opening may have outlasted an outage.
    // A rejoin must not fence the successor, nor skip messages if a restore lost the group.
    boolean isFirst = token == 0;
    var from =
        isFirst && fromLatest ? Topics.JoinParamsFrom.LATEST : Topics.JoinParamsFrom.EARLIEST;
    var result = new Topics(session, component).join(new Topics.JoinParams().topic(topic)
        .group(group).consumer(name).from(from).takeover(isFirst && takeover).waitMs(POLL_MS));
    if (!result.active()) return;
    if (!isFirst) warn("has joined again at offset " + result.offset());
    joined = session;
    synchronized (commitLock) {
      token = result.token();
      position = result.offset();
      committed = position;
    }
    fetched.clear();
  }

  private void fetch() {
    var request = new Topics.FetchParams().topic(topic).group(group).token(token).offset(position)
        .max(batch.count()).waitMs(POLL_MS);
    var start = Deadline.now();
    var page = new Topics(joined.idling(this::isStopping), component).fetch(request);
    long bytes = page.messages().stream().mapToLong(each -> each.data().length).sum();
    batch.arrived(page.messages().size(), bytes, start.elapsed());
    if (page.missed() > 0) {
      String loss =
          "the retention has deleted " + page.missed() + " messages from offset " + position;
      if (!skipMissed) {
        throw new TroupeException.MessagesMissed(subject + " cannot continue: " + loss
            + "; move the group's cursor with `troupe topic seek`, or call skipMissed()");
      }
      warn("continues, although " + loss);
      position += page.missed();
    }
    fetched.addAll(page.messages());
  }

  private void commit() {
    if (!outage.retry(() -> callWithToken(this::sendCommit), this::reportFailed)) {
      warnOfRepeats();
      committed = position;
    }
    hasTimerFailed = false;
  }

  /** The timer also commits the earlier messages while a handler runs. */
  private void setTimer() {
    if (isTimerSet || position == committed) return;
    isTimerSet = true;
    CompletableFuture.delayedExecutor(COMMIT_INTERVAL_MS, MILLISECONDS, threads).execute(() -> {
      try {
        sendCommit();
      } catch (TroupeException error) {
        hasTimerFailed = true;
      }
      isTimerSet = false;
      if (!hasTimerFailed) setTimer(); // For the messages that were handled during the call.
    });
  }

  /** Neither an interruption nor a handler's exception may repeat the messages before it. */
  private void commitAfterFailure() {
    if (position == committed) return;
    var done = new Signal();
    CompletableFuture.runAsync(this::sendCommit, threads)
        .whenComplete((unused, error) -> done.set());
    done.awaitUninterruptibly(Deadline.after(LAST_COMMIT_LIMIT));
    if (position > committed) warnOfRepeats();
  }

  /** The token stays valid until the server ends its session, so a new session can commit. */
  private void sendCommit() {
    synchronized (commitLock) {
      long offset = position;
      if (offset == committed) return;
      new Topics(sessions, component)
          .commit(new Topics.CommitParams().topic(topic).group(group).token(token).offset(offset));
      committed = offset;
    }
  }

  private void warnOfRepeats() {
    warn("could not commit, so the messages from offset " + committed + " may be delivered again");
  }

  /** Returns false if a restore or a lost session has fenced the call, which a join cures. */
  private boolean callWithToken(Runnable call) {
    try {
      call.run();
      return true;
    } catch (TroupeException.Fenced error) {
      if ("/zookeeper/restores".equals(error.problem().get("path"))) {
        warn("joins again after a restore, so messages and offsets may repeat");
      } else if (!hasLostSession()) {
        throw error;
      }
      joined = null;
      return false;
    }
  }

  private boolean hasLostSession() {
    try {
      joined.confirm();
      return false;
    } catch (TroupeException.SessionExpired expired) {
      return true;
    }
  }

  private void warn(String event) {
    Transport.LOG.log(WARNING, subject + " " + event);
  }
}
