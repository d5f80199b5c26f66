package troupe;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import troupe.api.Tasks;
import troupe.api.Tasks.ReportResultReplies;
import troupe.api.Tasks.ReportState;

/** Sends a worker's reports. Those that arrive during a call share the next one. */
final class Reports {
  private static final int MAX_SHARED_REPORTS = 64; // A reply has room for so many next tasks.
  private static final int MAX_SHARED_OUTPUT_BYTES = 4 << 10; // A larger report has its own call.

  private final Worker worker;
  private final Queue<Entry> pending = new ArrayDeque<>();
  private boolean isCalling; // True while a report is pending.

  record Entry(Attempt attempt, Tasks.Report report, CompletableFuture<Void> answered) {
    Entry(Attempt attempt, Tasks.Report report) {
      this(attempt, report, new CompletableFuture<>());
    }

    int outputBytes() {
      return report.output() == null ? 0 : report.output().length;
    }

    boolean isOutcome() {
      return report.state() == ReportState.SUCCEEDED || report.state() == ReportState.FAILED;
    }
  }

  Reports(Worker worker) {
    this.worker = worker;
  }

  /** Returns when the scheduler has answered, also after an outage. */
  void send(Entry entry) {
    var items = entry.report().items();
    if (entry.outputBytes() > MAX_SHARED_OUTPUT_BYTES || (items != null && !items.isEmpty())) {
      sendBatch(List.of(entry));
    } else {
      enqueue(entry);
    }
    try {
      entry.answered().join();
    } catch (CompletionException failure) {
      throw failure.getCause() instanceof TroupeException error ? error : failure;
    }
  }

  private synchronized void enqueue(Entry entry) {
    pending.add(entry);
    if (isCalling) return;
    isCalling = true;
    worker.threads.execute(() -> {
      for (var batch = takePending(); !batch.isEmpty(); batch = takePending()) sendBatch(batch);
    });
  }

  private synchronized List<Entry> takePending() {
    isCalling = !pending.isEmpty();
    return takeBatch(pending);
  }

  /** Removes the reports of the next call, which stays small enough for a thin link. */
  static List<Entry> takeBatch(Queue<Entry> from) {
    var batch = new ArrayList<Entry>();
    int size = 0;
    while (!from.isEmpty() && batch.size() < MAX_SHARED_REPORTS
        && size < BatchLimit.SMALL_BATCH_BYTES) {
      size += from.element().outputBytes();
      batch.add(from.remove());
    }
    return batch;
  }

  /** Repeats the reports of a refused call one by one, so that each gets its own error. */
  private void sendBatch(List<Entry> batch) {
    try {
      worker.call(tasks -> call(tasks, batch));
      batch.forEach(entry -> entry.answered().complete(null));
    } catch (RuntimeException | Error error) { // Even an Error must not end the shared thread.
      if (batch.size() == 1) {
        batch.get(0).answered().completeExceptionally(error);
      } else {
        batch.forEach(entry -> sendBatch(List.of(entry)));
      }
    }
  }

  /** Makes one call. It cancels attempts and starts the next ones, as the reply says. */
  Tasks.ReportResult call(Tasks tasks, List<Entry> batch) {
    Session session = worker.session;
    long polled = worker.inbox.polledTasks();
    long outcomes = batch.stream().filter(Entry::isOutcome).count();
    var result = tasks.report(new Tasks.ReportParams().worker(worker.name)
        .reports(batch.stream().map(Entry::report).toList())
        .startNext(worker.inbox.startsAtOnce() ? outcomes : 0));
    var ended = new ArrayList<Attempt>();
    for (int i = 0; i < batch.size(); i++) {
      Entry entry = batch.get(i);
      ReportResultReplies reply = result.replies().get(i);
      if (reply == ReportResultReplies.CANCEL) entry.attempt().cancel();
      if (reply == ReportResultReplies.STALE) entry.attempt().lose();
      if (reply == ReportResultReplies.ACCEPTED && entry.report().state() != ReportState.RUNNING) {
        ended.add(entry.attempt());
      }
    }
    worker.inbox.continued(ended, result.next(), session, polled);
    return result;
  }
}
