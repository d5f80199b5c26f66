import troupe.Client;
import troupe.api.Config;

/** Widens the rollout of the key "rollout" three times. Only the second call removes its label. */
public final class Retarget {
  public static void main(String[] arguments) {
    try (var client = Client.connect(arguments[0])) {
      var config = new Config(client);
      config.retarget(new Config.RetargetParams().key("rollout").percent(20).label("canary"));
      config.retarget(new Config.RetargetParams().key("rollout").percent(30));
      config.retarget(new Config.RetargetParams().key("rollout").percent(40));
    }
  }
}
