package troupe;

import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import troupe.api.Codec;
import troupe.api.Services;

/**
 * Keeps an instance of a service registered, also after a lost session. It ends when it is closed,
 * when another client deregisters the instance, or when the credentials are revoked. If another
 * registration replaces the instance, it returns when that one ends.
 */
public final class Registration implements AutoCloseable {
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final Sessions.Renewed sessions;
  private final String component;
  private final String service;
  private final Services.RegisterParams instance; // With the last known weight.
  private final Signal ended = new Signal();
  private volatile Session owner; // The session of the last registration.
  private volatile Services.RegisterResult registered;
  private boolean isReplaced; // Another registration has the id.

  Registration(Sessions all, String component, Services.RegisterParams given) {
    record Fields(String service, Long ttlMs, Long intervalMs, String check) {}
    byte[] json = Codec.encode(given);
    Fields fields = Codec.decode(json, Fields.class);
    if (fields.ttlMs() != null) {
      throw new IllegalArgumentException("a Registration lasts as long as its client; for ttlMs, "
          + "call register and heartbeat of troupe.api.Services");
    }
    if (fields.intervalMs() != null && fields.check().isEmpty()) {
      throw new IllegalArgumentException("intervalMs needs a check, such as \"tcp\"");
    }
    sessions = all.new Renewed();
    this.component = component;
    service = fields.service();
    instance = Codec.decode(json, Services.RegisterParams.class);
    try {
      register(instance);
    } catch (RuntimeException error) {
      sessions.close(); // The call may have taken effect.
      throw error;
    }
    all.transport.threads.execute(this::keepRegistered);
  }

  /** Returns the instance's id, by default ADDRESS:PORT. */
  public String id() {
    return registered.id();
  }

  /** Removes the instance, also in an interrupted thread. */
  @Override
  public void close() {
    ended.set();
    try {
      // The session's end removes the instance too, but this method does not wait for that.
      new Services(owner, component).deregister(new Services.DeregisterParams()
          .service(service).id(id()).token(registered.token()));
    } catch (TroupeException error) {
      Transport.LOG.log(DEBUG, "cannot deregister " + this + ": " + error);
    } finally {
      owner.startClosing();
      sessions.close();
    }
  }

  @Override
  public String toString() {
    return "the instance " + id() + " of the service " + service;
  }

  private void register(Services.RegisterParams params) {
    Session session = sessions.get();
    registered = new Services(session, component).register(params);
    owner = session;
  }

  private boolean isRegistered() {
    if (owner.isLost()) return false;
    try {
      var current = new Services(owner, component)
          .get(new Services.GetParams().service(service).id(id()));
      if (current.token() != 0 && current.token() != registered.token()) return false;
      instance.weight(current.weight());
      return true;
    } catch (TroupeException.NoNode missing) {
      owner.confirm();
      return false;
    }
  }

  /** Returns false if the instance has been deregistered. */
  private boolean resume() {
    long last = registered.token();
    try {
      register(Codec.decode(Codec.encode(instance), Services.RegisterParams.class).resumes(last));
    } catch (TroupeException.NoNode deregistered) {
      return false;
    }
    if (registered.token() == last && !isReplaced) {
      Transport.LOG.log(WARNING,
          "another registration has replaced " + this + ", which returns when that one ends");
    }
    isReplaced = registered.token() == last;
    return true;
  }

  private void keepRegistered() {
    var outage = new Outage(toString());
    while (!ended.await(CHECK_INTERVAL)) {
      try {
        if (!isRegistered() && !ended.isSet() && !resume()) {
          end("another client has deregistered it");
        }
        outage.succeeded();
      } catch (TroupeException.Closed closed) {
        return;
      } catch (TroupeException.AuthFailed rejection) {
        end(rejection.getMessage());
      } catch (TroupeException error) {
        outage.failed(error);
      }
    }
  }

  private void end(String reason) {
    if (!ended.isSet()) Transport.LOG.log(WARNING, this + " stays unregistered: " + reason);
    ended.set();
    sessions.close();
  }
}
