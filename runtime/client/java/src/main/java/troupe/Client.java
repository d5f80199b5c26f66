package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import troupe.api.Call;
import troupe.api.Caller;
import troupe.api.Codec;
import troupe.api.Locks;
import troupe.api.Server;
import troupe.api.Server.Operation;
import troupe.api.Server.OperationOp;
import troupe.api.Services;

/**
 * A connection to an ensemble. Threads may share it. Calls fail over between the members, and a
 * repeated write takes effect once. The classes of {@link troupe.api} take it as their caller.
 */
public final class Client implements Caller, AutoCloseable {
  private final Transport transport;
  private final Sessions sessions;
  private final Sessions.Renewed shared;
  private final Map<Optional<String>, RunMonitor> monitors = new ConcurrentHashMap<>();

  /** The result of a read. A watch can start after {@code zxid}, the state that the read saw. */
  public record Znode(byte[] data, long version, long zxid) {
    /** Returns the data, decoded as UTF-8. */
    public String text() {
      return new String(data, UTF_8);
    }
  }

  private record Children(List<String> children, boolean more, String next) {}

  private Client(String servers, Options options) {
    transport = new Transport(servers, options);
    sessions = new Sessions(transport, options.sessionTimeout);
    shared = sessions.new Renewed();
    Session first = new Outage("the client").retry(shared::get, error -> {
      if (error.isWrongAddress) throw error;
      if (options.waitsForServer) return;
      if (error.getClass() != TroupeException.Unavailable.class) throw error;
      var advised = new TroupeException.Unavailable(error.getMessage().replaceFirst("^\\w+: ", "")
          + "; to wait for a server, call Options.waitForServer()");
      advised.initCause(error);
      throw advised;
    });
    // Later sessions accept any timeout, so that a server's new limit ends no program.
    long wantedMs = options.sessionTimeout.toMillis();
    if (options.isSessionTimeoutStated && first.timeout.toMillis() < wantedMs) {
      sessions.close();
      throw new IllegalArgumentException("sessionTimeout is " + wantedMs
          + " ms, but the server allows at most " + first.timeout.toMillis()
          + " ms; lower it, or raise the server's sessions.timeout.max");
    }
  }

  /** Connects to the members' HTTP addresses, which are separated by commas. */
  public static Client connect(String servers) {
    return connect(servers, new Options());
  }

  /** Connects with other timeouts, credentials or TLS. */
  public static Client connect(String servers, Options options) {
    return new Client(servers, options);
  }

  /** Ends all sessions with their locks and ephemeral znodes, and all watches and helpers. */
  @Override
  public void close() {
    sessions.close();
  }

  /** Returns the session of the client's own calls. If the last one is lost, opens a new one. */
  public Session session() {
    return shared.get();
  }

  @Override
  public byte[] invoke(Call call) {
    return shared.invoke(call);
  }

  /** Reads a znode, or throws NoNode. */
  public Znode get(String path) {
    var response = transport.get(Request.znode("tree", path));
    String version = response.headers().firstValue("ETag").orElseThrow().replaceAll("[W/\"]", "");
    return new Znode(response.body(), Long.parseLong(version),
        response.headers().firstValueAsLong("Troupe-Zxid").orElseThrow());
  }

  /** Returns a znode's metadata, if the znode exists. */
  public Optional<Server.Stat> exists(String path) {
    try {
      return Optional.of(read(Request.znode("tree", path) + "?stat", Server.Stat.class));
    } catch (TroupeException.NoNode missing) {
      return Optional.empty();
    }
  }

  /** Lists the children's names in order. Each page of 1,000 is a separate read. */
  public List<String> children(String path) {
    String target = Request.znode("tree", path) + "?children";
    var page = read(target, Children.class);
    var names = new ArrayList<>(page.children());
    while (page.more()) {
      page = read(target + "&after=" + Request.escape(page.next()), Children.class);
      names.addAll(page.children());
    }
    return names;
  }

  /** Returns the entries of a znode's ACL. */
  public List<Server.AclEntry> acl(String path) {
    record Acl(List<Server.AclEntry> acl) {}
    return read(Request.znode("tree", path) + "?acl", Acl.class).acl();
  }

  private <T> T read(String target, Class<T> type) {
    return Codec.decode(transport.get(target).body(), type);
  }

  /** The options of {@link #create}. */
  public enum Create { PARENTS, EPHEMERAL, SEQUENTIAL }

  /** Creates a znode that is open to all, and returns its path. */
  public String create(String path, byte[] data, Create... options) {
    var given = List.of(options);
    return transaction(new Operation().op(OperationOp.CREATE).path(path).data(data)
        .parents(given.contains(Create.PARENTS)).ephemeral(given.contains(Create.EPHEMERAL))
        .sequential(given.contains(Create.SEQUENTIAL))).get(0).path();
  }

  /** Sets the data of an existing znode. */
  public Server.Stat set(String path, byte[] data) {
    return transaction(new Operation().op(OperationOp.SET).path(path).data(data)).get(0).stat();
  }

  /** Sets the data if the znode has this version, or throws BadVersion. */
  public Server.Stat set(String path, byte[] data, long version) {
    return transaction(new Operation().op(OperationOp.SET).path(path).data(data).version(version))
        .get(0).stat();
  }

  /** Deletes a znode that has no children. */
  public void delete(String path) {
    transaction(new Operation().op(OperationOp.DELETE).path(path));
  }

  /** Applies all operations or none. They cover ACLs, TTLs, counters and conditions too. */
  public List<Server.Result> transaction(Operation... operations) {
    return new Server(this).txn(new Server.Txn().operations(List.of(operations))).results();
  }

  /** Follows the changes from now on. The watch is set when this method returns. */
  public Watch watch(String path, boolean recursive) {
    return new Watch(transport, path, recursive, null);
  }

  /** Follows the changes after a zxid, such as that of a {@link Znode}. */
  public Watch watch(String path, boolean recursive, long after) {
    return new Watch(transport, path, recursive, after);
  }

  /** Reads a subtree into memory, and keeps the copy current in the background. */
  public Mirror mirror(String path) {
    return mirror(path, events -> {});
  }

  /**
   * {@code onChange} gets the differences: those of the first read, of each transaction, and of
   * each new read. The copy has them by then, and waits for the listener.
   */
  public Mirror mirror(String path, Consumer<List<Watch.Event>> onChange) {
    return new Mirror(transport, path, onChange);
  }

  /** Waits for an exclusive lock, also across outages. A relative name is below the mount. */
  public Lock lock(String name) throws InterruptedException {
    return lock(name, Locks.WantedLockKind.EXCLUSIVE, new byte[0], null);
  }

  /** Waits for an exclusive lock, or throws LockTimeout. A timeout of zero tries once. */
  public Lock lock(String name, Duration timeout) throws InterruptedException {
    return lock(name, Locks.WantedLockKind.EXCLUSIVE, new byte[0], timeout);
  }

  /** Waits until this candidate leads the election. Other clients see {@code value}. */
  public Lock elect(String name, String value) throws InterruptedException {
    return lock(name, Locks.WantedLockKind.LEADER, value.getBytes(UTF_8), null);
  }

  /**
   * Waits for a lock of any kind, with data for other clients. A null timeout sets no limit. After
   * any exception, the caller neither holds the lock nor waits for it.
   */
  public Lock lock(String name, Locks.WantedLockKind kind, byte[] data, Duration timeout)
      throws InterruptedException {
    return claim(name, kind, null, data, timeout);
  }

  /** Waits for one permit of a semaphore that has {@code permits} in total. */
  public Lock semaphore(String name, int permits) throws InterruptedException {
    return semaphore(name, permits, 1, new byte[0], null);
  }

  /** Waits for {@code count} permits, as {@code lock} waits for a lock. */
  public Lock semaphore(String name, int permits, int count, byte[] data, Duration timeout)
      throws InterruptedException {
    return claim(name, Locks.WantedLockKind.EXCLUSIVE, new Lock.Permits(permits, count), data,
        timeout);
  }

  private Lock claim(String name, Locks.WantedLockKind kind, Lock.Permits permits, byte[] data,
      Duration timeout) throws InterruptedException {
    try {
      return timeout != null ? acquire(name, kind, permits, data, timeout)
          : new Outage("the claim on " + name)
              .retry(() -> acquire(name, kind, permits, data, Deadline.FOREVER));
    } catch (TroupeException.Interrupted interrupted) {
      throw interrupted.clearingStatus();
    }
  }

  private Lock acquire(String name, Locks.WantedLockKind kind, Lock.Permits permits, byte[] data,
      Duration timeout) {
    var place = transport.lockMounts.find(name);
    return Lock.acquire(sessions, place.component(),
        new Locks.WantedLock().path(place.path()).kind(kind), permits, data, timeout);
  }

  /** Returns a candidate for an election, which starts with {@link Candidate#run}. */
  public Candidate candidate(String name, String value, Candidate.Handler handler) {
    return new Candidate(this, sessions, name, value, handler);
  }

  /** Returns the value of an election's leader, if there is one. */
  public Optional<String> leader(String name) {
    var place = transport.lockMounts.find(name);
    return new Locks(this, place.component())
        .claims(new Locks.ClaimsParams().path(place.path())).claims().stream()
        .filter(claim -> claim.holds() && !claim.ghost()).findFirst()
        .map(claim -> new String(claim.data(), UTF_8));
  }

  /** Follows the terms of an election. */
  public Terms observe(String name) {
    return new Terms(name, request -> {
      var place = transport.lockMounts.find(name);
      return new Locks(shared.get().idling(() -> false), place.component())
          .observe(request.path(place.path()));
    });
  }

  /** Returns a work queue of the default component. The first put creates it. */
  public WorkQueue queue(String name) {
    return queue(null, name);
  }

  /** Returns a work queue of another component. */
  public WorkQueue queue(String component, String name) {
    return new WorkQueue(this, sessions, component, name);
  }

  /** Returns a topic of the default component. It sends no request. */
  public TopicHandle topic(String name) {
    return topic(null, name);
  }

  /** Returns a topic of another component. */
  public TopicHandle topic(String component, String name) {
    return new TopicHandle(this, sessions, component, name);
  }

  /** Returns a job of the default scheduler. It sends no request. */
  public JobHandle job(String name) {
    return job(null, name);
  }

  /** Returns a job of another component. */
  public JobHandle job(String component, String name) {
    return new JobHandle(this, monitors.computeIfAbsent(Optional.ofNullable(component),
        unused -> new RunMonitor(transport, shared, component)), component, name);
  }

  /** Returns the time that a call can count on at one member. */
  Duration timeoutShare() {
    return transport.share(transport.timeout);
  }

  /** Returns a worker, which needs {@link Worker#jobs}, and starts with {@link Worker#run}. */
  public Worker worker(Worker.Handler handler) {
    return new Worker(sessions, handler);
  }

  /** Reads the instances of a service, and follows them in the background, for local picks. */
  public Balancer balancer(String service) {
    return balancer(null, service);
  }

  /** Returns a balancer for a service of another component. */
  public Balancer balancer(String component, String service) {
    return new Balancer(transport, shared, component, service);
  }

  /** Registers an instance of a service with the default component. */
  public Registration register(String service, String address, int port) {
    return register(null,
        new Services.RegisterParams().service(service).address(address).port(port));
  }

  /** Registers an instance with an id, a weight, tags or a health check. */
  public Registration register(String component, Services.RegisterParams instance) {
    return new Registration(sessions, component, instance);
  }
}
