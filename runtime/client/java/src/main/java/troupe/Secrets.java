package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The secrets of one attempt. It masks their values in what the worker sends. */
final class Secrets {
  static final Secrets NONE = new Secrets(Map.of());
  private static final int MAX_SECRET_BYTES = 64 << 10;

  final Map<String, String> values;

  private Secrets(Map<String, String> values) {
    this.values = Map.copyOf(values);
  }

  /** The directory may be null. The message of an exception never contains a value. */
  static Secrets read(Path directory, List<String> names) throws IOException {
    var values = new HashMap<String, String>();
    for (String name : names) values.put(name, readValue(directory, name));
    return new Secrets(values);
  }

  private static String readValue(Path directory, String name) throws IOException {
    if (!name.matches("[A-Za-z_][A-Za-z0-9_]{0,127}")) {
      throw new IOException(String.format("\"%.80s\" is not a valid name of a secret; use up to "
          + "128 letters, digits and _, and no digit first", name));
    }
    if (directory == null) {
      throw new IOException("the task needs the secret " + name + "; give the worker a secretsDir");
    }
    Path path = directory.resolve(name);
    if (!Files.isRegularFile(path)) { // Opening a pipe could block.
      throw new IOException("the secret " + name + " is missing; create the file " + path);
    }
    String rule = "the secret " + path + " must be UTF-8 text of at most " + MAX_SECRET_BYTES
        + " bytes, without a zero byte";
    try {
      if (Files.size(path) <= MAX_SECRET_BYTES) {
        String content = Files.readString(path);
        if (content.indexOf(0) < 0) return content.replaceFirst("\\r?\\n\\z", "");
      }
    } catch (CharacterCodingException error) {
      throw new IOException(rule, error);
    } catch (IOException error) {
      throw new IOException("cannot read the secret " + name + ": " + error, error);
    }
    throw new IOException(rule);
  }

  byte[] mask(byte[] data) {
    return new MaskedStream(values.values()).feed(data, true);
  }

  String mask(String text) {
    return new String(mask(text.getBytes(UTF_8)), UTF_8);
  }
}
