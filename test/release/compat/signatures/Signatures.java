import java.lang.reflect.Executable;
import java.lang.reflect.Member;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/**
 * Compiles the library in each given folder, and writes what a program can rely on to the file
 * `signatures` there, one fact to a line. A compatible change only adds lines.
 */
public final class Signatures {
  private final Set<String> lines = new TreeSet<>();

  public static void main(String[] folders) throws Exception {
    for (String folder : folders) {
      Path classes = compile(Path.of(folder));
      var signatures = new Signatures();
      try (var loader = new URLClassLoader(new URL[] {classes.toUri().toURL()})) {
        for (Path file : filesBelow(classes, ".class")) {
          String name = classes.relativize(file).toString().replace(".class", "").replace('/', '.');
          signatures.add(Class.forName(name, false, loader));
        }
      }
      Files.write(Path.of(folder, "signatures"), signatures.lines);
    }
  }

  private static Path compile(Path folder) throws Exception {
    Path classes = Files.createDirectory(folder.resolve("classes"));
    var words = new ArrayList<>(List.of("-proc:none", "-parameters", "-encoding", "UTF-8", "-d",
        classes.toString(), "-cp", System.getProperty("java.class.path")));
    filesBelow(folder.resolve("src/main"), ".java").forEach(file -> words.add(file.toString()));
    if (ToolProvider.getSystemJavaCompiler().run(null, null, null, words.toArray(String[]::new)) != 0) {
      throw new IllegalStateException("cannot compile " + folder);
    }
    return classes;
  }

  private static List<Path> filesBelow(Path folder, String suffix) throws Exception {
    try (Stream<Path> files = Files.walk(folder)) {
      return files.filter(file -> file.toString().endsWith(suffix)).toList();
    }
  }

  private static boolean isPublic(Class<?> type) {
    return type == null || Modifier.isPublic(type.getModifiers()) && isPublic(type.getEnclosingClass());
  }

  private void add(Class<?> type) {
    if (!isPublic(type)) return;
    String name = type.getName();
    lines.add(name);
    addSupertypes(name, type);
    for (var field : type.getFields()) {
      lines.add(name + ": " + prefix(field) + field.getGenericType().getTypeName() + " " + field.getName());
    }
    for (var constructor : type.getConstructors()) {
      // Components of one type could change places without a compile error.
      var names = Arrays.stream(constructor.getParameters()).map(each -> each.getName()).toList();
      lines.add(name + ": new" + parameters(constructor) + (type.isRecord() ? " " + names : ""));
    }
    var required = new TreeSet<String>();
    for (var method : type.getMethods()) {
      if (method.isSynthetic() && type.isEnum()) continue;
      if (!method.getDeclaringClass().getName().startsWith("troupe.")) continue;
      String text = method.getGenericReturnType().getTypeName() + " " + method.getName() + parameters(method);
      lines.add(name + ": " + prefix(method) + text);
      if (Modifier.isAbstract(method.getModifiers())) required.add(text);
    }
    if (type.isInterface()) lines.add(name + " requires only " + required);
    if (!Modifier.isFinal(type.getModifiers()) && type.getConstructors().length > 0) {
      lines.add(name + " can be extended");
    }
  }

  private void addSupertypes(String name, Class<?> type) {
    Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces())).forEach(parent -> {
      if (isPublic(parent)) lines.add(name + " is a " + parent.getName());
      addSupertypes(name, parent);
    });
  }

  private static String prefix(Member member) {
    return Modifier.isStatic(member.getModifiers()) ? "static " : "";
  }

  /** Includes the checked exceptions, because both a new and a removed one break a caller. */
  private static String parameters(Executable callable) {
    var types = Arrays.stream(callable.getGenericParameterTypes()).map(Type::getTypeName).toList();
    var checked = Arrays.stream(callable.getExceptionTypes())
        .filter(each -> !RuntimeException.class.isAssignableFrom(each)).map(Class::getName).sorted().toList();
    return "(" + String.join(", ", types) + (callable.isVarArgs() ? "..." : "") + ")"
        + (checked.isEmpty() ? "" : " throws " + String.join(", ", checked));
  }
}
