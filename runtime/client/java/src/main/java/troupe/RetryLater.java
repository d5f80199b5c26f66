package troupe;

import java.time.Duration;

/**
 * A handler throws this, also as the cause of another exception, to repeat its task after a delay.
 * That uses no attempt, but counts towards the task's {@code total_timeout}. In a queue's handler,
 * it delays the message, and the delivery counts.
 */
@SuppressWarnings("serial")
public class RetryLater extends RuntimeException {
  private final Duration delay;

  /** A negative delay counts as zero. */
  public RetryLater(Duration delay) {
    this(delay, "the handler has asked for a retry in " + Deadline.millisUp(delay) + " ms");
  }

  /** {@code troupe tasks explain} shows the message. */
  public RetryLater(Duration delay, String message) {
    super(message);
    this.delay = delay.isNegative() ? Duration.ZERO : delay;
  }

  /** Returns the time until the task runs again. */
  public final Duration delay() {
    return delay;
  }
}
