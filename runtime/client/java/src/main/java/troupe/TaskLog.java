package troupe;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.util.Arrays;
import troupe.api.Tasks;

/** The masked output of one attempt that is not yet sent. Any thread may write to it. */
final class TaskLog extends OutputStream {
  private static final int MAX_TAIL_BYTES = 64 << 10; // The scheduler keeps no more of one attempt.

  private final MaskedStream stream;
  private final ByteArrayOutputStream unsent = new ByteArrayOutputStream();
  private long offset; // The number of bytes before `unsent`.

  TaskLog(Secrets secrets) {
    stream = new MaskedStream(secrets.forms);
  }

  @Override
  public void write(int value) {
    write(new byte[] {(byte) value}, 0, 1);
  }

  @Override
  public synchronized void write(byte[] data, int start, int length) {
    unsent.writeBytes(stream.feed(Arrays.copyOfRange(data, start, start + length), false));
    if (unsent.size() > 2 * MAX_TAIL_BYTES) dropOldest();
  }

  synchronized boolean hasUnsent() {
    return unsent.size() > 0;
  }

  /** Removes the unsent output, and returns it with its offset. */
  synchronized Tasks.LogChunk take(boolean isLast) {
    if (isLast) unsent.writeBytes(stream.feed(new byte[0], true));
    if (unsent.size() > MAX_TAIL_BYTES) dropOldest();
    var chunk = new Tasks.LogChunk().offset(offset).data(unsent.toByteArray());
    offset += unsent.size();
    unsent.reset();
    return chunk;
  }

  private void dropOldest() {
    int dropped = unsent.size() - MAX_TAIL_BYTES;
    byte[] all = unsent.toByteArray();
    unsent.reset();
    unsent.write(all, dropped, MAX_TAIL_BYTES);
    offset += dropped;
  }
}
