package troupe;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import troupe.AwaitedRuns.EndedRun;
import troupe.AwaitedRuns.Wait;
import troupe.api.Tasks;

/**
 * Waits on one scheduler for the runs of all handles of a client. One call waits for an end, and a
 * second one adds runs meanwhile. Its thread ends with the client.
 */
final class RunMonitor {
  /** One reply can end many waits, and each of their reads takes a connection. */
  private static final int MAX_READS = 8;

  final Transport transport;
  /** A handle holds a permit while it reads a run or a task. */
  final Semaphore reads = new Semaphore(MAX_READS, true);
  /** Null while a member answers. */
  volatile TroupeException outage;
  private final Tasks tasks;
  private final String name = UUID.randomUUID().toString();
  private final AwaitedRuns runs = new AwaitedRuns();
  private final AtomicBoolean hasStarted = new AtomicBoolean();
  /** Gets a permit for each new wait, for each end of a call, and for the close. */
  private final Semaphore events = new Semaphore(0);

  /** The keepalives of the session reveal a silent member to a waiting call. */
  RunMonitor(Transport transport, Sessions.Renewed session, String component) {
    this.transport = transport;
    tasks = new Tasks(call -> session.get().invokeRepeatable(call), component);
    transport.closed.listen(() -> {
      runs.waits().forEach(this::failIfClosed);
      events.release();
    });
  }

  /** Returns the ended run, or null at the deadline. */
  EndedRun await(RunHandle run, Deadline deadline) {
    var wait = new Wait(run, OwnJob.TASK.get().assignment());
    runs.begin(wait);
    try {
      failIfClosed(wait);
      if (!hasStarted.getAndSet(true)) Transport.daemon("troupe-runs", this::serve).start();
      events.release();
      wait.done.await(deadline.remaining());
    } finally {
      runs.finish(wait, null, null);
    }
    if (wait.error != null) throw wait.error;
    return wait.ended;
  }

  private void failIfClosed(Wait wait) {
    if (!transport.closed.isSet()) return;
    runs.finish(wait, null, new TroupeException.Closed("the client is closed"));
  }

  private void serve() {
    var pacing = new Outage("the wait for runs");
    RunPolling polling = null; // Null while the servers can wait.
    while (!transport.closed.isSet()) {
      try {
        if (runs.isEmpty()) {
          awaitEvent(Deadline.FOREVER);
        } else if (polling != null && !polling.isOver()) {
          Duration pause = polling.step();
          answered(pacing);
          awaitEvent(pause);
        } else if (send(runs.resetCall())) {
          answered(pacing);
          follow();
        }
      } catch (RuntimeException error) {
        Thread.interrupted(); // The waits need this thread.
        if (error instanceof TroupeException typed && typed.isOutage()) {
          outage = typed;
          pacing.failed(typed);
        } else { // For example, a limit has refused the wait. Polling gives each its own error.
          polling = new RunPolling(runs);
        }
      }
    }
  }

  private void answered(Outage pacing) {
    outage = null;
    pacing.succeeded();
  }

  /** Makes waiting calls until a call fails, or the leader does not know the runs. */
  private void follow() {
    Future<Boolean> waiting = null;
    Future<Boolean> adding = null;
    try {
      for (; !transport.closed.isSet(); awaitEvent(Deadline.FOREVER)) {
        if (waiting != null && waiting.isDone()) {
          if (!outcome(waiting)) return;
          waiting = null;
        }
        if (adding != null && adding.isDone()) {
          if (!outcome(adding)) return;
          adding = null;
        }
        if (waiting == null && !runs.isEmpty()) {
          waiting = submit(runs.waitingCall(Deadline.min(Session.IDLE_WAIT, transport.timeout)));
        }
        if (waiting != null && adding == null) adding = submit(runs.addingCall());
      }
    } finally {
      if (waiting != null) waiting.cancel(true);
      if (adding != null) adding.cancel(true);
    }
  }

  /** Returns null for a null request. */
  private Future<Boolean> submit(AwaitedRuns.Request request) {
    if (request == null) return null;
    var call = new FutureTask<>(() -> send(request)) {
      @Override
      protected void done() {
        events.release();
      }
    };
    transport.threads.execute(call);
    return call;
  }

  /** Waits for a call in another thread, and throws what that call has thrown. */
  static <T> T outcome(Future<T> call) {
    try {
      return call.get();
    } catch (InterruptedException interruption) {
      throw TroupeException.Interrupted.restoringStatus();
    } catch (ExecutionException failure) {
      throw failure.getCause() instanceof RuntimeException cause ? cause
          : new IllegalStateException(failure);
    }
  }

  /** Returns false if the leader has changed, or has forgotten an idle client. */
  private boolean send(AwaitedRuns.Request request) {
    var reply = tasks.awaitRuns(request.params().waiter(name));
    runs.replied(request, reply.ended());
    return !reply.unknownWaiter();
  }

  private void awaitEvent(Duration limit) {
    try {
      if (events.tryAcquire(limit.toNanos(), NANOSECONDS)) events.drainPermits();
    } catch (InterruptedException interruption) {
      throw TroupeException.Interrupted.restoringStatus();
    }
  }
}
