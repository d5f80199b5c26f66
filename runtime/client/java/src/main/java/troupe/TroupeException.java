package troupe;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The base of all errors. {@link #code} is the HTTP API's error code, or a recipe's own. */
@SuppressWarnings("serial")
public class TroupeException extends RuntimeException {
  private static final ObjectMapper MAPPER = new ObjectMapper();
  private static final Set<String> UNKNOWN_NAMES = Set.of("unknown_field", "unknown_method");

  boolean isWrongAddress; // The port answers in another protocol.
  private final String code;
  private Map<String, Object> problem = Map.of();
  private String progress = "";
  private transient List<RunHandle> started;
  private transient List<RunHandle> inDoubt;

  TroupeException(String code, String detail) {
    super(detail != null && detail.startsWith(code + ": ") ? detail : code + ": " + detail);
    this.code = code;
  }

  /** Returns the stable code, such as {@code no_node} or {@code deadlock}. */
  public String code() {
    return code;
  }

  /** Returns the server's whole error, with fields such as {@code path}; else an empty map. */
  public Map<String, Object> problem() {
    return Collections.unmodifiableMap(problem);
  }

  /** Returns the HTTP status, or 0 if the error is the client's own. */
  public int status() {
    return problem.get("status") instanceof Number status ? status.intValue() : 0;
  }

  /** From {@link JobHandle#startMany}: the runs of the first inputs, which have started. */
  public List<RunHandle> started() {
    return started == null ? List.of() : started;
  }

  /** From {@link JobHandle#startMany}: the runs of the next inputs, which may have started. */
  public List<RunHandle> inDoubt() {
    return inDoubt == null ? List.of() : inDoubt;
  }

  @Override
  public String getMessage() {
    return super.getMessage() + progress;
  }

  TroupeException withProgress(List<RunHandle> started, List<RunHandle> inDoubt, String text) {
    this.started = started;
    this.inDoubt = inDoubt;
    progress = " (" + text + ")";
    return this;
  }

  /** Returns the exception for an {@code application/problem+json} document. */
  static TroupeException of(byte[] problem) throws IOException {
    return of(MAPPER.readerForMapOf(Object.class).<Map<String, Object>>readValue(problem));
  }

  static TroupeException of(Map<String, Object> problem) {
    String code = String.valueOf(problem.get("code"));
    String detail = String.valueOf(problem.get("detail"));
    if (problem.get("path") instanceof String path && !detail.contains(path)) {
      detail = path + ": " + detail;
    }
    if (UNKNOWN_NAMES.contains(code)) { // Such a server cannot know that the name is newer.
      detail += "; if the name and the component are right, the server is older than this client, "
          + "so upgrade it";
    }
    TroupeException error = switch (code) {
      case "no_node" -> new NoNode(code, detail);
      case "node_exists" -> new NodeExists(code, detail);
      case "bad_version" -> new BadVersion(code, detail);
      case "no_auth" -> new NoAuth(code, detail);
      case "auth_failed" -> new AuthFailed(code, detail);
      case "incomplete_result" -> new IncompleteResult(detail);
      case "fenced" -> new Fenced(code, detail);
      case "session_expired", "session_lost" -> new SessionExpired(code, detail);
      case "unavailable" -> new Unavailable(detail);
      case "outcome_unknown" -> new OutcomeUnknown(detail);
      // A recipe may have a code of this name, which says nothing about the client.
      case "closed" -> problem.containsKey("status")
          ? new TroupeException(code, detail) : new Closed(detail);
      default -> "job_full".equals(problem.get("recipe_code"))
          ? new JobFull(code, detail) : new TroupeException(code, detail);
    };
    error.problem = problem;
    return error;
  }

  /** Whether a recipe call has taken effect, and only its result is missing. */
  boolean isResultGone() {
    return problem.containsKey("result_gone");
  }

  /** Whether the server lacks the call, or one of its fields. */
  boolean isOlderServer() {
    return UNKNOWN_NAMES.contains(code) || code.equals("unimplemented");
  }

  /**
   * Whether a long-running helper can continue after this error, perhaps in a new session. A helper
   * waits for an upgrade as it does for the end of an outage.
   */
  boolean isOutage() {
    return this instanceof Unavailable || this instanceof OutcomeUnknown
        || this instanceof SessionExpired || isOlderServer();
  }

  /** The znode or its parent does not exist. */
  public static final class NoNode extends TroupeException {
    NoNode(String code, String detail) { super(code, detail); }
  }

  /** The znode already exists. */
  public static final class NodeExists extends TroupeException {
    NodeExists(String code, String detail) { super(code, detail); }
  }

  /** The znode has another version than the request expects. */
  public static final class BadVersion extends TroupeException {
    BadVersion(String code, String detail) { super(code, detail); }
  }

  /** An ACL forbids the request, or the user has no grant for it. */
  public static final class NoAuth extends TroupeException {
    NoAuth(String code, String detail) { super(code, detail); }
  }

  /** The credentials are invalid or revoked. The request changed nothing. */
  public static final class AuthFailed extends TroupeException {
    AuthFailed(String code, String detail) { super(code, detail); }
  }

  /** A fencing token or a message's receipt is stale, or a restore holds the counter. */
  public static final class Fenced extends TroupeException {
    Fenced(String code, String detail) { super(code, detail); }
  }

  /** The session has ended. A request that was in progress may have taken effect. */
  public static final class SessionExpired extends TroupeException {
    SessionExpired(String code, String detail) { super(code, detail); }
  }

  /** No member served the request in time. The request changed nothing. */
  public static final class Unavailable extends TroupeException {
    Unavailable(String detail) { super("unavailable", detail); }
  }

  /** No member has confirmed the request, which may have taken effect. */
  public static final class OutcomeUnknown extends TroupeException {
    OutcomeUnknown(String detail) { super("outcome_unknown", detail); }
  }

  /** The client cannot connect, and a TLS handshake has failed. */
  public static final class TlsFailed extends TroupeException {
    TlsFailed(String detail) { super("tls_error", detail); }
  }

  /** The lock did not become free in time. */
  public static final class LockTimeout extends TroupeException {
    LockTimeout(String detail) { super("timed_out", detail); }
  }

  /** The lock was lost before it was closed. */
  public static final class LockLost extends TroupeException {
    LockLost(String detail) { super("lock_lost", detail); }
  }

  /** A topic's retention has deleted messages before the group consumed them. */
  public static final class MessagesMissed extends TroupeException {
    MessagesMissed(String detail) { super("messages_missed", detail); }
  }

  /** The handler of a topic's consumer has thrown the cause. Its message is not committed. */
  public static final class HandlerFailed extends TroupeException {
    HandlerFailed(String detail, Exception cause) {
      super("handler_failed", detail);
      initCause(cause);
    }
  }

  /** The job has as many runs as its max_active and backlog allow. The code is quota_exceeded. */
  public static final class JobFull extends TroupeException {
    JobFull(String code, String detail) { super(code, detail); }
  }

  /** The key of a job's start belongs to a run that has other parameters, or was cancelled. */
  public static final class KeyTaken extends TroupeException {
    private final transient RunHandle run;

    KeyTaken(TroupeException refusal, RunHandle run) {
      super(refusal.code, String.valueOf(refusal.problem.get("detail")));
      super.problem = refusal.problem;
      this.run = run;
    }

    /** Returns the run that holds the key until it is deleted. */
    public RunHandle run() { return run; }
  }

  /** The wait for a run has timed out. The run continues. */
  public static final class RunTimeout extends TroupeException {
    RunTimeout(String detail) { super("timed_out", detail); }
  }

  /** A task of the run has failed, and has no attempts left. */
  public static final class RunFailed extends TroupeException {
    private final String task;
    private final String error;

    RunFailed(String detail, String task, String error) {
      super("run_failed", detail);
      this.task = task;
      this.error = error;
    }

    /** Returns the name of the failed task. */
    public String task() { return task; }

    /** Returns the error of the task's last attempt. */
    public String error() { return error; }
  }

  /** The run was cancelled. */
  public static final class RunCancelled extends TroupeException {
    RunCancelled(String detail) { super("run_cancelled", detail); }
  }

  /** The task was skipped or is fanned out, or the run has several final tasks or is archived. */
  public static final class NoResult extends TroupeException {
    NoResult(String detail) { super("no_result", detail); }
  }

  /** The task has succeeded, but its worker has cut the result, or has masked a secret in it. */
  public static final class IncompleteResult extends TroupeException {
    IncompleteResult(String detail) { super("incomplete_result", detail); }
  }

  /** The client or the watch was closed. A request in progress may have taken effect. */
  public static final class Closed extends TroupeException {
    Closed(String detail) { super("closed", detail); }
  }

  /**
   * The thread was interrupted in a method that does not declare InterruptedException, and its
   * interrupt status is still set. A request that was in progress may have taken effect.
   */
  public static final class Interrupted extends TroupeException {
    private Interrupted() { super("interrupted", "the thread was interrupted"); }

    static Interrupted restoringStatus() {
      Thread.currentThread().interrupt();
      return new Interrupted();
    }

    InterruptedException clearingStatus() {
      Thread.interrupted();
      return (InterruptedException) new InterruptedException().initCause(this);
    }
  }
}
