package troupe;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import troupe.Holdings.Delivery;
import troupe.api.Caller;
import troupe.api.Queues;

/** A consumer's calls for its messages, in the form that the servers' release supports. */
record Receipts(String component, String queue) {
  static final Set<String> UNSUPPORTED =
      Set.of("unknown_field", "unknown_method", "unimplemented");

  /** Recognises how a member or a leader of release 0.3.0 refuses a newer call. */
  private static boolean isUnsupported(TroupeException error) {
    return UNSUPPORTED.contains(error.code());
  }

  static List<String> of(List<Delivery> deliveries) {
    return deliveries.stream().map(each -> each.message.receipt()).toList();
  }

  static List<Delivery> select(List<Delivery> deliveries, List<String> receipts) {
    return deliveries.stream().filter(each -> receipts.contains(each.message.receipt())).toList();
  }

  /** Returns the stale deliveries. */
  List<Delivery> ack(Caller caller, List<Delivery> deliveries) {
    return select(deliveries, new Queues(caller, component)
        .ack(new Queues.AckParams().queue(queue).receipts(of(deliveries))).stale());
  }

  /**
   * Returns whether the message has become a dead letter. A server before release 0.8.0 ignores
   * {@code isPermanent}.
   */
  boolean nack(Caller caller, String receipt, long delayMs, String reason, boolean isPermanent) {
    var params =
        new Queues.NackParams().queue(queue).receipt(receipt).delayMs(delayMs).reason(reason);
    try {
      return new Queues(caller, component).nack(isPermanent ? params.permanent(true) : params)
          .dead();
    } catch (TroupeException error) {
      if (!isPermanent || !isUnsupported(error)) throw error;
      return nack(caller, receipt, delayMs, reason, false);
    }
  }

  void release(Caller caller, List<Delivery> deliveries) {
    try {
      new Queues(caller, component)
          .release(new Queues.ReleaseParams().queue(queue).receipts(of(deliveries)));
    } catch (TroupeException error) {
      if (!isUnsupported(error)) throw error;
      oneByOne(deliveries, receipt -> nack(caller, receipt, 0, "the consumer was stopped", false));
    }
  }

  /** Returns the stale deliveries. */
  List<Delivery> extend(Caller caller, List<Delivery> deliveries, Duration visibility) {
    var queues = new Queues(caller, component);
    try {
      if (deliveries.size() > 1) {
        return select(deliveries, queues.extendMany(new Queues.ExtendManyParams().queue(queue)
            .receipts(of(deliveries)).visibilityMs(visibility.toMillis())).stale());
      }
    } catch (TroupeException error) {
      if (!isUnsupported(error)) throw error;
    }
    return oneByOne(deliveries, receipt -> queues.extend(new Queues.ExtendParams().queue(queue)
        .receipt(receipt).visibilityMs(visibility.toMillis())));
  }

  /** Returns the stale deliveries. */
  static List<Delivery> oneByOne(List<Delivery> deliveries, Consumer<String> call) {
    var stale = new ArrayList<Delivery>();
    for (Delivery delivery : deliveries) {
      try {
        call.accept(delivery.message.receipt());
      } catch (TroupeException.Fenced fenced) {
        stale.add(delivery);
      }
    }
    return stale;
  }
}
