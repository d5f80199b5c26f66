package troupe;

import java.time.Duration;

/**
 * The number of messages that a consumer asks for, or of bytes that a bulk start sends. It shrinks
 * after a slow or failed call, and doubles after a quick one. The C++, Python and Go libraries have
 * the same rules.
 */
final class BatchLimit {
  /** A batch should arrive within this time. */
  static final Duration TARGET = Duration.ofSeconds(2);
  /** The size of such a batch is not the cause of its delay. */
  static final int SMALL_BATCH_BYTES = 32 << 10;

  private final int maximum;
  private final Duration target;
  private int count; // Always from 1 to `maximum`.

  BatchLimit(int first, int maximum, Duration target) {
    count = first;
    this.maximum = maximum;
    this.target = target;
  }

  int count() {
    return count;
  }

  void arrived(int messages, long bytes, Duration duration) {
    if (bytes <= SMALL_BATCH_BYTES || duration.compareTo(target.dividedBy(2)) <= 0) {
      count = Math.min(Math.max(count, 2 * messages), maximum);
    } else if (duration.compareTo(target) > 0) {
      count = (int) Math.max(target.multipliedBy(messages).dividedBy(duration), 1);
    }
  }

  void failed() {
    count = 1;
  }
}
