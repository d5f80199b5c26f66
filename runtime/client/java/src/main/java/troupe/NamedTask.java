package troupe;

import troupe.api.Tasks;

/** A task of an ended run. */
record NamedTask(String name, Tasks.DescribeTaskResult details) {
  boolean isFannedOut() {
    return details.fannedOut();
  }

  /** Returns a copy, because several waits may have the same reply. */
  byte[] checkedResult(RunHandle run) {
    return TaskResults.checkedResult(details, "task " + name + " of " + run).clone();
  }
}
