package troupe;

/**
 * A handler throws this or a subclass, also as the cause of another exception, to fail its task
 * without a retry. In a queue's handler, it makes the message a dead letter.
 */
@SuppressWarnings("serial")
public class PermanentException extends RuntimeException {
  /** Marks any exception as permanent. The task's failure has the class and text of the cause. */
  public PermanentException(Throwable cause) {
    super(cause);
  }

  /** Fails the task with this message. */
  public PermanentException(String message) {
    super(message);
  }

  /** Fails the task with this message, and the class of the cause. */
  public PermanentException(String message, Throwable cause) {
    super(message, cause);
  }
}
