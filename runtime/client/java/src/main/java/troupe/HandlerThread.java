package troupe;

import java.util.Arrays;

/** Runs a task's handler, and knows whether the handler may have seen its interruption. */
final class HandlerThread extends Thread {
  private volatile boolean hasSeen;

  HandlerThread(String name, Runnable handler) {
    super(handler, name);
    setDaemon(true);
  }

  /** An interruption ends a wait or a channel's operation without a further trace. */
  void cancel() {
    State state = getState();
    if (state == State.WAITING || state == State.TIMED_WAITING || usesChannel()) hasSeen = true;
    super.interrupt();
  }

  private boolean usesChannel() {
    return Arrays.stream(getStackTrace()).anyMatch(
        frame -> frame.getClassName().matches("sun\\.nio\\.ch\\..*(Channel|Selector).*"));
  }

  /** Call it after {@link #cancel}. A method that throws InterruptedException clears the status. */
  boolean mayHaveSeenCancellation() {
    return hasSeen || !super.isInterrupted();
  }

  /** A handler calls this to restore the status that it has cleared. */
  @Override
  public void interrupt() {
    if (!isLoadingClass()) hasSeen = true;
    super.interrupt();
  }

  /** The JDK clears and restores the status while it reads a class file. No handler sees that. */
  private static boolean isLoadingClass() {
    return StackWalker.getInstance().walk(
        frames -> frames.anyMatch(
            frame -> frame.getClassName().equals("jdk.internal.loader.Resource")));
  }

  @Override
  public boolean isInterrupted() {
    boolean isInterrupted = super.isInterrupted();
    if (isInterrupted) hasSeen = true;
    return isInterrupted;
  }
}
