package troupe;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import troupe.api.Queues;

/**
 * The messages of a queue's consumer, and the rules for its next step. Nothing here blocks, and
 * callers synchronize on the instance. The Python and Go libraries have the same rules.
 *
 * <p>A message is waiting, then running, then finished, and then in a call that acknowledges it.
 * The server delivers a group's next message only after the last one, so any order of the handlers
 * keeps the groups in order.
 */
final class Holdings {
  /** The server's limit for the messages of one call. */
  static final int MAX_BATCH = 500;
  /** Prefetched messages go back if no handler has begun or ended for this long. */
  static final Duration MAX_STALL = Duration.ofSeconds(30);
  /** On a slow link, a larger batch could outlast its visibility timeout. */
  private static final int FIRST_BATCH = 16;
  /** An ack waits this long for a take that can carry it. */
  private static final Duration MAX_ACK_DELAY = Duration.ofMillis(50);
  /** After a refusal of acks inside a take, they go alone for this long. */
  private static final Duration REFUSAL_MEMORY = Duration.ofMinutes(1);

  /** A consumer only moves to later phases. */
  enum Phase {
    TAKING,
    /** It takes nothing, and releases the prefetched messages. */
    DRAINING,
    /** It also starts no handler, and releases all waiting messages. */
    ABORTING,
    /** It begins no further call. The server takes the messages back. */
    ABANDONED
  }

  static final class Delivery {
    final Queues.Message message;
    private Session session; // Its end returns the message.
    private Deadline confirmed; // The visibility timeout began no earlier.
    private boolean isPrefetched; // It could not start when it arrived.
    private boolean needsExtension = true; // False once the message is lost, handled or released.

    Delivery(Queues.Message message, Session session, Deadline sent) {
      this.message = message;
      confirm(session, sent);
    }

    void confirm(Session holder, Deadline sent) {
      session = holder;
      confirmed = sent;
    }

    private boolean isOlderThan(Duration age) {
      return session.isLost() || confirmed.plus(age).hasPassed();
    }
  }

  /** A call that supplies or removes waiting messages. */
  sealed interface Supply {}

  record Take(int count, List<Delivery> acks, boolean waits) implements Supply {}

  record Extension(List<Delivery> deliveries) implements Supply {}

  record Release(List<Delivery> deliveries) implements Supply {}

  final BatchLimit batch;
  private final int concurrency;
  private final int prefetch;
  private final Duration visibility;
  private final Deque<Delivery> waiting = new ArrayDeque<>();
  private final Set<Delivery> running = new HashSet<>(); // Also until a nack is answered.
  private final List<Delivery> finished = new ArrayList<>();
  private Phase phase = Phase.TAKING;
  private Deadline acksDue; // When `finished` stops waiting for a take.
  private int returning; // The messages in calls of `ack` and `release`.
  private Take take; // In progress, or null.
  private boolean wasEmpty; // The last take.
  private Deadline acksRefusedUntil = Deadline.now();
  private Deadline stallsAt; // It restarts when messages arrive, and when a handler begins or ends.
  private boolean isSlow; // After a stall, nothing is prefetched until a handler ends sooner.

  Holdings(int concurrency, int prefetch, Duration visibility) {
    this.concurrency = concurrency;
    this.prefetch = prefetch;
    this.visibility = visibility;
    batch = new BatchLimit(FIRST_BATCH, MAX_BATCH,
        Deadline.min(BatchLimit.TARGET, visibility.dividedBy(4)));
  }

  boolean hasReached(Phase other) {
    return phase.compareTo(other) >= 0;
  }

  void advance(Phase next) {
    if (!hasReached(next)) phase = next;
  }

  boolean isDone() {
    return phase == Phase.ABANDONED || phase != Phase.TAKING && take == null && isIdle();
  }

  /** Whether the consumer holds no message, and at most waits for one. */
  boolean isIdle() {
    return waiting.isEmpty() && started() == 0 && (take == null || take.waits());
  }

  /** Counts the held messages that are neither waiting nor in the take. */
  private int started() {
    return running.size() + finished.size() + returning;
  }

  /** Returns the message whose handler is due, or null. {@link #end} must follow. */
  Delivery start() {
    Delivery first = waiting.peek();
    if (first == null || hasReached(Phase.ABORTING) || running.size() >= concurrency) return null;
    if (first.message.alone() && started() > 0) return null;
    if (first.isPrefetched && (phase == Phase.DRAINING || isInDoubt(first))) return null;
    running.add(waiting.remove());
    stallsAt = Deadline.after(MAX_STALL);
    return first;
  }

  void end(Delivery delivery, boolean needsAck) {
    running.remove(delivery);
    isSlow &= stallsAt.hasPassed();
    stallsAt = Deadline.after(MAX_STALL);
    delivery.needsExtension = false;
    if (!needsAck) return;
    if (finished.isEmpty()) acksDue = Deadline.after(MAX_ACK_DELAY);
    finished.add(delivery);
  }

  /** Returns null if no request is due. Only one runs at a time. */
  Supply nextRequest() {
    assert take == null;
    if (phase != Phase.TAKING) return beginRelease();
    Delivery first = waiting.peek();
    if (first == null) return beginTake();
    if (first.isPrefetched && !running.isEmpty() && stallsAt.hasPassed()) {
      isSlow = true;
      return beginRelease();
    }
    return first.isPrefetched && isInDoubt(first) ? new Extension(extendable()) : null;
  }

  private Take beginTake() {
    int acks = acksRefusedUntil.hasPassed() ? Math.min(finished.size(), MAX_BATCH) : 0;
    long room = (long) concurrency + (isSlow ? 0 : prefetch) - started() + acks;
    if (room <= 0 || running.stream().anyMatch(each -> each.message.alone())) return null;
    // A waiting take forces the next acks into calls of their own.
    boolean waits = acks == 0 && (wasEmpty || started() == 0);
    take = new Take((int) Math.min(room, batch.count()), removeFinished(acks), waits);
    return take;
  }

  void endTake(List<Delivery> deliveries) {
    assert waiting.isEmpty();
    for (Delivery delivery : deliveries) {
      delivery.isPrefetched = running.size() + waiting.size() >= concurrency
          || delivery.message.alone() && started() > 0;
      waiting.add(delivery);
    }
    take = null;
    wasEmpty = deliveries.isEmpty();
    if (wasEmpty) return;
    stallsAt = Deadline.after(MAX_STALL);
    long bytes = deliveries.stream().mapToLong(each -> each.message.data().length).sum();
    batch.arrived(deliveries.size(), bytes, deliveries.get(0).confirmed.elapsed());
  }

  /** Leaves the take's acks to {@link #beginAcks}. */
  void failTake(boolean wereAcksRefused) {
    if (finished.addAll(0, take.acks())) acksDue = Deadline.now();
    if (wereAcksRefused) acksRefusedUntil = Deadline.after(REFUSAL_MEMORY);
    take = null;
  }

  private Release beginRelease() {
    List<Delivery> released =
        waiting.stream().filter(each -> each.isPrefetched || hasReached(Phase.ABORTING)).toList();
    released.forEach(this::stopExtending);
    returning += released.size();
    return released.isEmpty() ? null : new Release(released);
  }

  /** Returns how long the finished messages may still wait for a take. */
  Duration ackDelay() {
    if (finished.isEmpty()) return Deadline.FOREVER;
    boolean isUrgent = phase != Phase.TAKING || take != null && take.waits()
        || (waiting.isEmpty() ? !acksRefusedUntil.hasPassed() : waiting.peek().message.alone());
    return isUrgent ? Duration.ZERO : acksDue.remaining();
  }

  /** Returns the messages that need a call of ack, or null. {@link #endReturn} must follow. */
  List<Delivery> beginAcks() {
    if (!ackDelay().isZero()) return null;
    List<Delivery> acks = removeFinished(Math.min(finished.size(), MAX_BATCH));
    returning += acks.size();
    return acks;
  }

  /** Ends a call of ack or release, whatever its outcome is. */
  void endReturn(List<Delivery> deliveries) {
    returning -= deliveries.size();
    assert returning >= 0;
  }

  /** Returns all messages if one is due. An extension also moves them to a new session. */
  List<Delivery> dueForExtension() {
    List<Delivery> all = extendable();
    Duration interval = visibility.dividedBy(3);
    return all.stream().anyMatch(each -> each.isOlderThan(interval)) ? all : List.of();
  }

  /** Also drops a waiting message. Returns whether the message needed extensions until now. */
  boolean stopExtending(Delivery delivery) {
    boolean wasNeeded = delivery.needsExtension;
    delivery.needsExtension = false;
    waiting.remove(delivery);
    return wasNeeded;
  }

  private List<Delivery> removeFinished(int count) {
    List<Delivery> removed = List.copyOf(finished.subList(0, count));
    finished.subList(0, count).clear();
    return removed;
  }

  private List<Delivery> extendable() {
    return Stream.concat(running.stream(), waiting.stream()).filter(each -> each.needsExtension)
        .toList();
  }

  /** Whether another consumer may get the message before the next extension. */
  private boolean isInDoubt(Delivery delivery) {
    return delivery.isOlderThan(visibility.dividedBy(2));
  }
}
