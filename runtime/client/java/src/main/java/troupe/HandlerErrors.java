package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import troupe.api.Tasks;

/** Turns the exception of a task's handler into the fields of its report. */
final class HandlerErrors {
  private static final int MAX_CAUSES = 32; // Causes can form a cycle.

  private HandlerErrors() {}

  /** Completes the report of a failure, and returns it. */
  static Tasks.Report describe(Throwable error, Task task, Tasks.Report report) {
    boolean isWrapper = error.getClass() == PermanentException.class && error.getCause() != null;
    Class<?> type = (isWrapper ? error.getCause() : error).getClass();
    String text = isWrapper && error.getMessage() != null ? error.getMessage() : error.toString();
    report.errorClass(task.secrets.mask(errorClass(type, task.details)))
        .output(QueueConsumer.shorten(task.secrets.mask(text)).getBytes(UTF_8));
    if (find(error, PermanentException.class).isPresent()) return report.retry(false);
    find(error, RetryLater.class)
        .ifPresent(later -> report.retryAfterMs(Deadline.millisUp(later.delay())));
    return report;
  }

  /** Returns the nearest superclass that the task's error rules name, or else the class itself. */
  private static String errorClass(Class<?> type, Tasks.TaskDetails details) {
    return Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass)
        .map(Class::getSimpleName)
        .filter(name -> details != null && details.errorClasses().contains(name))
        .findFirst().orElse(type.getSimpleName());
  }

  /** Returns the exception itself, or its nearest cause, if it has this type. */
  static <T> Optional<T> find(Throwable error, Class<T> type) {
    return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(MAX_CAUSES)
        .filter(type::isInstance).map(type::cast).findFirst();
  }
}
