package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import troupe.api.Tasks;

/**
 * One call of {@link JobHandle#startMany}. The first {@code started} runs have started. The others
 * before {@code doubtEnd} may have.
 */
final class BulkStart {
  // The server's limits.
  private static final int MAX_CALL_RUNS = 1000;
  private static final int MAX_KEY_BYTES = 256;
  private static final int MAX_TENANT_BYTES = 64;
  private static final int MAX_PARAMETERS_BYTES = 64 << 10;
  // This limits a call's JSON, so the call also passes a proxy that accepts up to 1 MiB.
  private static final int MAX_CALL_BYTES = 1_000_000;
  private static final int MAX_FIELD_BYTES = 220; // The names and numbers of one run.
  private static final int MAX_LABEL_BYTES = 92; // One label or cost.
  private static final int MAX_ESCAPED_BYTES = 6; // One byte of text.

  private final JobHandle job;
  private final BatchLimit callBytes;
  private final List<Entry> entries = new ArrayList<>();
  private int started;
  private int doubtEnd;
  private int callRuns = MAX_CALL_RUNS; // The size of the next call.

  private record Entry(RunInput input, RunHandle run, Tasks.RunInputs request, int maxBytes) {}

  /** On a thin link, a call must still arrive within one member's {@code share} of the timeout. */
  BulkStart(JobHandle job, Duration share) {
    this.job = job;
    callBytes = new BatchLimit(BatchLimit.SMALL_BATCH_BYTES, MAX_CALL_BYTES,
        Deadline.min(BatchLimit.TARGET, share.dividedBy(2)));
  }

  List<RunHandle> start(Iterable<RunInput> inputs) {
    inputs.forEach(this::add);
    try {
      while (started < entries.size()) {
        if (!startUntil(endOfCall())) startNext();
      }
    } catch (TroupeException error) {
      List<RunHandle> inDoubt = runs(started, Math.max(doubtEnd, started));
      throw error.withProgress(runs(0, started), inDoubt, started + " of " + entries.size()
          + " runs of job " + job.id.name() + " have started"
          + (inDoubt.isEmpty() ? "" : ", and the next " + inDoubt.size() + " may have"));
    }
    return runs(0, started);
  }

  private List<RunHandle> runs(int first, int end) {
    return entries.subList(first, end).stream().map(Entry::run).toList();
  }

  private void add(RunInput input) {
    var options = input.options;
    RunHandle run = job.run(options.keyOrRandom());
    int keyBytes = run.key().getBytes(UTF_8).length;
    int tenantBytes = options.tenant.getBytes(UTF_8).length;
    int size = input.parameters == null ? 0 : input.parameters.length;
    if (keyBytes == 0 || keyBytes > MAX_KEY_BYTES) {
      throw invalid("the key has " + keyBytes + " bytes; use 1 to " + MAX_KEY_BYTES);
    }
    if (tenantBytes > MAX_TENANT_BYTES) {
      throw invalid("the tenant has " + tenantBytes + " bytes; use at most " + MAX_TENANT_BYTES);
    }
    if (size > MAX_PARAMETERS_BYTES) {
      throw invalid("the parameters have " + size + " bytes; at most " + MAX_PARAMETERS_BYTES
          + " are allowed, so pass a reference to the data instead");
    }
    if (options.hasTwoStartTimes()) throw invalid(JobHandle.TWO_START_TIMES);
    boolean isEmpty = input.parameters != null && size == 0;
    var request = options.toInputs(isEmpty).key(run.key()).parameters(input.parameters);
    entries.add(new Entry(input, run, request,
        MAX_FIELD_BYTES + MAX_ESCAPED_BYTES * (keyBytes + tenantBytes) + size * 4 / 3
            + MAX_LABEL_BYTES * (options.labels.size() + options.costs.size())));
  }

  private TroupeException invalid(String reason) {
    return new TroupeException("bad_request", "no run of job " + job.id.name()
        + " has started; input " + entries.size() + " is invalid: " + reason);
  }

  /** Returns the index of the first run that the next bulk call does not carry. */
  private int endOfCall() {
    int end = started;
    for (int size = 0; end < Math.min(entries.size(), started + callRuns); end++) {
      size += entries.get(end).maxBytes();
      if (end > started && size > callBytes.count()) break;
    }
    return end;
  }

  /** Returns false if the server has refused the call, which has then changed nothing. */
  private boolean startUntil(int end) {
    var requests = entries.subList(started, end).stream().map(Entry::request).toList();
    int size = entries.subList(started, end).stream().mapToInt(Entry::maxBytes).sum();
    var sentAt = Deadline.now();
    List<Boolean> areNew;
    try {
      areNew = job.sessionless()
          .startRuns(new Tasks.StartRunsParams().job(job.id.name()).runs(requests)).started();
    } catch (TroupeException error) {
      if (isInDoubt(error)) doubtEnd = Math.max(doubtEnd, end);
      if (error.isResultGone()) return true; // The keys make another call safe.
      if (error.status() == 0 || error.isOutage()) throw error;
      // A gateway or a proxy may accept only smaller bodies.
      callRuns = (requests.size() + 1) / 2;
      return false;
    }
    callBytes.arrived(size, size, sentAt.elapsed());
    areNew.forEach(this::confirm);
    // The server reads a whole call, even if it has time for only a part of it.
    if (areNew.size() < requests.size()) callRuns = areNew.size();
    callRuns = Math.min(callRuns + callRuns / 4 + 1, MAX_CALL_RUNS);
    return true;
  }

  /** Uses {@code start}, which explains an error. */
  private void startNext() {
    Entry next = entries.get(started);
    var options = next.input().options.copy().key(next.run().key());
    try {
      confirm(job.start(next.input().parameters, options).isNew());
    } catch (TroupeException error) {
      if (isInDoubt(error)) doubtEnd = Math.max(doubtEnd, started + 1);
      throw error;
    }
  }

  private void confirm(boolean isNew) {
    Entry entry = entries.get(started++);
    entry.run().isNew = isNew || entry.input().options.key == null;
  }

  private static boolean isInDoubt(TroupeException error) {
    return error instanceof TroupeException.OutcomeUnknown
        || error instanceof TroupeException.Interrupted || error instanceof TroupeException.Closed;
  }
}
