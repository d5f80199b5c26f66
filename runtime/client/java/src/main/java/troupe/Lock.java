package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import troupe.api.Call;
import troupe.api.Caller;
import troupe.api.Locks;
import troupe.api.Server;

/**
 * A held lock, or an election's leadership. It is not re-entrant, and any thread may close it. A
 * paused holder notices a loss too late, so only {@link #token} and {@link #guard} protect writes.
 */
public final class Lock implements AutoCloseable {
  private static final Set<String> NOT_GRANTED = Set.of("busy", "timed_out", "cancelled");
  private static final Set<String> SESSION_ENDED =
      Set.of("session_expired", "session_lost", "auth_failed");
  /** A lock that is held for less time needs only the calls that acquire and release it. */
  private static final Duration WATCH_DELAY = Duration.ofMillis(50);

  /** The znodes of the locks whose {@link #use} is running in a thread. */
  private static final ThreadLocal<List<String>> IN_USE = ThreadLocal.withInitial(List::of);

  private enum State { HELD, LOST, CLOSED }

  private final Session session; // It holds nothing but this lock.
  private final Sessions sessions;
  private final Calls calls;
  private final Locks locks;
  private final Executor threads;
  private final Locks.WantedLock wanted;
  private final boolean hasPermits;
  private final long token;
  private final List<String> znodes;
  private final AtomicReference<State> state = new AtomicReference<>(State.HELD);
  private final Signal lost = new Signal(); // Never set by a release.
  private final Signal ended = new Signal(); // Set by a loss, a close, or the session's end.
  private final Runnable end = ended::set;
  private final Signal released = new Signal(); // Set when the server no longer has the claim.
  private volatile boolean isRevokeRequested;
  private volatile boolean wasGoneAtRelease;

  /** What {@link #use} runs. */
  @FunctionalInterface
  public interface Work<E extends Exception> {
    void run(Lock lock) throws E, InterruptedException;
  }

  /** A semaphore's size, and how many of its permits a claim takes. */
  record Permits(long total, long count) {}

  /** Sends the calls that acquire and release one lock, one at a time. */
  private static final class Calls implements Caller {
    final Session session;
    final Locks locks;
    Transport.Response last;
    boolean isInDoubt; // A call has failed or was repeated, so an attempt may still arrive.

    Calls(Session session, String component) {
      this.session = session;
      locks = new Locks(this, component);
    }

    @Override
    public byte[] invoke(Call call) {
      boolean wasInDoubt = isInDoubt;
      isInDoubt = true;
      last = session.claim(call);
      isInDoubt = wasInDoubt || last.isRepeated();
      return last.body();
    }
  }

  private Lock(Sessions sessions, Calls calls, String component, Locks.WantedLock wanted,
      Locks.HeldLock held, boolean hasPermits) {
    this.session = calls.session;
    this.sessions = sessions;
    this.calls = calls;
    this.locks = new Locks(session, component);
    this.threads = sessions.transport.threads;
    this.wanted = wanted;
    this.hasPermits = hasPermits;
    this.token = held.token();
    this.znodes = held.nodes();
    session.ended.listen(end);
    threads.execute(this::watch);
  }

  /** {@code permits} is null unless the lock is a semaphore. */
  static Lock acquire(Sessions sessions, String component, Locks.WantedLock wanted, Permits permits,
      byte[] data, Duration timeout) {
    var deadline = Deadline.after(timeout);
    // A wait with a timeout ends by itself, so it is part of no deadlock.
    List<String> holding = timeout.equals(Deadline.FOREVER) ? IN_USE.get() : List.of();
    for (Session idle = sessions.idle.take(); ; idle = null) {
      var calls = new Calls(idle != null ? idle : sessions.open(), component);
      try {
        Locks.HeldLock held = awaitGrant(calls, wanted, permits, data, deadline, holding);
        if (held != null) {
          return new Lock(sessions, calls, component, wanted, held, permits != null);
        }
        throw new TroupeException.LockTimeout("the lock " + wanted.path()
            + " did not become free within " + timeout.toMillis() + " ms");
      } catch (RuntimeException | Error error) {
        calls.session.close(); // Nothing else is certain to remove the claim.
        // An idle session may have ended before this call.
        if (idle == null || !(error instanceof TroupeException refusal)
            || !SESSION_ENDED.contains(refusal.code())) {
          throw error;
        }
      }
    }
  }

  /** Returns null if the deadline passes. */
  private static Locks.HeldLock awaitGrant(Calls calls, Locks.WantedLock wanted, Permits permits,
      byte[] data, Deadline deadline, List<String> holding) {
    String owner = "java-" + UUID.randomUUID(); // The session's earlier locks are other parties.
    do {
      try {
        long waitMs = deadline.remaining().plusNanos(999_999).toMillis();
        return claim(calls.locks, owner, wanted, permits, data, waitMs, holding).get(0);
      } catch (TroupeException error) {
        if (!NOT_GRANTED.contains(error.code())) throw error;
      }
    } while (!deadline.hasPassed());
    return null;
  }

  private static List<Locks.HeldLock> claim(Locks locks, String owner, Locks.WantedLock wanted,
      Permits permits, byte[] data, long waitMs, List<String> holding) {
    List<String> named = holding.isEmpty() ? null : holding;
    if (permits == null) {
      return locks.acquire(new Locks.AcquireParams().locks(List.of(wanted)).owner(owner).data(data)
          .waitMs(waitMs).holding(named)).locks();
    }
    return locks.acquirePermits(new Locks.AcquirePermitsParams().path(wanted.path()).owner(owner)
        .permits(permits.total()).count(permits.count()).data(data).waitMs(waitMs).holding(named))
        .locks();
  }

  /**
   * Runs the work in this thread, and then closes the lock. Without a timeout, a lock that the work
   * takes fails with the code {@code deadlock} if such calls wait for each other. A {@code try}
   * statement cannot have that effect, because a lock may also be passed to another thread.
   */
  public <E extends Exception> void use(Work<E> work) throws E, InterruptedException {
    List<String> outer = IN_USE.get();
    try (Lock lock = this) {
      IN_USE.set(Stream.concat(outer.stream(), znodes.stream()).toList());
      work.run(lock);
    } finally {
      IN_USE.set(outer);
    }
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
      return isLost() || ended.await(limit) || isLost();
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
    if (state.get() == State.CLOSED) throw new TroupeException.Closed(this + " is closed");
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
    session.ended.remove(end);
    ended.set();
    if (before == State.HELD) threads.execute(this::release);
    if (before == State.LOST) session.startClosing().listen(released::set);
    released.awaitUninterruptibly(Deadline.after(Session.CLOSE_LIMIT));
    boolean wasLost = before == State.LOST || before == State.HELD && wasGoneAtRelease;
    if (wasLost && wanted.kind() != Locks.WantedLockKind.LEADER) {
      throw new TroupeException.LockLost(
          this + " was lost before it was closed; another client may have held it meanwhile");
    }
  }

  @Override
  public String toString() {
    return "the lock " + path() + " with token " + token;
  }

  /** Passes the session on to the next lock, unless only its end is certain to free this one. */
  private void release() {
    try {
      boolean wasHeld = hasPermits
          ? calls.locks.releasePermits(new Locks.ReleasePermitsParams().path(path()).token(token))
              .released()
          : calls.locks.release(new Locks.ReleaseParams().path(path()).token(token)).released();
      if (!wasHeld && !calls.last.isRepeated()) {
        // A member repeats a call to a new leader, which also answers `released: false`. Only a
        // write, such as the end of the session, is certain to show that leader's epoch.
        wasGoneAtRelease = true;
        session.close();
        wasGoneAtRelease = !sessions.transport.seen.hasEpochAfter(token);
      }
      if (wasHeld && !calls.isInDoubt) {
        sessions.idle.keep(session);
        released.set();
        return;
      }
    } catch (RuntimeException error) {
      wasGoneAtRelease = error instanceof TroupeException refusal
          && (refusal.code().equals("not_held") || SESSION_ENDED.contains(refusal.code()));
      Transport.LOG.log(DEBUG, () -> "the release of " + this + " has failed: " + error);
    }
    session.startClosing().listen(released::set);
  }

  /** Returns false if the lock was already lost or closed. */
  private boolean markLost() {
    if (!state.compareAndSet(State.HELD, State.LOST)) return false;
    lost.set();
    ended.set();
    Transport.LOG.log(WARNING, this + " is lost");
    return true;
  }

  private void watch() {
    // A release does not show the loss of one of several permits.
    if (znodes.size() == 1) ended.await(WATCH_DELAY);
    if (hasPermits) {
      watchPermits();
    } else {
      watchForLoss();
    }
    markLost(); // A lost session stays until `close`, so that no successor starts early.
  }

  /** Permits cannot be revoked, but an operator can delete their znodes. */
  private void watchPermits() {
    while (!isLost()) {
      try {
        Watch.awaitDeletion(sessions.transport, znodes, ended);
        if (markLost()) session.startClosing();
      } catch (TroupeException error) {
        Transport.LOG.log(DEBUG, () -> "the watch of " + this + " has ended: " + error);
        ended.await(Duration.ofSeconds(1));
      }
    }
  }

  private void watchForLoss() {
    var request = new Locks.AwaitRevokeParams().path(path()).token(token)
        .waitMs(Request.MAX_WAIT.toMillis());
    while (!isLost()) {
      try {
        locks.awaitRevoke(request);
        isRevokeRequested = true; // Later calls return at once, so the loop polls for the loss.
      } catch (TroupeException error) {
        if (error.code().equals("not_held") && markLost()) session.startClosing();
        Transport.LOG.log(DEBUG, () -> "the watch of " + this + " has ended: " + error);
      }
      ended.await(Duration.ofMillis(100));
    }
  }
}
