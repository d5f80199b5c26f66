package troupe;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Optional;
import java.util.regex.Pattern;
import troupe.api.Tasks;
import troupe.api.Tasks.DescribeTaskResult;

/** Reads the replies of describeTask, for the handles of runs and for a worker's tasks. */
final class TaskResults {
  private static final Pattern CUT_LINE =
      Pattern.compile("\\n\\[troupe: this result is cut: ([^\\n]+)]\\n\\z");

  private TaskResults() {}

  /** The two types have the same components. */
  static DescribeTaskResult asDescribed(Tasks.TaskDetails task) {
    return new DescribeTaskResult(task.attempt(), task.command(), task.cronEnvironment(),
        task.dependsOn(), task.error(), task.errorClasses(), task.fannedOut(), task.item(),
        task.items(), task.key(), task.masking(), task.parameters(), task.payload(),
        task.progress(), task.reason(), task.result(), task.resultMasked(), task.resultUse(),
        task.started(), task.state(), task.stdoutMasking(), task.tenant(), task.waitForChildren(),
        task.workerGraceMs(), task.workerKind());
  }

  /** Returns why {@code troupe worker} has cut the result, or nothing if it is whole. */
  static Optional<String> cutReason(byte[] result) {
    var line = CUT_LINE.matcher(new String(result, ISO_8859_1));
    return line.find() ? Optional.of(line.group(1)) : Optional.empty();
  }

  /** Returns the result of the task that {@code title} names, with a warning if it is cut. */
  static byte[] checkedResult(DescribeTaskResult details, String title) {
    cutReason(details.result()).ifPresent(reason -> Transport.LOG.log(WARNING, "the result of "
        + title + " is cut: " + reason + "; store large output elsewhere, and return its location"));
    return details.result();
  }
}
