package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/**
 * Replaces each run of bytes that belong to occurrences of the values by three asterisks. The
 * output does not depend on where the chunks end.
 */
final class MaskedStream {
  private static final byte[] MASK = {'*', '*', '*'};

  private final List<byte[]> values;
  private byte[] held = {}; // The next chunk could make these bytes a value.
  private int hidden; // So many of the next bytes belong to an occurrence that has begun.
  private boolean isInRun; // The previous byte was hidden.

  MaskedStream(Collection<String> values) {
    this.values = values.stream().map(value -> value.getBytes(UTF_8)).toList();
  }

  byte[] feed(byte[] chunk, boolean isLast) {
    if (values.isEmpty()) return chunk;
    byte[] data = Arrays.copyOf(held, held.length + chunk.length);
    System.arraycopy(chunk, 0, data, held.length, chunk.length);
    var masked = new ByteArrayOutputStream();
    int position = 0;
    for (; position < data.length; position++) {
      int length = longestValueAt(data, position, isLast);
      if (length > data.length - position) break;
      hidden = Math.max(hidden, length);
      if (hidden == 0) {
        masked.write(data[position]);
      } else if (!isInRun) {
        masked.writeBytes(MASK);
      }
      isInRun = hidden > 0;
      if (isInRun) hidden--;
    }
    held = Arrays.copyOfRange(data, position, data.length);
    return masked.toByteArray();
  }

  /** Returns the length of the longest value that starts there, or could with more data. */
  private int longestValueAt(byte[] data, int position, boolean isLast) {
    int longest = 0;
    for (byte[] value : values) {
      if (value[0] != data[position]) continue;
      int length = Math.min(value.length, data.length - position);
      if ((length == value.length || !isLast)
          && Arrays.equals(data, position, position + length, value, 0, length)) {
        longest = Math.max(longest, value.length);
      }
    }
    return longest;
  }
}
