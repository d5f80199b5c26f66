import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.reflect.InvocationTargetException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Scanner;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import troupe.Client;
import troupe.Loop;
import troupe.Options;
import troupe.QueueConsumer;
import troupe.TroupeException;
import troupe.api.Call;
import troupe.api.Locks;
import troupe.api.Queues;
import troupe.api.Server;
import troupe.api.Services;
import troupe.api.Tasks;

/**
 * The cases of test_java.py that need Java's own API. Each line of stdin names a method, the
 * server and a proxy, and gets one line in response. Sessions outlast every deadline here, so an
 * expiry cannot stand in for a missing cleanup.
 */
public final class Cases {
  private static final Duration DEADLINE = Duration.ofSeconds(25);
  private static final String TOKEN = "the-token-of-test-java";
  private static final Scanner INPUT = new Scanner(System.in, UTF_8);

  private final String url;
  private final String proxy;
  private final Client client;

  private Cases(String url, String proxy, Client client) {
    this.url = url;
    this.proxy = proxy;
    this.client = client;
  }

  public static void main(String[] arguments) throws ReflectiveOperationException {
    while (INPUT.hasNext()) {
      var method = Cases.class.getDeclaredMethod(INPUT.next());
      String url = INPUT.next();
      String proxy = INPUT.next();
      try (var client = Client.connect(url, options())) {
        method.invoke(new Cases(url, proxy, client));
        System.out.println("passed");
      } catch (InvocationTargetException failure) {
        failure.getCause().printStackTrace();
        System.out.println(failure.getCause().toString().replace('\n', ' '));
      }
      Thread.interrupted();
    }
  }

  void interruptedWaiterLeavesTheQueue() throws Exception {
    try (var held = client.lock("waiter")) {
      var waiter = new Background(() -> client.lock("waiter"));
      waitUntil(() -> claims("waiter") == 2);
      waiter.interrupt();
      waitUntil(() -> claims("waiter") == 1);
      client.transaction(held.guard());
    }
  }

  /** The interruptions sweep over the opening of the session, the grant and the release. */
  void interruptionAtAnyTimeLeavesNoLock() throws Exception {
    for (int round = 0; round < 40; round++) {
      var holder = new Background(() -> {
        while (true) client.lock("sweep").close();
      });
      LockSupport.parkNanos(round * 700_000L);
      holder.interrupt();
      waitUntil(() -> claims("sweep") == 0);
    }
  }

  /** As after ExecutorService.shutdownNow, the client closes while a thread releases its lock. */
  void closingTheClientCompletesARelease() throws Exception {
    for (int round = 0; round < 5; round++) {
      var closing = Client.connect(url, options());
      var lock = closing.lock("closing");
      // Without its shared session, the client has nothing else to wait for.
      var end = new Call("DELETE", "/v1/sessions", null, true, false, Duration.ZERO);
      closing.invoke(end);
      thrown(TroupeException.SessionExpired.class, () -> closing.transaction(lock.guard()));
      new Background(lock::close);
      while (!lock.isLost()) Thread.yield();
      closing.close();
      waitUntil(() -> claims("closing") == 0);
    }
  }

  void interruptedThreadReleases() throws Exception {
    var lock = client.lock("release");
    Thread.currentThread().interrupt();
    lock.close();
    thrown(TroupeException.Interrupted.class, () -> client.create("/never", new byte[0]));
    equal(true, Thread.interrupted());
    waitUntil(() -> claims("release") == 0);
    equal(false, client.exists("/never").isPresent());
  }

  void interruptedHandlerKeepsItsMessage() throws Exception {
    var queue = client.queue("interrupted");
    queue.put("only");
    List<QueueConsumer.Handler> handlers = List.of(message -> new CountDownLatch(1).await(),
        message -> {
          while (!Thread.currentThread().isInterrupted()) LockSupport.park();
        });
    for (int round = 0; round < 4; round++) {
      var handler = handlers.get(round % 2);
      var started = new CountDownLatch(1);
      var consumer = new Background(queue.consumer(message -> {
        started.countDown();
        handler.handle(message);
      }).visibility(Duration.ofHours(1)).concurrency(1 + round / 2)::run);
      await(started);
      consumer.interrupt();
      waitUntil(() -> stats("interrupted").ready() == 1);
    }
  }

  void interruptionAtAnyTimeLosesNoMessage() throws Exception {
    var queue = client.queue("sweep");
    Set<String> unhandled = ConcurrentHashMap.newKeySet();
    QueueConsumer.Handler handler = message -> unhandled.remove(message.id());
    for (int round = 0; round < 30; round++) {
      unhandled.add(queue.put("message"));
      var consumer = new Background(queue.consumer(handler).visibility(Duration.ofHours(1))::run);
      LockSupport.parkNanos(round * 700_000L);
      consumer.interrupt();
    }
    try (var consumer = queue.consumer(handler)) {
      new Background(consumer::run);
      // Each message has its own deadline, because a busy machine handles them slowly.
      for (String id : new TreeSet<>(unhandled)) waitUntil(() -> !unhandled.contains(id));
    }
  }

  void handlerMayCloseItsConsumer() throws Exception {
    var queue = client.queue("closing");
    queue.put("first");
    queue.put("second");
    var self = new CompletableFuture<QueueConsumer>();
    self.complete(queue.consumer(message -> self.get().close()));
    equal(null, new Background(self.get()::run).error());
    equal(List.of(1L, 0L), List.of(stats("closing").ready(), stats("closing").inFlight()));
  }

  void interruptedWorkerReportsNothing() throws Exception {
    var tasks = new Tasks(client);
    tasks.defineJob(new Tasks.DefineJobParams().job(new Tasks.Job().name("abort").workerGraceMs(1)
        .tasks(List.of(new Tasks.Task().name("only").maxAttempts(1)))));
    String run = tasks.startRun(
        new Tasks.StartRunParams().job("abort").key("a").parameters(bytes("given"))).run();
    var started = new CountDownLatch(1);
    var cancelled = new CountDownLatch(1);
    var first = new Background(client.worker(task -> {
      started.countDown();
      while (!Thread.currentThread().isInterrupted()) LockSupport.park();
      if (task.isCancelled()) cancelled.countDown();
      return bytes("incomplete");
    }).jobs("abort")::run);
    await(started);
    first.interrupt();
    await(cancelled);
    var describe = new Tasks.DescribeTaskParams().job("abort").run(run).task("only");
    try (var second = client.worker(task -> task.parameters()).jobs("abort")) {
      new Background(second::run);
      waitUntil(() -> tasks.describeTask(describe).state().equals("succeeded"));
    }
    equal("given", new String(tasks.describeTask(describe).result(), UTF_8));
  }

  void workerFansOutAndRefusesLargeResults() throws Exception {
    var tasks = new Tasks(client);
    tasks.defineJob(new Tasks.DefineJobParams().job(new Tasks.Job().name("fan").tasks(List.of(
        new Tasks.Task().name("list"), new Tasks.Task().name("large"),
        new Tasks.Task().name("each").dependsOn(List.of("list")).forEach("list"),
        new Tasks.Task().name("all").dependsOn(List.of("each"))))));
    String run = tasks.startRun(new Tasks.StartRunParams().job("fan").key("a")).run();
    Set<String> seen = ConcurrentHashMap.newKeySet();
    var large = new Tasks.DescribeTaskParams().job("fan").run(run).task("large");
    try (var worker = client.worker(task -> {
      if (task.assignment().task().equals("large")) return new byte[100_000];
      if (task.assignment().task().equals("list")) {
        task.setItems(List.of(bytes("a"), bytes("b")));
        return bytes("got ");
      }
      if (task.assignment().task().equals("all")) {
        thrown(TroupeException.NoResult.class, () -> task.resultOf("each"));
        seen.add("" + task.resultsOf("each").stream().map(one -> new String(one, UTF_8)).toList());
        return null;
      }
      return bytes(new String(task.resultOf("list"), UTF_8)
          + new String(task.assignment().item(), UTF_8));
    }).jobs("fan").slots(2)) {
      new Background(worker::run);
      waitUntil(() -> seen.equals(Set.of("[got a, got b]")));
      waitUntil(() -> !tasks.describeTask(large).error().isEmpty());
    }
    equal(1L, tasks.describeTask(large).attempt());
  }

  void interruptedWatchResumes() throws Exception {
    try (var watch = client.watch("/watched", false)) {
      client.create("/watched", bytes("one"));
      equal("one", watch.take().text());
      new Background(watch::take).interrupt();
      client.set("/watched", bytes("two"));
      equal("two", watch.take().text());
      var reader = new Background(watch::take);
      client.close();
      equal(TroupeException.Closed.class, reader.error().getClass());
    }
  }

  void lockTimesOutAndIsRevoked() throws Exception {
    var lock = client.lock("revoked");
    for (var timeout : List.of(Duration.ZERO, Duration.ofMillis(100))) {
      thrown(TroupeException.LockTimeout.class, () -> client.lock("revoked", timeout));
    }
    lock.proclaim("value");
    equal("value", client.leader("revoked").orElseThrow());
    var lost = new CountDownLatch(1);
    lock.onLost(lost::countDown);
    var revoke = new Locks.RevokeParams().path(lock.path()).token(lock.token());
    new Locks(client).revoke(revoke);
    waitUntil(lock::isRevokeRequested);
    equal(false, lock.isLost());
    new Locks(client).revoke(revoke.force(true));
    await(lost);
    equal(true, lock.awaitLost(DEADLINE));
    thrown(TroupeException.Fenced.class, () -> client.transaction(lock.guard()));
    thrown(TroupeException.LockLost.class, lock::close);
    equal("bad_path", thrown(TroupeException.class, () -> client.lock("/elsewhere")).code());
  }

  void deregisteredInstanceStaysAway() throws Exception {
    var server = new Server(client);
    try (var instance = client.register("web", "127.0.0.1", 80)) {
      String owner = client.exists("/troupe/services/web/" + instance.id()).orElseThrow()
          .ephemeralOwner();
      new Services(client)
          .deregister(new Services.DeregisterParams().service("web").id(instance.id()));
      waitUntil(() -> server.listSessions(new Server.ListSessionsParams()).sessions().stream()
          .noneMatch(session -> session.id().equals(owner)));
      equal(List.of(), new Services(client).list(new Services.ListParams().service("web"))
          .instances());
    }
  }

  void treeHasTypedResultsAndErrors() throws Exception {
    byte[] binary = {0, -1, -2};
    client.create("/tree/a b+c", binary, Client.Create.PARENTS, Client.Create.EPHEMERAL);
    equal(true, Arrays.equals(binary, client.get("/tree/a b+c").data()));
    equal(Long.toString(client.session().id()),
        client.exists("/tree/a b+c").orElseThrow().ephemeralOwner());
    equal("world", client.acl("/tree").get(0).scheme());
    var stale = thrown(TroupeException.BadVersion.class, () -> client.set("/tree", binary, 7));
    equal(List.of("bad_version", 409, "/tree"),
        List.of(stale.code(), stale.status(), stale.problem().get("path")));
    equal("not_empty", thrown(TroupeException.class, () -> client.delete("/tree")).code());
    client.delete("/tree/a b+c");
    mentions("/tree/a b+c", thrown(TroupeException.NoNode.class, () -> client.get("/tree/a b+c")));
    var names = IntStream.range(1000, 2001).mapToObj(number -> "n &" + number).toList();
    for (var part : List.of(names.subList(0, 500), names.subList(500, names.size()))) {
      client.transaction(part.stream().map(name -> new Server.Operation()
          .op(Server.OperationOp.CREATE).path("/tree/" + name)).toArray(Server.Operation[]::new));
    }
    equal(names, client.children("/tree"));
  }

  void invalidSettingsShowNoSecret() throws Exception {
    List<Action> mistakes = new ArrayList<>(List.of(() -> new Options().token("a SECRET"),
        () -> new Options().timeout(Duration.ZERO), () -> client.get("relative"),
        () -> new Options().tlsCa(Files.createFile(Path.of("empty.pem"))),
        () -> Client.connect(url, new Options().tokenFile(Path.of("SECRET"))),
        () -> Client.connect(url, new Options().tls(SSLContext.getDefault()))));
    for (String servers : List.of("", url + ",", url + "/v1", url.replace("//", "//a:SECRET@"),
        "127.0.0.1:99999")) {
      mistakes.add(() -> Client.connect(servers));
    }
    for (Action mistake : mistakes) {
      equal(false, thrown(IllegalArgumentException.class, mistake).toString().contains("SECRET"));
    }
  }

  void failedConnectionNamesItsCause() throws Exception {
    String secure = url.replace("http:", "https:");
    thrown(TroupeException.TlsFailed.class, () -> Client.connect(secure));
    try (var reserved = new Socket()) { // Its port refuses connections.
      reserved.bind(new InetSocketAddress("127.0.0.1", 0));
      String down = "127.0.0.1:" + reserved.getLocalPort();
      thrown(TroupeException.TlsFailed.class, () -> Client.connect(secure + ",https://" + down,
          new Options().timeout(Duration.ofSeconds(4))));
      mentions("gateway.http", thrown(TroupeException.Unavailable.class,
          () -> Client.connect(down, new Options().timeout(Duration.ofMillis(100)))));
    }
  }

  void certificateAndPasswordLogIn() {
    Path ca = Path.of("keys/ca.pem");
    Path certificate = Path.of("keys/admin.pem");
    var login = options().tls(ca, certificate, Path.of("keys/admin-key.pem")).password("ann", "pw");
    try (var secure = Client.connect(url.replace("http://", ""), login)) {
      equal(Set.of("ip:127.0.0.1", "x509:CN=admin", "digest:ann:RYbu6l5aZwqon8VWmkcGvezdzfc="),
          Set.copyOf(new Server(secure).identity().identities().stream()
              .map(identity -> identity.scheme() + ":" + identity.id()).toList()));
    }
    mentions("PKCS #8",
        thrown(IllegalArgumentException.class, () -> login.tls(ca, certificate, certificate)));
  }

  void tokenFileIsReadAgain() throws Exception {
    Path file = Files.writeString(Path.of("token"), TOKEN + "-1\n");
    try (var rotating = Client.connect(url, options().tokenFile(file))) {
      Files.writeString(file, TOKEN + "-2\n");
      fault("revoke-first-token");
      waitUntil(() -> new Server(rotating).identity().identities()
          .contains(new Server.Identity("second", "sasl")));
    }
    thrown(TroupeException.AuthFailed.class,
        () -> Client.connect(url, new Options().token(TOKEN + "-1")));
  }

  void callWithAReplacedTokenIsNotInDoubt() throws Exception {
    var server = new Server(client);
    server.addUser(new Server.AddUserParams().user("replaced"));
    var user = new Server.CreateTokenParams().user("replaced");
    var first = server.createToken(user);
    Path file = Files.writeString(Path.of("replaced"), first.token());
    var limit = Duration.ofSeconds(6);
    try (var cut = Client.connect(proxy, options().tokenFile(file).timeout(limit))) {
      cut.queue("other").put("first"); // The search for the component must not renew the token.
      fault("outage-after-one /queues/put");
      Files.writeString(file, server.createToken(user).token());
      server.revokeToken(new Server.RevokeTokenParams().token(first.id()));
      thrown(TroupeException.Unavailable.class, () -> cut.queue("replaced").put("once"));
    }
  }

  void callWithoutKeyIsNotRepeated() {
    byte[] body = bytes("{\"queue\": \"keyless\", \"data\": \"once\"}");
    var call = new Call("POST", "/v1/recipes/queues/put", body, false, false, Duration.ZERO);
    fault("drop-one keyless");
    try (var proxied = Client.connect(proxy, options())) {
      thrown(TroupeException.OutcomeUnknown.class, () -> proxied.invoke(call));
    }
    equal(1L, stats("keyless").ready());
  }

  /** The first member falls silent only after the keepalives have moved to the second. */
  void waiterFollowsAFailover() throws Exception {
    try (var moving = Client.connect(proxy + "," + url, options())) {
      var held = client.lock("moved");
      var waiter = new Background(() -> moving.lock("moved"));
      waitUntil(() -> claims("moved") == 2);
      fault("drop-one /failover");
      moving.create("/failover", new byte[0]);
      fault("silence");
      held.close();
      equal(null, waiter.error());
    }
  }

  void drainEndsInAnOutage() throws Exception {
    new Tasks(client).defineJob(new Tasks.DefineJobParams().job(new Tasks.Job().name("stuck")
        .workerGraceMs(600_000).tasks(List.of(new Tasks.Task().name("only")))));
    client.job("stuck").start();
    client.queue("stuck").put("only");
    var started = new CountDownLatch(2);
    var finish = new CountDownLatch(1);
    Callable<byte[]> handler = () -> {
      started.countDown();
      finish.await();
      return null;
    };
    var limit = Duration.ofSeconds(4);
    try (var cut = Client.connect(proxy, new Options().sessionTimeout(limit).timeout(limit))) {
      List<Loop> loops = List.of(cut.queue("stuck").consumer(message -> handler.call()),
          cut.worker(task -> handler.call()).jobs("stuck"));
      var runs = loops.stream().map(loop -> new Background(loop::run)).toList();
      await(started);
      fault("silence");
      loops.forEach(Loop::stop);
      finish.countDown();
      for (var run : runs) equal(TroupeException.OutcomeUnknown.class, run.error().getClass());
    }
  }

  /** Returns when test_java.py has caused the fault. */
  private static void fault(String words) {
    System.out.println("fault " + words);
    INPUT.next();
  }

  private static void mentions(String text, Exception error) {
    if (!error.getMessage().contains(text)) throw new AssertionError(error + " lacks " + text);
  }

  private static Options options() {
    return new Options().sessionTimeout(Duration.ofSeconds(40)).timeout(DEADLINE);
  }

  private int claims(String name) {
    return new Locks(client).claims(new Locks.ClaimsParams().path("/troupe/locks/" + name))
        .claims().size();
  }

  private Queues.StatsResult stats(String queue) {
    return new Queues(client).stats(new Queues.StatsParams().queue(queue));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private static void equal(Object expected, Object actual) {
    if (!Objects.equals(expected, actual)) {
      throw new AssertionError("expected " + expected + ", but got " + actual);
    }
  }

  private static <T> T thrown(Class<T> type, Action action) {
    try {
      action.run();
    } catch (Exception error) {
      if (type.isInstance(error)) return type.cast(error);
      throw new AssertionError("expected " + type + ", but got " + error, error);
    }
    throw new AssertionError("expected " + type);
  }

  private static void await(CountDownLatch latch) throws InterruptedException {
    equal(true, latch.await(DEADLINE.toSeconds(), TimeUnit.SECONDS));
  }

  private static void waitUntil(Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + DEADLINE.toNanos();
    while (!condition.call()) {
      if (System.nanoTime() - deadline > 0) throw new AssertionError("the condition stays false");
      Thread.sleep(50); // polling
    }
  }

  private interface Action {
    void run() throws Exception;
  }

  /** Runs an action in a thread of its own. */
  private static final class Background {
    private final CompletableFuture<Exception> error = new CompletableFuture<>();
    private final Thread thread;
    private volatile boolean endedInterrupted;

    Background(Action action) {
      thread = new Thread(() -> {
        try {
          action.run();
          error.complete(null);
        } catch (Exception failure) {
          endedInterrupted = Thread.interrupted();
          error.complete(failure);
        }
      });
      thread.setDaemon(true);
      thread.start();
    }

    /** Waits for the action's end, and returns its exception or null. */
    Exception error() throws Exception {
      return error.get(DEADLINE.toSeconds(), TimeUnit.SECONDS);
    }

    /** The action must end with InterruptedException, which clears the interrupt status. */
    void interrupt() throws Exception {
      thread.interrupt();
      if (!(error() instanceof InterruptedException)) throw new AssertionError(error());
      equal(false, endedInterrupted);
    }
  }
}
