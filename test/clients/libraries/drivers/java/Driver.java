import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import troupe.Balancer;
import troupe.Client;
import troupe.Lock;
import troupe.Loop;
import troupe.Mirror;
import troupe.Options;
import troupe.PermanentException;
import troupe.RetryLater;
import troupe.Task;
import troupe.TroupeException;
import troupe.Worker;
import troupe.api.Groups;
import troupe.api.Locks;
import troupe.api.Queues;
import troupe.api.Server;
import troupe.api.Sync;
import troupe.api.Topics;

/** The conformance driver of the Java client. Each instance runs one command. */
public final class Driver {
  private static final ObjectMapper MAPPER = new ObjectMapper();
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  private static final Map<String, Driver> COMMANDS = new ConcurrentHashMap<>();
  private static volatile Client client;

  private final JsonNode command;
  private final CompletableFuture<Void> stopping = new CompletableFuture<>();
  /** By the data of each handler, and by "" for the newest one. */
  private final Map<String, BlockingQueue<Driver>> finishes = new ConcurrentHashMap<>();
  /** By the data of each deaf handler, which is blocked on its socket. */
  private final Map<String, ServerSocket> sockets = new ConcurrentHashMap<>();
  private volatile Lock held;
  private volatile Mirror copy;
  private volatile Balancer balancer;
  private volatile Task task;

  private Driver(JsonNode command) {
    this.command = command;
  }

  public static void main(String[] arguments) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      var driver = new Driver(MAPPER.readTree(line));
      COMMANDS.put(driver.text("id"), driver);
      var thread = new Thread(driver::run);
      thread.setDaemon(true);
      thread.start();
    }
    if (client != null) client.close();
  }

  private void run() {
    try {
      emit("done", "result", execute());
    } catch (TroupeException error) {
      emit("error", "code", error.code(), "message", error.getMessage(),
          "full", error instanceof TroupeException.JobFull,
          "key", error instanceof TroupeException.KeyTaken taken ? taken.run().key() : null,
          "started", Submitting.keysOf(error.started()),
          "in_doubt", Submitting.keysOf(error.inDoubt()));
    } catch (InterruptedException | RuntimeException error) {
      error.printStackTrace();
      emit("error", "code", "untyped", "message", error.toString());
    }
  }

  private Object execute() throws InterruptedException {
    switch (text("op")) {
      case "create" -> {
        var options = new ArrayList<Client.Create>();
        if (flag("ephemeral")) options.add(Client.Create.EPHEMERAL);
        if (flag("sequential")) options.add(Client.Create.SEQUENTIAL);
        return client.create(text("path"), data(), options.toArray(Client.Create[]::new));
      }
      case "get" -> {
        return client.get(text("path")).text();
      }
      case "put" -> {
        return client.queue(text("queue")).put(data());
      }
      case "purge" -> {
        var purged = new Queues(client).purge(new Queues.PurgeParams().queue(text("queue")));
        return Long.toString(purged.messages());
      }
      case "leader" -> {
        return client.leader(text("path")).orElse("");
      }
      case "stale" -> {
        return target().copy.isStale();
      }
      case "snapshot" -> {
        var texts = MAPPER.createObjectNode();
        target().copy.snapshot().forEach((path, znode) -> texts.put(path, znode.text()));
        return texts;
      }
      case "check" -> {
        return target().held.isLost() ? "lost" : "held";
      }
      case "add" -> {
        var sum = new Sync(client).add(new Sync.AddParams().name(text("counter")));
        return Long.toString(sum.value());
      }
      case "start" -> {
        return new Submitting(client, command).start().key();
      }
      case "is_new" -> {
        return new Submitting(client, command).start().isNew();
      }
      case "start_many" -> {
        return new Submitting(client, command).startMany();
      }
      case "results_many" -> {
        return new Submitting(client, command).results();
      }
      case "status" -> {
        var status = client.job(text("job")).run(text("key")).status();
        return Map.of("state", status.state().name().toLowerCase(Locale.ROOT),
            "waiting", status.waiting(), "progress", new String(status.progress(), UTF_8));
      }
      case "name", "wait", "result", "results" -> {
        return awaitRun();
      }
      case "append" -> {
        var topic = client.topic(text("topic"));
        if (!command.has("dedup_id")) return topic.publish(text("data"));
        return topic.publish(text("data"), text("dedup_id")).offset();
      }
      case "pick" -> {
        var ids = new ArrayList<String>();
        command.get("picks").forEach(pick -> ids.add(target().pick(pick).id()));
        return ids;
      }
      case "instances" -> {
        return target().balancer.instances().stream().map(each -> each.id() + " " + each.endpoint()
            + " " + each.state().name().toLowerCase(Locale.ROOT)).toList();
      }
      case "define" -> new Submitting(client, command).define();
      case "set_priority" -> new Submitting(client, command).setPriority();
      case "drain_worker" -> new Submitting(client, command).drainWorker();
      case "progress" -> target().task.progress(text("data"));
      case "subscribe" -> subscribe();
      case "balance" -> balance();
      case "cancel" -> client.job(text("job")).run(text("key")).cancel();
      case "delete" -> client.job(text("job")).run(text("key")).delete();
      case "connect" -> connect();
      case "publish" -> new Topics(client).publish(new Topics.PublishParams().topic(text("topic"))
          .messages(List.of(new Topics.NewMessage().data(data()))));
      case "write" -> client.transaction(target().held.guard(), new Server.Operation()
          .op(Server.OperationOp.CREATE).path(text("path")).data(data()).sequential(true));
      case "finish" -> target().finish(this);
      case "log" -> target().task.log().print(text("data"));
      case "stop" -> target().stopping.complete(null);
      case "watch" -> watch();
      case "lock", "elect" -> claim();
      case "nest" -> new Nesting(client, command).run(stopping,
          lock -> emit("held", "token", Long.toString(lock.token())));
      case "mirror" -> mirror();
      case "observe" -> observe();
      case "permits" -> hold(client.semaphore(text("path"), (int) number("permits"),
          (int) number("count"), data(), duration("wait_ms")));
      case "partitions" -> partitions();
      case "take" -> take();
      case "consume" -> consume();
      case "work" -> work();
      case "register" -> register();
      default -> throw new IllegalArgumentException("unknown op in " + command);
    }
    return null;
  }

  private Object awaitRun() throws InterruptedException {
    var run = client.job(text("job")).run(text("key"));
    Duration timeout = command.has("timeout_ms") ? duration("timeout_ms") : null;
    String name = command.path("task").textValue();
    return switch (text("op")) {
      case "name" -> run.name();
      case "wait" -> run.await(timeout).name().toLowerCase(Locale.ROOT);
      case "result" -> new String(run.result(name, timeout), UTF_8);
      default -> run.results(name, timeout).stream().map(item -> new String(item, UTF_8)).toList();
    };
  }

  private void connect() {
    var options = new Options().sessionTimeout(duration("session_timeout_ms"))
        .timeout(duration("timeout_ms"));
    if (command.path("wait_for_server").asBoolean()) options.waitForServer();
    if (!text("token").isEmpty()) options.token(text("token"));
    if (!text("ca").isEmpty()) options.tlsCa(Path.of(text("ca")));
    var servers = new ArrayList<String>();
    command.get("servers").forEach(server -> servers.add(server.asText()));
    client = Client.connect(String.join(",", servers), options);
  }

  private void watch() {
    try (var changes = client.watch(text("path"), true)) {
      stopping.thenRun(changes::close);
      emit("ready");
      for (var change : changes) {
        emit("change", "type", change.type(), "path", change.path(), "data", change.text(),
            "zxid", Long.toString(change.zxid()));
      }
    }
  }

  private void claim() {
    Thread waiter = Thread.currentThread();
    stopping.thenRun(() -> {
      if (held == null) waiter.interrupt();
    });
    try {
      hold(acquire());
    } catch (InterruptedException cancellation) {
      // `stop` has ended the wait.
    }
  }

  private Lock acquire() throws InterruptedException {
    if (text("op").equals("elect")) return client.elect(text("path"), text("data"));
    if (!command.has("kind")) return client.lock(text("path"));
    var kind = Locks.WantedLockKind.valueOf(text("kind").toUpperCase(Locale.ROOT));
    return client.lock(text("path"), kind, data(), null);
  }

  private void mirror() {
    try (var mirror = client.mirror(text("path"), events -> emit("changes", "changes", events
        .stream().map(event -> event.type() + " " + event.path() + " " + event.text()).toList()))) {
      copy = mirror;
      emit("ready");
      stopping.join();
    }
  }

  private void observe() throws InterruptedException {
    for (var terms = client.observe(text("path")); ; ) {
      var term = terms.take();
      emit("term", "token", Long.toString(term.token()), "data", term.value());
    }
  }

  private void partitions() {
    var groups = new Groups(client);
    var joined = groups.join(new Groups.JoinParams().group(text("group")).member("driver"));
    var request = new Groups.AssignmentParams().group(text("group")).member("driver")
        .incarnation(joined.incarnation()).waitMs(300_000);
    var found = groups.assignment(request);
    while (found.owned().isEmpty()) found = groups.assignment(request.etag(found.etag()));
    emit("held", "token", Long.toString(found.owned().get(0).token()));
  }

  private void take() {
    var queues = new Queues(client);
    var request = new Queues.TakeParams().queue(text("queue"))
        .visibilityMs(number("visibility_ms")).waitMs(number("wait_ms"));
    if (command.has("release_with_session")) request.releaseWithSession(true);
    for (var message : queues.take(request).messages()) {
      emit("held", "token", message.id(), "deliveries", message.deliveries());
      stopping.join();
      queues.ack(new Queues.AckParams().queue(text("queue")).receipt(message.receipt()));
    }
  }

  private void hold(Lock lock) {
    try (lock) {
      held = lock;
      emit("held", "token", Long.toString(lock.token()));
      lock.onLost(() -> emit("lost"));
      stopping.join();
    }
  }

  private void consume() throws InterruptedException {
    var consumer = client.queue(text("queue"))
        .consumer(message -> handle("message", "data", message.text(), "deliveries",
            message.deliveries()))
        .visibility(duration("visibility_ms"));
    if (command.has("concurrency")) consumer.concurrency((int) number("concurrency"));
    if (command.has("prefetch")) consumer.prefetch((int) number("prefetch"));
    if (command.has("retry_delay_ms")) consumer.retryDelay(duration("retry_delay_ms"));
    loop(consumer);
  }

  private void subscribe() throws InterruptedException {
    var consumer = client.topic(text("topic")).consumer(text("group"), message -> handle("record",
        "data", message.text(), "offset", message.offset(), "token",
        Long.toString(message.token())));
    if (command.path("latest").asBoolean()) consumer.fromLatest();
    if (command.path("takeover").asBoolean()) consumer.takeover();
    if (command.path("skip_missed").asBoolean()) consumer.skipMissed();
    loop(consumer);
  }

  private void balance() {
    try (var opened = client.balancer(text("service"))) {
      balancer = opened;
      emit("ready");
      stopping.join();
    }
  }

  private Balancer.Instance pick(JsonNode fields) {
    var exclude = new ArrayList<String>();
    fields.path("exclude").forEach(id -> exclude.add(id.asText()));
    String strategy = fields.path("strategy").asText("weighted").toUpperCase(Locale.ROOT);
    return balancer.pick(new Balancer.PickOptions().strategy(Balancer.Strategy.valueOf(strategy))
        .key(fields.path("key").asText()).zone(fields.path("zone").asText())
        .tag(fields.path("tag").asText()).exclude(exclude)
        .canary(fields.path("canary_tag").asText(), fields.path("canary_percent").asInt()));
  }

  private void work() throws InterruptedException {
    Worker.Handler handler = started -> {
      task = started;
      var assignment = started.assignment();
      if (assignment.task().equals("stubborn") && assignment.attempt() == 1) {
        try {
          Thread.currentThread().join(); // Only an interruption ends this.
        } catch (InterruptedException cancellation) {
          return handle("ignoring", "data", "old");
        }
      }
      String data =
          started.text().isEmpty() ? new String(started.parameters(), UTF_8) : started.text();
      if (data.startsWith("await ")) return awaitInHandler(data);
      if (data.startsWith("read ")) return started.resultOf(data.split(" ")[1]);
      if (data.startsWith("collect ")) {
        return Integer.toString(started.resultsOf(data.split(" ")[1]).size()).getBytes(UTF_8);
      }
      if (data.startsWith("deaf") && assignment.attempt() == 1) {
        sockets.put(data, new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
      }
      byte[] result = handle("task", "data", data, "attempt", assignment.attempt(),
          "env", started.env(), "secrets", started.secrets(), "fire_time", assignment.fireTime(),
          "date", assignment.date(), "key", started.key(), "tenant", started.tenant());
      if (result != null && command.has("effects")) {
        try (var file = new FileOutputStream(text("effects"), true)) {
          file.write((data + "\n").getBytes(UTF_8));
        }
      }
      if (result != null && assignment.task().equals("list")) started.setItems(List.of(result));
      return result;
    };
    var worker = command.has("job") ? client.job(text("job")).worker(handler)
        : client.worker(handler).jobs("*").labels(text("label"));
    if (!command.has("default_name")) worker.namePrefix("team");
    worker.resources(Map.of("vans", 3));
    worker.slots(command.path("concurrency").asInt(1));
    if (command.has("load_file")) {
      worker.load(() -> Double.parseDouble(Files.readString(Path.of(text("load_file")))));
    }
    if (!text("secrets_dir").isEmpty()) worker.secretsDir(Path.of(text("secrets_dir")));
    loop(worker);
  }

  private byte[] awaitInHandler(String data) {
    emit("task", "data", data);
    String[] words = data.split(" ");
    try {
      return client.job(words[1]).run(words[2]).result();
    } catch (InterruptedException cancellation) {
      emit("cancelled");
      return null;
    }
  }

  private void loop(Loop loop) throws InterruptedException {
    stopping.thenRun(loop::stop);
    loop.run();
  }

  /** The first field must be the data. */
  private byte[] handle(String event, Object... namesAndValues) throws IOException {
    if (command.path("instant").asBoolean()) return ((String) namesAndValues[1]).getBytes(UTF_8);
    var own = new LinkedBlockingQueue<Driver>();
    finishes.put("", own);
    finishes.put((String) namesAndValues[1], own);
    ServerSocket socket = sockets.get(namesAndValues[1]);
    emit(event, namesAndValues);
    try {
      Driver finish = socket == null ? own.take() : takeAfterClose(socket, own);
      if (finish.command.has("retry_after_ms")) {
        throw new RetryLater(finish.duration("retry_after_ms"), finish.text("data"));
      }
      if (finish.command.path("permanent").asBoolean()) {
        throw new PermanentException(new IOException(finish.text("data")));
      }
      if (finish.flag("fail")) throw new IOException(finish.text("data"));
      Nesting.callInHandler(client, finish.text("data"));
      Submitting.startInHandler(client, finish.text("data"));
      return finish.text("data").repeat(finish.command.path("repeat").asInt(1)).getBytes(UTF_8);
    } catch (InterruptedException cancellation) {
      emit("cancelled");
      return null;
    }
  }

  /** Unlike the JDK's other waits, a socket neither reads nor clears the interrupt status. */
  private static Driver takeAfterClose(ServerSocket socket, BlockingQueue<Driver> own)
      throws IOException {
    try (var unexpected = socket.accept()) {
      throw new IOException("a client has connected: " + unexpected);
    } catch (SocketException closed) {
      return own.remove();
    }
  }

  private void finish(Driver finish) {
    var own = finishes.get(finish.command.path("message").asText());
    own.add(finish);
    for (String data : sockets.keySet()) {
      try {
        if (finishes.get(data) == own) sockets.remove(data).close();
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  private void register() {
    int port = command.get("port").asInt();
    try (var instance = client.register(text("service"), text("address"), port)) {
      emit("registered", "instance", instance.id());
      stopping.join();
    }
  }

  private void emit(String event, Object... namesAndValues) {
    var line = MAPPER.createObjectNode().put("id", text("id")).put("event", event);
    for (int index = 0; index < namesAndValues.length; index += 2) {
      line.putPOJO((String) namesAndValues[index], namesAndValues[index + 1]);
    }
    OUT.println(line);
  }

  private Driver target() {
    return COMMANDS.get(text("target"));
  }

  private String text(String field) {
    return command.get(field).asText();
  }

  private byte[] data() {
    return text("data").getBytes(UTF_8);
  }

  private boolean flag(String field) {
    return command.get(field).asBoolean();
  }

  private long number(String field) {
    return command.get(field).asLong();
  }

  private Duration duration(String field) {
    return Duration.ofMillis(number(field));
  }
}
