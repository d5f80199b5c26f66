#include <map>
#include <memory>
#include <optional>
#include <ostream>

#include <troupe/commands/reconnector.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/interrupt.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/program/cli/shell/watched_znode.hpp"
#include "runtime/program/cli/shell/words.hpp"

namespace troupe::cli {
namespace {

struct watching {
  std::string path;
  bool recursive = false;
  std::size_t count = 0;
  bool contents = false;
  std::string after;
  double max_outage_s = unlimited_outage;
};

/// Prints the changes that one session delivers. If that is lost, `request` continues behind them.
void print_feed(feed_wish& request, std::size_t count, std::size_t& printed, workplace& at) {
  const auto feed = at.with.follow(request);
  if (!feed)
    throw not_connected("watching a subtree needs the native protocol; connect to a native port");
  try {
    while ((count == 0 || printed < count) && !at.show.failed()) {
      const auto change = feed->next();
      at.show.told(change);
      if (change.event != "contents" && change.event != "skipped") ++printed;
    }
  } catch (const not_connected&) {
    if (!request.contents && feed->position()) request.after = feed->position();
    throw;
  }
}

/// A subtree's changes, from a stream: they carry data, and survive lost connections.
int follow(const watching& wish, workplace& at) {
  feed_wish ask{wish.path, wish.contents, {}};
  if (!wish.after.empty()) {
    ask.after = read_zxid(wish.after);
    if (!ask.after) {
      at.err << "troupe: \"" << wish.after << "\" is not a zxid such as 0x100000002\n";
      return exit_usage;
    }
  }
  std::size_t printed = 0;
  try {
    reconnector{at, wish.max_outage_s}.persist(
        [&](workplace& here) { print_feed(ask, wish.count, printed, here); });
  } catch (const feed_ended& why) {
    at.err << "troupe: " << wish.path << ": " << why.what() << '\n';
    return exit_refused;
  }
  return exit_ok;
}

/// Prints the events of the current session, and the changes that its watch has missed.
void print_changes(const watching& wish, watched_znode& znode, std::size_t& printed,
                   workplace& at) {
  const auto goes_on = [&] {
    return (wish.count == 0 || printed < wish.count) && !at.show.failed();
  };
  const auto print = [&](const change_seen& event) {
    at.show.change(event);
    if (event.path == wish.path) ++printed;  // a shell may have left other watches
  };
  const auto catch_up = [&] {
    for (const auto& missed : znode.catch_up(at.with.read(exists_op{wish.path, false})))
      if (goes_on()) print(missed);
  };
  catch_up();
  while (goes_on()) {
    const auto seen = at.with.next_change_or_reconnect();
    if (!seen) break;
    if (seen->path.empty())
      catch_up();
    else if (seen->path != wish.path || znode.note(*seen))
      print(*seen);
  }
}

/// Sets a watch in the current session, and prints its events.
int watch_node(const watching& wish, watched_znode& znode, std::size_t& printed, workplace& at) {
  const auto answer = at.with.read(add_watch_op{wish.path, watch_mode::persistent});
  if (answer.error != error_code::ok) return refused(at, wish.path, answer.error);
  int code = exit_ok;
  try {
    print_changes(wish, znode, printed, at);
  } catch (const interrupted&) {
    code = exit_interrupted;
  }
  // A shell's session goes on.
  if (at.in_shell) at.with.read(remove_watches_op{wish.path, watch_selector::persistent});
  return code;
}

int watch(const watching& wish, workplace& at) {
  if (wish.recursive) return follow(wish, at);
  std::size_t printed = 0;
  watched_znode znode{wish.path};
  int code = exit_ok;
  reconnector{at, wish.max_outage_s}.persist(
      [&](workplace& here) { code = watch_node(wish, znode, printed, here); });
  return code;
}

void print_subtree_events(const std::string& path, workplace& at) {
  while (!at.show.failed()) {
    const auto seen = at.with.next_change_or_reconnect();
    if (!seen) break;
    if (seen->path.empty())
      at.err << "troupe: reconnected, and may have missed changes below " << path
             << "; `troupe watch -r` continues without a gap\n";
    else
      at.show.change(*seen);
  }
}

int leave_watch(const std::string& path, watch_mode mode, workplace& at) {
  const auto answer = at.with.read(add_watch_op{path, mode});
  if (answer.error != error_code::ok) return refused(at, path, answer.error);
  if (at.in_shell) {
    at.show.done();
  } else if (mode == watch_mode::persistent) {
    watching wish;
    wish.path = path;
    watched_znode znode{path};
    std::size_t printed = 0;
    print_changes(wish, znode, printed, at);
  } else {
    print_subtree_events(path, at);
  }
  return exit_ok;
}

void add_watch_verb(command_spec& app, const take_job& take) {
  auto wish = std::make_shared<watching>();
  auto& command =
      *app.add_subcommand("watch", "Print the changes of a znode or a subtree, until Ctrl-C");
  command.example("watch /app/mode");
  command.example("watch -r --contents /app");
  command.add_option("PATH", wish->path, "The znode, which need not exist")->required();
  auto* const all = command.add_flag(
      "-r,--recursive", wish->recursive,
      "Watch the whole subtree and print the data; after a reconnect, resume if the server still "
      "keeps the missed changes");
  command.add_option("-n,--count", wish->count, "Exit after this many changes (0: no limit)");
  auto* const contents = command.add_flag("--contents", wish->contents,
                                          "With -r: first print the subtree's current contents");
  command.add_option("--after", wish->after, "With -r: start after this transaction")
      ->type_name("ZXID")
      ->not_empty()
      ->needs(all)
      ->excludes(contents);
  contents->needs(all);
  add_max_outage(command, wish->max_outage_s);
  command.callback([take, wish] { take([wish](workplace& at) { return watch(*wish, at); }); });
}

const std::map<std::string, watch_mode> modes{
    {"persistent", watch_mode::persistent},
    {"persistent_recursive", watch_mode::persistent_recursive}};

void add_standing_watch(command_spec& app, const take_job& take) {
  const auto path = std::make_shared<std::string>();
  const auto mode = std::make_shared<std::string>("persistent_recursive");
  auto& command = *app.add_subcommand(
      "addWatch",
      "Set a persistent watch, and print its events (in `troupe shell`, in the background)");
  command.example("addWatch -m persistent /app");
  command.add_option("PATH", *path, "The znode, which need not exist")->required();
  command
      .add_option("-m,--mode", *mode,
                  "persistent watches the znode and its list of children; persistent_recursive "
                  "(default) watches the whole subtree")
      ->loosely_one_of({"persistent", "persistent_recursive"});
  command.callback([take, path, mode] {
    take([path, mode](workplace& at) { return leave_watch(*path, modes.at(*mode), at); });
  });
}

}  // namespace

void add_watch_verbs(command_spec& app, const take_job& take) {
  add_watch_verb(app, take);
  add_standing_watch(app, take);
}

}  // namespace troupe::cli
