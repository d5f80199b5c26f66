package troupe;

import static java.lang.System.Logger.Level.WARNING;

import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import troupe.api.Tasks;

/** Warns of the tasks whose command the worker's handler does not run. */
final class CommandCheck {
  private static final String UNUSED_NOTE =
      "the task's command is not run, because its labels have sent it to a handler";

  private final Worker worker;
  private final AtomicReference<String> warnedJob = new AtomicReference<>(); // The last one.

  CommandCheck(Worker worker) {
    this.worker = worker;
  }

  /** Returns the note for the task's reports, or "" if the task has no command. */
  String noteFor(Tasks.Assignment task, String command) {
    if (command.isEmpty()) return "";
    if (!task.job().equals(warnedJob.getAndSet(task.job()))) {
      Transport.LOG.log(WARNING, "task " + task.name() + ": " + UNUSED_NOTE
          + "; remove the command, or change the labels");
    }
    return UNUSED_NOTE;
  }

  /** Returns the task's entry in the run's revision of the job, if that can be read. */
  Optional<Tasks.Task> definitionOf(Tasks.Assignment task) {
    try {
      var run = worker.call(tasks -> tasks.describeRun(
          new Tasks.DescribeRunParams().job(task.job()).run(task.run()))).summary();
      if (run == null) return Optional.empty();
      var job = worker.call(tasks -> tasks.describeJob(
          new Tasks.DescribeJobParams().job(task.job()).revision(run.revision()))).definition();
      String name = task.task().split("~")[0];
      return job.tasks().stream().filter(defined -> defined.name().equals(name)).findFirst();
    } catch (TroupeException error) {
      Transport.LOG.log(WARNING, "cannot read the definition of task " + task.name() + ": "
          + error);
      return Optional.empty();
    }
  }
}
