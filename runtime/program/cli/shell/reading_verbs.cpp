#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/waiting.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {
namespace {

/// The options that several of these commands have.
struct reading {
  std::string path = "/";
  bool stat = false;
  bool watch = false;
  bool recursive = false;
  bool raw = false;
  double max_wait_s = -1;
};
using shared_reading = std::shared_ptr<reading>;

/// Declares a command with a path, and says what it does.
command_spec& add(command_spec& app, const take_job& take, const char* name, const char* summary,
                  const shared_reading& wish, int (*run)(const reading&, workplace&)) {
  auto& command = *app.add_subcommand(name, summary);
  command.callback(
      [take, wish, run] { take([wish, run](workplace& at) { return run(*wish, at); }); });
  return command;
}

void add_path(command_spec& command, const shared_reading& wish, bool required = true) {
  command.add_option("PATH", wish->path, required ? "The znode" : "The znode (default: /)")
      ->required(required);
}
void add_stat(command_spec& command, const shared_reading& wish) {
  command.add_flag("-s,--stat", wish->stat, "Also show the znode's versions, times and sizes");
}
void add_watch(command_spec& command, const shared_reading& wish) {
  command.add_flag("-w,--watch", wish->watch,
                   "Wait for the next change, and print it. In `troupe shell`, the command "
                   "returns at once, and the change is printed later");
  add_duration(command, "--max-wait", wish->max_wait_s,
               "With -w, outside the shell: exit with 3 if nothing changes in this time")
      ->needs(command.get_option("--watch"))
      ->check([](const std::string&) {
        if (!this_invocation().is_shell) return std::string{};
        // The parser would report a returned reason as a duration that is out of range.
        throw usage_error{"--max-wait: the shell prints the change whenever it comes; leave out "
                          "this option, or run the command outside the shell"};
      });
}

/// What `-w` adds.
int then_wait(const reading& wish, workplace& at) {
  if (!wish.watch || at.in_shell) return exit_ok;
  std::optional<milliseconds> limit;
  if (wish.max_wait_s >= 0) limit = milliseconds{to_milliseconds(wish.max_wait_s)};
  const wait_notice notice{at.err, "a change of " + wish.path};
  const auto seen = at.with.next_change(limit);
  if (seen) at.show.change(*seen);
  if (seen || !limit) return exit_ok;
  at.err << "troupe: " << harmless(wish.path) << " has not changed within --max-wait\n";
  return exit_refused;
}

const stat* shown(const reading& wish, const read_result& answer) {
  return wish.stat ? &answer.stat : nullptr;
}

int get(const reading& wish, workplace& at) {
  const auto answer = at.with.read(get_data_op{wish.path, wish.watch});
  if (answer.error != error_code::ok) return refused(at, wish.path, answer.error);
  const bool is_exact =
      wish.raw || (!wish.stat && !wish.watch && prints_exact_bytes(answer.data.view()));
  if (is_exact && !this_invocation().prints_json) {
    at.show.record("", std::string{answer.data.view()});
    return exit_ok;
  }
  at.show.node(wish.path, answer.data, shown(wish, answer));
  return then_wait(wish, at);
}

int stat_of(const reading& wish, workplace& at) {
  const auto answer = at.with.read(exists_op{wish.path, wish.watch});
  if (answer.error != error_code::ok) {
    // Its creation can be waited for.
    const auto code = refused(at, wish.path, answer.error);
    return wish.watch && answer.error == error_code::no_node ? then_wait(wish, at) : code;
  }
  at.show.facts(wish.path, answer.stat);
  return then_wait(wish, at);
}

int list(const reading& wish, workplace& at) {
  if (wish.recursive)
    return walk(at, wish.path, [&](const std::string& path, std::size_t) {
      at.show.descendant(path, 0);
      return exit_ok;
    });
  const auto answer = at.with.read(get_children_op{wish.path, wish.watch});
  if (answer.error != error_code::ok) return refused(at, wish.path, answer.error);
  auto names = answer.names.to_vector();
  std::sort(names.begin(), names.end());
  at.show.names(wish.path, names, shown(wish, answer));
  return then_wait(wish, at);
}

int draw_tree(const reading& wish, workplace& at) {
  return walk(at, wish.path, [&](const std::string& path, std::size_t level) {
    at.show.descendant(path, level);
    return exit_ok;
  });
}

int count(const reading& wish, workplace& at) {
  const auto answer = at.with.read(get_all_children_number_op{wish.path});
  if (answer.error != error_code::ok) return refused(at, wish.path, answer.error);
  at.show.number("descendants", answer.number);
  return exit_ok;
}

int ephemerals(const reading& wish, workplace& at) {
  const auto answer = at.with.read(get_ephemerals_op{wish.path});
  if (answer.error != error_code::ok) return refused(at, wish.path, answer.error);
  auto paths = answer.names.to_vector();
  std::sort(paths.begin(), paths.end());
  at.show.names(wish.path, paths, nullptr);
  return exit_ok;
}

}  // namespace

void add_reading_verbs(command_spec& app, const take_job& take) {
  const auto wish = std::make_shared<reading>();
  auto& get_command = add(app, take, "get", "Print a znode's data", wish, get);
  get_command.example("get /app/mode");
  add_path(get_command, wish);
  add_stat(get_command, wish);
  add_watch(get_command, wish);
  get_command.add_flag("--raw", wish->raw, "Add no line break, even if the data is text")
      ->excludes(get_command.get_option("--stat"))
      ->excludes(get_command.get_option("--watch"));

  auto& stat_command =
      add(app, take, "stat", "Show a znode's versions, times and sizes", wish, stat_of);
  stat_command.example("stat /app/mode");
  add_path(stat_command, wish);
  add_watch(stat_command, wish);

  auto& list_command = add(app, take, "ls", "List a znode's children", wish, list);
  list_command.example("ls /app");
  add_path(list_command, wish, false);
  add_stat(list_command, wish);
  add_watch(list_command, wish);
  list_command.add_flag("-R,--recursive", wish->recursive, "List the paths of the subtree")
      ->excludes(list_command.get_option("--stat"))
      ->excludes(list_command.get_option("--watch"));

  auto& tree_command =
      add(app, take, "tree", "Print a subtree as an indented list", wish, draw_tree);
  tree_command.example("tree /app");
  add_path(tree_command, wish, false);

  auto& count_command = add(app, take, "count", "Count a znode's descendants", wish, count);
  count_command.example("count /app");
  count_command.alias("getAllChildrenNumber");
  add_path(count_command, wish, false);

  auto& mine =
      add(app, take, "ephemerals", "List this session's ephemeral znodes", wish, ephemerals);
  mine.example("ephemerals /app");
  mine.alias("getEphemerals");
  mine.add_option("PREFIX", wish->path, "List only the paths that start with this text");
}

}  // namespace troupe::cli
