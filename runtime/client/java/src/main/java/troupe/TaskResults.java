package troupe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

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

  /**
   * Returns the result of the task that {@code title} names, or throws IncompleteResult. A server
   * makes this check only from feature level 9.
   */
  static byte[] checkedResult(DescribeTaskResult details, String title) {
    var line = CUT_LINE.matcher(new String(details.result(), ISO_8859_1));
    String reason;
    if (line.find()) {
      reason = line.group(1) + "; store large data elsewhere, and return its location";
    } else if (details.resultMasked()) {
      reason = "its worker has masked a secret in it; leave the value out, or move it from "
          + "`secrets` to `env` if it is not secret";
    } else {
      return details.result();
    }
    throw new TroupeException.IncompleteResult(
        "the result of " + title + " is incomplete: " + reason);
  }

  /** Also succeeds if the task's result is incomplete. */
  static DescribeTaskResult describeIgnoringResult(Tasks tasks, Tasks.DescribeTaskParams task) {
    try {
      return tasks.describeTask(task);
    } catch (TroupeException.IncompleteResult incomplete) {
      // Only a server that has this error knows the field.
      return tasks.describeTask(task.withoutResult(true));
    }
  }
}
