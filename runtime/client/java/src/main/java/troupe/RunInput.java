package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import troupe.JobHandle.StartOptions;

/** One run of {@link JobHandle#startMany}. It copies the arguments of {@code start}. */
public final class RunInput {
  final byte[] parameters;
  final StartOptions options;

  /** Has parameters in UTF-8. */
  public RunInput(String parameters) {
    this(parameters, new StartOptions());
  }

  /** Has parameters in UTF-8, and options. */
  public RunInput(String parameters, StartOptions options) {
    this(parameters.getBytes(UTF_8), options);
  }

  /** Null means the job's parameters. */
  public RunInput(byte[] parameters, StartOptions options) {
    this.parameters = parameters == null ? null : parameters.clone();
    this.options = options.copy();
  }
}
