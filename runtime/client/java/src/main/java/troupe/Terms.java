package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.function.Function;
import troupe.api.Locks;

/** Follows an election, also across outages. One thread reads it, and it needs no closing. */
public final class Terms {
  private static final long POLL_MS = 1000;

  private final Function<Locks.ObserveParams, Locks.ObserveResult> poll;
  private final Outage outage;
  private final Locks.ObserveParams request = new Locks.ObserveParams().waitMs(POLL_MS);

  /**
   * A leader's term. {@code token} grows from term to term. {@code value} is empty if the term
   * ended before the server could read it. With {@code overrun}, earlier terms may be missing.
   */
  public record Term(long token, String value, boolean overrun) {}

  Terms(String name, Function<Locks.ObserveParams, Locks.ObserveResult> poll) {
    this.poll = poll;
    outage = new Outage("the observer of " + name);
  }

  /** Waits for the current term, and then for each new term or value. */
  public Term take() throws InterruptedException {
    while (true) {
      try {
        Locks.ObserveResult found = outage.retry(() -> poll.apply(request));
        request.after(found.token()).version(found.version());
        return new Term(found.token(), new String(found.data(), UTF_8), found.overrun());
      } catch (TroupeException.Interrupted interrupted) {
        throw interrupted.clearingStatus();
      } catch (TroupeException error) {
        if (!error.code().equals("timed_out") && !error.code().equals("cancelled")) throw error;
        outage.succeeded();
      }
    }
  }
}
