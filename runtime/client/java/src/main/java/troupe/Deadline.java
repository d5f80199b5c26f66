package troupe;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * A time on two clocks, which has passed as soon as either says so. System.nanoTime stops while the
 * machine is suspended, and the wall clock can be set back.
 */
record Deadline(long nanos, long wallMillis) {
  /** Stands for "no limit", and is small enough for arithmetic in nanoseconds. */
  static final Duration FOREVER = Duration.ofDays(36_500);

  static Deadline now() {
    return new Deadline(System.nanoTime(), System.currentTimeMillis());
  }

  static Deadline after(Duration duration) {
    return now().plus(duration);
  }

  static Duration min(Duration first, Duration second) {
    return first.compareTo(second) <= 0 ? first : second;
  }

  /** Rounds up, so that nothing happens early, and no short time becomes "none". Saturates. */
  static long millisUp(Duration duration) {
    long millis = TimeUnit.MILLISECONDS.convert(duration);
    return duration.toNanosPart() % 1_000_000 > 0 && millis < Long.MAX_VALUE ? millis + 1 : millis;
  }

  Deadline plus(Duration duration) {
    Duration bounded = min(duration, FOREVER);
    return new Deadline(nanos + bounded.toNanos(), wallMillis + bounded.toMillis());
  }

  /** Never negative. */
  Duration remaining() {
    Duration left = elapsed().negated();
    return left.isNegative() ? Duration.ZERO : left;
  }

  /** Returns how long ago the time has passed, which is negative before it. */
  Duration elapsed() {
    return min(Duration.ofNanos(nanos - System.nanoTime()),
        Duration.ofMillis(wallMillis - System.currentTimeMillis())).negated();
  }

  boolean hasPassed() {
    return remaining().isZero();
  }
}
