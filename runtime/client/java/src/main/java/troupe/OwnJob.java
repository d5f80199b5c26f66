package troupe;

/** Names the calling task, because a run that it starts in its own job would wait for it. */
final class OwnJob {
  /** The task that this thread executes, as a handler or as part of a command. */
  static final ThreadLocal<Names> TASK = ThreadLocal.withInitial(OwnJob::fromEnvironment);

  /** Both are null outside a task. */
  record Names(String job, String assignment) {}

  private OwnJob() {}

  private static Names fromEnvironment() {
    String job = System.getenv("TROUPE_JOB");
    String run = System.getenv("TROUPE_RUN");
    String task = System.getenv("TROUPE_TASK");
    boolean isComplete = job != null && run != null && task != null;
    return new Names(job, isComplete ? job + "." + run + "." + task : null);
  }

  /** Adds the header that names the task of this thread, if there is one. */
  static Request withHeader(Request request) {
    Names names = TASK.get();
    String name = names.assignment() != null ? names.assignment() : names.job();
    if (name == null || name.isEmpty()) return request;
    return request.with("Troupe-Task", Request.escape(name).replace("%7E", "~"));
  }
}
