package troupe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The secrets of one attempt. It masks their values in what the worker sends. */
final class Secrets {
  static final Secrets NONE = new Secrets(Map.of());
  private static final int MAX_SECRET_BYTES = 64 << 10;
  /** Escaped line ends count too, because a JSON key file holds a whole PEM key in one string. */
  private static final Pattern LINE_END = Pattern.compile("[\r\n]|\\\\[rn]");
  private static final int MIN_LINE_BYTES = 6;
  /** These lines reveal nothing: punctuation, PEM's armour, and headings of YAML, JSON and INI. */
  private static final Pattern TRIVIAL_LINE = Pattern.compile("[\\p{ASCII}&&\\P{Alnum}]*"
      + "|-----(BEGIN|END) [^-]*-----|[\"\\[]*[A-Za-z_ -]*(:|\": [{\\[])"
      + "|\\[[\"\\[]*[A-Za-z_ -]*]");

  final Map<String, String> values;
  /** The texts to hide, longest first. None is empty. */
  final List<String> forms;

  private Secrets(Map<String, String> values) {
    this.values = Map.copyOf(values);
    forms = values.values().stream().flatMap(Secrets::printedForms).filter(form -> !form.isEmpty())
        .distinct().sorted(Comparator.comparing(String::length).reversed()).toList();
  }

  /** The value as it is, trimmed, with single spaces as an unquoted echo has it, and by lines. */
  private static Stream<String> printedForms(String value) {
    var lines = LINE_END.splitAsStream(value)
        .map(line -> line.replaceAll("^[ \t,]+|(?<![ \t,])[ \t,]+\\z", ""))
        .filter(line -> line.getBytes(UTF_8).length >= MIN_LINE_BYTES)
        .filter(TRIVIAL_LINE.asMatchPredicate().negate());
    return Stream.concat(lines,
        Stream.of(value, value.trim(), value.trim().replaceAll("[ \t\n]+", " ")));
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

  /** Returns an error if masking would change an item, or a result that tasks read; else null. */
  String damageTo(byte[] result, List<byte[]> items, boolean isResultRead) {
    String problem = " contains the value of a secret, and other tasks would read *** in its "
        + "place; leave the value out, or move it from `secrets` to `env` if it is not secret";
    if (items.stream().anyMatch(this::occursIn)) return "an item" + problem;
    if (!isResultRead || !occursIn(result)) return null;
    return "the result" + problem + "; if no task reads the result, set `result: none`";
  }

  private boolean occursIn(byte[] data) {
    return !Arrays.equals(mask(data), data);
  }

  byte[] mask(byte[] data) {
    return new MaskedStream(forms).feed(data, true);
  }

  String mask(String text) {
    return new String(mask(text.getBytes(UTF_8)), UTF_8);
  }
}
