// Takes a lock, makes a fenced write and starts a job. Usage: java FencedJob.java URL

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

public final class FencedJob {
  static final HttpClient http = HttpClient.newHttpClient();
  static String url;
  static String session;

  static String call(String method, String route, String json)
      throws IOException, InterruptedException {
    var request = HttpRequest.newBuilder(URI.create(url + "/v1/" + route))
        .method(method, HttpRequest.BodyPublishers.ofString(json))
        .header("Content-Type", "application/json")
        .timeout(Duration.ofMinutes(1));
    if (session != null) request.header("Troupe-Session", session);
    var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() >= 300) throw new IOException(route + ": " + response.body());
    return response.body();
  }

  /** The JDK has no JSON parser. An application would use its own. */
  static String field(String json, String name) {
    var match = Pattern.compile("\"" + name + "\":\"?([^\",}]*)").matcher(json);
    if (!match.find()) throw new IllegalStateException("the response has no " + name);
    return match.group(1);
  }

  static void keepAlive() {
    try {
      call("POST", "sessions/keepalive", "");
    } catch (IOException | InterruptedException error) {
      System.err.println(error);
    }
  }

  public static void main(String[] arguments) throws Exception {
    url = arguments[0];
    String opened = call("POST", "sessions", "");
    session = field(opened, "token");
    long period = Long.parseLong(field(opened, "timeout_ms")) / 3;
    var timer = Executors.newSingleThreadScheduledExecutor();
    timer.scheduleAtFixedRate(FencedJob::keepAlive, period, period, TimeUnit.MILLISECONDS);
    try {
      // A new owner makes this call exclude the session's other calls. The same owner would re-enter.
      String token = field(call("POST", "recipes/locks/acquire", """
          {"locks": [{"path": "/troupe/locks/report"}], "owner": "%s", "wait_ms": 30000}"""
          .formatted(UUID.randomUUID())), "token");

      // The guard fails the transaction if the lock has been lost.
      call("POST", "txn", """
          {"operations": [
            {"op": "guard", "path": "/troupe/locks/report", "token": "%1$s"},
            {"op": "create", "path": "/reports/%1$s", "data": "java", "parents": true}]}"""
          .formatted(token));

      String run = field(call("POST", "recipes/tasks/start_run", """
          {"job": "report", "key": "%s"}""".formatted(token)), "run");
      System.out.println("token " + token + " started run " + run);
    } finally {
      timer.shutdown();
      call("DELETE", "sessions", ""); // Also releases the lock.
    }
  }
}
