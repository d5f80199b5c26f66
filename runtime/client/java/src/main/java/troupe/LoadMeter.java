package troupe;

import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import java.util.concurrent.Callable;

/** Calls a worker's load function in the background, so that it holds up no task. */
final class LoadMeter {
  static final long MAX_LOAD = 1_000_000_000;
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private final Callable<? extends Number> function; // Null for a constant load.
  private final Signal wasRead = new Signal();
  private volatile long value;

  LoadMeter(long value, Callable<? extends Number> function) {
    this.value = value;
    this.function = function;
  }

  long value() {
    return value;
  }

  /** Waits briefly for the first value, so that a busy worker does not register as idle. */
  void start(Signal ended) {
    if (function == null) return;
    Transport.daemon("troupe-worker-load", () -> follow(ended)).start();
    wasRead.await(INTERVAL);
  }

  private void follow(Signal ended) {
    boolean isFailing = false;
    boolean hasWarned = false;
    do {
      try {
        double load = function.call().doubleValue();
        if (Double.isNaN(load)) throw new ArithmeticException("the load is NaN");
        value = Math.min(Math.max(Math.round(load), 0), MAX_LOAD);
        if (load > 0 && load < 1 && !hasWarned) {
          hasWarned = true;
          Transport.LOG.log(WARNING, "the worker's load " + load + " counts as " + value
              + ": a load is a whole number on the scale of tasks, so multiply a fraction by the "
              + "slots");
        }
        isFailing = false;
      } catch (Exception error) {
        if (!isFailing) {
          Transport.LOG.log(WARNING, "the worker's load stays " + value
              + " until its load function returns a number: " + error);
        }
        isFailing = true;
      }
      wasRead.set();
    } while (!ended.await(INTERVAL));
  }
}
