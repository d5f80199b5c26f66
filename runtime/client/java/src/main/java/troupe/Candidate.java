package troupe;

/**
 * Stands for an election, term after term. {@link #stop} interrupts the wait or the handler, and
 * the candidate resigns after the handler has returned.
 */
public final class Candidate extends Loop {
  private final Client client;
  private final String name;
  private final String value;
  private final Handler handler;
  private final Object monitor = new Object(); // Guards the next two fields.
  private Thread runner; // Null outside `run`.
  private boolean hasInterrupted;

  /** Runs in the thread that called {@code run}. */
  @FunctionalInterface
  public interface Handler {
    /**
     * Works until the term is lost. A return resigns, and the candidate stands again. An exception
     * resigns too, and ends {@code run}.
     */
    void lead(Lock term) throws InterruptedException;
  }

  Candidate(Client client, Sessions sessions, String name, String value, Handler handler) {
    super(sessions);
    this.client = client;
    this.name = name;
    this.value = value;
    this.handler = handler;
  }

  @Override
  void work() {
    synchronized (monitor) {
      runner = Thread.currentThread();
    }
    isHandlerThread.set(true);
    try {
      while (!isStopping()) {
        client.elect(name, value).use(term -> {
          if (!isStopping()) handler.lead(term);
        });
      }
    } catch (InterruptedException | TroupeException.Interrupted interruption) {
      if (!isStopping()) throw TroupeException.Interrupted.restoringStatus();
    } finally {
      isHandlerThread.remove();
      synchronized (monitor) {
        runner = null;
        if (hasInterrupted) Thread.interrupted(); // The interruption was not the application's.
      }
    }
  }

  @Override
  void wake() {
    synchronized (monitor) {
      if (runner == null || hasInterrupted) return;
      hasInterrupted = true;
      runner.interrupt();
    }
  }
}
