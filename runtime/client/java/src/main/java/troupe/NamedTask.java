package troupe;

import troupe.api.Codec;
import troupe.api.Tasks;

/** A task of an ended run. */
record NamedTask(String name, Tasks.DescribeTaskResult details) {
  /** The two types have the same fields. */
  static NamedTask of(String name, Tasks.TaskDetails details) {
    return new NamedTask(name, Codec.decode(Codec.encode(details), Tasks.DescribeTaskResult.class));
  }

  boolean isFannedOut() {
    return TaskResults.isFannedOut(details);
  }

  /** Returns a copy, because several waits may have the same reply. */
  byte[] checkedResult(RunHandle run) {
    return TaskResults.checkedResult(details, "task " + name + " of " + run).clone();
  }
}
