package troupe;

import java.time.Duration;
import java.util.List;
import troupe.Holdings.Delivery;
import troupe.api.Caller;
import troupe.api.Queues;

/** A consumer's calls for its messages. */
record Receipts(String component, String queue) {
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

  /** Returns whether the message is now a dead letter. Without a delay, the server backs off. */
  boolean nack(Caller caller, String receipt, Long delayMs, String reason, boolean isPermanent) {
    var params = new Queues.NackParams().queue(queue).receipt(receipt).reason(reason);
    if (delayMs != null) params.delayMs(delayMs);
    return new Queues(caller, component).nack(params.permanent(isPermanent)).dead();
  }

  void release(Caller caller, List<Delivery> deliveries) {
    new Queues(caller, component)
        .release(new Queues.ReleaseParams().queue(queue).receipts(of(deliveries)));
  }

  /** Returns the stale deliveries. */
  List<Delivery> extend(Caller caller, List<Delivery> deliveries, Duration visibility) {
    var params = new Queues.ExtendManyParams().queue(queue).receipts(of(deliveries))
        .visibilityMs(visibility.toMillis());
    return select(deliveries, new Queues(caller, component).extendMany(params).stale());
  }
}
