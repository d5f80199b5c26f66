package troupe;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The contents of a mirror, and the effect of a transaction on them. An update has the new states
 * by path, and null for a deleted znode. This class does no I/O.
 */
final class Subtree {
  final Map<String, Mirror.Znode> znodes = new HashMap<>();
  private final String root;

  Subtree(String root) {
    this.root = root;
  }

  static String parentOf(String path) {
    return path.substring(0, Math.max(path.lastIndexOf('/'), 1));
  }

  /** Returns the update of a transaction, or null if only a new read can tell it. */
  SortedMap<String, Mirror.Znode> stage(List<Watch.Event> events) {
    var update = new TreeMap<String, Mirror.Znode>();
    for (Watch.Event event : events) {
      String path = event.path();
      Mirror.Znode known = update.getOrDefault(path, znodes.get(path));
      if (event.type().equals("skipped")) {
        if (known != null) return null; // The caller has lost access.
      } else if (event.type().equals("acl_changed")) {
        // A stream omits the changes of a znode while the caller may not read it.
        if (known == null || event.stat().aversion() != known.stat().aversion() + 1) return null;
        update.put(path, new Mirror.Znode(known.data(), event.stat()));
      } else {
        String parent = parentOf(path);
        boolean fits = !event.type().equals("created") ? known != null
            : known == null
                && (path.equals(root) || update.getOrDefault(parent, znodes.get(parent)) != null);
        if (!fits) return null;
        update.put(path,
            event.type().equals("deleted") ? null : new Mirror.Znode(event.data(), event.stat()));
      }
    }
    return update;
  }

  /** Returns the differences: deletions with children first, then the rest with parents first. */
  List<Watch.Event> commit(SortedMap<String, Mirror.Znode> update, long zxid) {
    var events = new ArrayList<Watch.Event>();
    update.forEach((path, next) -> {
      Mirror.Znode old = znodes.get(path);
      if (old != null && (next == null || !next.stat().czxid().equals(old.stat().czxid()))) {
        znodes.remove(path);
        events.add(new Watch.Event("deleted", path, zxid, new byte[0], null));
      }
    });
    Collections.reverse(events);
    update.forEach((path, next) -> {
      if (next == null) return;
      Mirror.Znode old = znodes.put(path, next);
      if (old == null || !old.stat().mzxid().equals(next.stat().mzxid())) {
        String type = old == null ? "created" : "data_changed";
        events.add(new Watch.Event(type, path, zxid, next.data(), next.stat()));
      }
    });
    return events;
  }
}
