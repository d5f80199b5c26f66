import troupe.Client;
import troupe.Options;
import troupe.TroupeException;
import troupe.api.Queues;

/** Takes one message of the queue "gone" briefly, and prints why the outcome is unknown. */
public final class TakeOnce {
  private TakeOnce() {}

  public static void main(String[] arguments) {
    try (var client = Client.connect(arguments[0], new Options())) {
      new Queues(client).take(new Queues.TakeParams().queue("gone").visibilityMs(100L));
    } catch (TroupeException.OutcomeUnknown error) {
      System.out.println("result_gone=" + error.problem().get("result_gone"));
    }
  }
}
