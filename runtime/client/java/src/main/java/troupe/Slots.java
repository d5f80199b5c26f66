package troupe;

import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;

/** A worker's slots, and the handlers that occupy one after their attempt has left the inbox. */
final class Slots {
  static final String NO_SLOT_NOTE =
      "the worker has returned the task, because hung handlers occupy its slots";
  /** A handler that returns this soon after its cancellation is not hung. */
  private static final Duration HUNG_AFTER = Duration.ofSeconds(3);
  private static final int MAX_NAMED_TASKS = 8;

  /** The part of a worker's record that describes its slots. The oldest hung task is first. */
  record Offer(int slots, List<String> hung) {
    String lines() {
      if (hung.isEmpty()) return "slots: " + slots + "\n";
      return "slots: " + slots + "\nhung-slots: " + hung.size() + "\nhung: "
          + String.join(",", hung.stream().limit(MAX_NAMED_TASKS).toList()) + "\n";
    }
  }

  final int count;
  /** A cancelled handler keeps its slot until it returns. */
  final Semaphore free;
  private final Set<Attempt> hung = new LinkedHashSet<>(); // Only the worker's loop uses it.

  Slots(int count) {
    this.count = count;
    free = new Semaphore(count);
  }

  /**
   * Logs each handler that has become hung, or has returned since. It offers no slot while an
   * outcome is overdue, or the scheduler might assign that task again.
   */
  Offer review(Inbox inbox) {
    for (Attempt attempt : List.copyOf(hung)) {
      if (attempt.stage() == Attempt.Stage.RUNNING) continue;
      hung.remove(attempt);
      warn(attempt, "has returned", "so its slot is free again");
    }
    List<Attempt> withdrawn = inbox.withdrawn();
    for (Attempt attempt : withdrawn) {
      if (attempt.stage() == Attempt.Stage.RUNNING
          && attempt.sinceCancellation().compareTo(HUNG_AFTER) >= 0 && hung.add(attempt)) {
        warn(attempt, "has not returned",
            "and still occupies a slot; give its blocking calls a timeout, or restart the worker");
      }
    }
    boolean isOverdue =
        Stream.concat(inbox.attempts().stream(), withdrawn.stream()).anyMatch(Attempt::isOverdue);
    return new Offer(isOverdue ? 0 : count - hung.size(),
        hung.stream().map(Attempt::name).toList());
  }

  private static void warn(Attempt attempt, String event, String consequence) {
    Transport.LOG.log(WARNING, "the handler of task " + attempt.name() + " " + event + " "
        + attempt.sinceCancellation().toSeconds() + " s after its cancellation, " + consequence);
  }

  /** Returns the newest tasks for which the hung handlers leave no slot. */
  void giveBackSurplus(Inbox inbox) {
    if (hung.isEmpty()) return;
    record Claim(Attempt attempt, boolean isWaiting) {}
    inbox.attempts().stream().filter(Attempt::needsSlot)
        .map(attempt -> new Claim(attempt, attempt.stage() == Attempt.Stage.WAITING))
        .sorted(Comparator.comparing(Claim::isWaiting)).skip(count - hung.size())
        .forEach(claim -> claim.attempt().giveBack());
  }
}
