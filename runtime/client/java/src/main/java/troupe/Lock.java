package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import troupe.api.Locks;
import troupe.api.Server;

/**
 * A held lock, or an election's leadership. It is not re-entrant, and any thread may close it. A
 * paused holder notices a loss too late, so only {@link #token} and {@link #guard} protect writes.
 */
public final class Lock implements AutoCloseable {
  private static final Set<String> NOT_GRANTED = Set.of("busy", "timed_out", "cancelled");

  private enum State { HELD, LOST, CLOSED }

  private final Session session; // It holds nothing but this lock.
  private final Locks locks;
  private final Executor threads;
  private final Locks.WantedLock wanted;
  private final long token;
  private final AtomicReference<State> state = new AtomicReference<>(State.HELD);
  private final Signal lost = new Signal(); // Never set by a release.
  private volatile boolean isRevokeRequested;

  /** A semaphore's size, and how many of its permits a claim takes. */
  record Permits(long total, long count) {}

  private Lock(Session session, Locks locks, Transport transport, Locks.WantedLock wanted,
      Locks.HeldLock held, boolean hasPermits) {
    this.session = session;
    this.locks = locks;
    this.threads = transport.threads;
    this.wanted = wanted;
    this.token = held.token();
    threads.execute(hasPermits ? () -> watchPermits(transport, held.nodes()) : this::watchForLoss);
  }

  /** {@code permits} is null unless the lock is a semaphore. */
  static Lock acquire(Sessions sessions, String component, Locks.WantedLock wanted, Permits permits,
      byte[] data, Duration timeout) {
    var deadline = Deadline.after(timeout);
    Session session = sessions.open();
    try {
      var locks = new Locks(session, component);
      var claims = new Locks(session::claim, component);
      do {
        try {
          long waitMs = deadline.remaining().plusNanos(999_999).toMillis();
          Locks.HeldLock held = claim(claims, wanted, permits, data, waitMs).get(0);
          // The process may have been paused for a session timeout since the grant.
          if (session.isLost()) session.confirm();
          return new Lock(session, locks, sessions.transport, wanted, held, permits != null);
        } catch (TroupeException error) {
          if (!NOT_GRANTED.contains(error.code())) throw error;
        }
      } while (!deadline.hasPassed());
      throw new TroupeException.LockTimeout("the lock " + wanted.path()
          + " did not become free within " + timeout.toMillis() + " ms");
    } catch (RuntimeException | Error error) {
      session.close(); // Nothing else is certain to remove the claim.
      throw error;
    }
  }

  private static List<Locks.HeldLock> claim(Locks locks, Locks.WantedLock wanted, Permits permits,
      byte[] data, long waitMs) {
    if (permits == null) {
      return locks.acquire(new Locks.AcquireParams().locks(List.of(wanted)).owner("java").data(data)
          .waitMs(waitMs)).locks();
    }
    return locks.acquirePermits(new Locks.AcquirePermitsParams().path(wanted.path()).owner("java")
        .permits(permits.total()).count(permits.count()).data(data).waitMs(waitMs)).locks();
  }

  /** Returns the lock's whole path. */
  public String path() {
    return wanted.path();
  }

  /** Returns the fencing token. It grows from holder to holder. */
  public long token() {
    return token;
  }

  /** Returns an operation that makes a transaction fail with Fenced unless the lock is held. */
  public Server.Operation guard() {
    return new Server.Operation().op(Server.OperationOp.GUARD).path(path())
        .token(Long.toString(token));
  }

  /** Whether the lock is lost or closed. It checks the session's deadline, without a request. */
  public boolean isLost() {
    return session.isLost() || state.get() != State.HELD;
  }

  /** Waits until {@link #isLost} is true, for at most the limit. Returns {@code isLost()}. */
  public boolean awaitLost(Duration limit) throws InterruptedException {
    try {
      return isLost() || session.ended.await(limit) || isLost();
    } catch (TroupeException.Interrupted interrupted) {
      throw interrupted.clearingStatus();
    }
  }

  /** Runs the action in another thread if the lock is lost before it is closed. */
  public void onLost(Runnable action) {
    lost.listen(() -> threads.execute(action));
  }

  /** Whether another client has asked for the lock. */
  public boolean isRevokeRequested() {
    return isRevokeRequested;
  }

  /** Replaces the value that other clients see, such as the leader's address. */
  public void proclaim(String value) {
    locks.proclaim(
        new Locks.ProclaimParams().path(path()).token(token).value(value.getBytes(UTF_8)));
  }

  /**
   * Releases the lock, also in an interrupted thread. Throws LockLost if the lock was lost before,
   * except for a leadership. In an outage it returns after 3 s, and the release continues.
   */
  @Override
  public void close() {
    if (session.isLost()) markLost();
    State before = state.getAndSet(State.CLOSED);
    session.close();
    if (before == State.LOST && wanted.kind() != Locks.WantedLockKind.LEADER) {
      throw new TroupeException.LockLost(
          this + " was lost before it was closed; another client may have held it meanwhile");
    }
  }

  @Override
  public String toString() {
    return "the lock " + path() + " with token " + token;
  }

  private void markLost() {
    if (!state.compareAndSet(State.HELD, State.LOST)) return;
    lost.set();
    Transport.LOG.log(WARNING, this + " is lost");
  }

  /** Permits cannot be revoked, but an operator can delete their znodes. */
  private void watchPermits(Transport transport, List<String> znodes) {
    while (!isLost()) {
      try {
        Watch.awaitDeletion(transport, znodes, session.ended);
        markLost();
        session.startClosing();
      } catch (TroupeException error) {
        Transport.LOG.log(DEBUG, () -> "the watch of " + this + " has ended: " + error);
        session.ended.await(Duration.ofSeconds(1));
      }
    }
    markLost();
  }

  private void watchForLoss() {
    var request = new Locks.AwaitRevokeParams().path(path()).token(token)
        .waitMs(Request.MAX_WAIT.toMillis());
    while (!isLost()) {
      try {
        locks.awaitRevoke(request);
        isRevokeRequested = true; // Later calls return at once, so the loop polls for the loss.
      } catch (TroupeException error) {
        if (error.code().equals("not_held")) {
          markLost();
          session.startClosing();
        }
        Transport.LOG.log(DEBUG, () -> "the watch of " + this + " has ended: " + error);
      }
      session.ended.await(Duration.ofMillis(100));
    }
    markLost(); // A lost session stays until `close`, so that no successor starts early.
  }
}
