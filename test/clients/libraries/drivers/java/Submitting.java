import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.stream.Stream;
import troupe.Client;
import troupe.JobHandle;
import troupe.JobHandle.StartOptions;
import troupe.JobOptions;
import troupe.RunHandle;
import troupe.RunInput;
import troupe.api.Tasks;

/** The driver's commands that define a job and start its runs. */
record Submitting(Client client, JsonNode command) {
  void define() {
    var options = new JobOptions().uniqueKeys(command.path("unique_keys").asBoolean());
    if (command.has("timeout_ms")) options.timeout(duration("timeout_ms"));
    if (command.has("max_attempts")) options.maxAttempts(command.get("max_attempts").asInt());
    if (command.has("max_active")) options.maxActive(command.get("max_active").asInt());
    if (command.has("backlog")) options.backlog(command.get("backlog").asInt());
    if (command.has("tenant_limit")) options.tenantLimit(command.get("tenant_limit").asInt());
    if (command.has("max_backoff_ms")) options.maxBackoff(duration("max_backoff_ms"));
    if (command.has("pool")) options.pool(command.get("pool").asText());
    if (command.has("failure_queue")) {
      options.onFailure(new Tasks.FailureAction().queue(command.get("failure_queue").asText()));
    }
    job().define(options);
  }

  RunHandle start() {
    if (command.path("use_default").asBoolean()) return job().start(optionsOf(command));
    return job().start(command.get("data").asText(), optionsOf(command));
  }

  List<List<Object>> startMany() {
    var inputs = new ArrayList<RunInput>();
    for (JsonNode run : command.get("runs")) {
      inputs.add(new RunInput(run.get("data").asText(), optionsOf(run)));
    }
    return job().startMany(inputs).stream()
        .map(run -> List.<Object>of(run.key(), run.isNew())).toList();
  }

  List<String> results() throws InterruptedException {
    var runs = new ArrayList<RunHandle>();
    command.get("keys").forEach(key -> runs.add(job().run(key.asText())));
    Duration timeout = command.has("timeout_ms") ? duration("timeout_ms") : null;
    return job().results(runs, command.path("task").textValue(), timeout).stream()
        .map(result -> new String(result, UTF_8)).toList();
  }

  void setPriority() {
    job().run(command.get("key").asText()).setPriority(command.get("priority").asInt());
  }

  void drainWorker() {
    var request = new Tasks.DrainWorkerParams().worker(command.get("worker").asText());
    new Tasks(client).drainWorker(request);
  }

  /** Does nothing unless the data of a `finish` asks for the runs. */
  static void startInHandler(Client client, String data) {
    if (!data.startsWith("many ")) return;
    var options = new StartOptions(); // An input must copy it.
    client.job(data.split(" ")[1])
        .startMany(Stream.of("a", "b").map(key -> new RunInput(key, options.key(key))).toList());
  }

  static List<String> keysOf(List<RunHandle> runs) {
    return runs.stream().map(RunHandle::key).toList();
  }

  private StartOptions optionsOf(JsonNode run) {
    var options = new StartOptions();
    if (!run.get("key").asText().isEmpty()) options.key(run.get("key").asText());
    if (run.has("tenant")) options.tenant(run.get("tenant").asText());
    if (command.has("priority")) options.priority(command.get("priority").asInt());
    if (command.has("delay_ms")) options.delay(duration("delay_ms"));
    if (command.has("start_at_ms")) {
      options.at(Instant.ofEpochMilli(command.get("start_at_ms").asLong()));
    }
    var labels = new ArrayList<String>();
    command.path("labels").forEach(label -> labels.add(label.asText()));
    var costs = new HashMap<String, Integer>();
    run.path("costs").fieldNames()
        .forEachRemaining(label -> costs.put(label, run.get("costs").get(label).asInt()));
    if (command.has("patience_ms")) options.patience(duration("patience_ms"));
    return options.labels(labels.toArray(String[]::new)).costs(costs);
  }

  private JobHandle job() {
    return client.job(command.get("job").asText());
  }

  private Duration duration(String field) {
    return Duration.ofMillis(command.get(field).asLong());
  }
}
