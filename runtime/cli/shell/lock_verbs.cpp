#include <algorithm>
#include <map>
#include <memory>
#include <ostream>
#include <string>
#include <system_error>
#include <utility>

#include <CLI/CLI.hpp>

#include "runtime/cli/commands.hpp"
#include "runtime/cli/held_command.hpp"
#include "runtime/cli/shell/times.hpp"
#include "runtime/cli/shell/verbs.hpp"

namespace troupe::cli {
namespace {

/// How long a command has to end when its lock is lost.
constexpr int grace_ms = 5'000;

struct lock_wish {
  std::string path, mount;
  std::string kind = "exclusive";
  double wait_s = -1;
  std::string owner, data;
  std::uint64_t revoke = 0;  ///< a token; 0: none
  bool force = false;
  std::vector<std::string> command;
  std::size_t count = 0;  ///< of news to observe; 0: for ever
};

const std::map<std::string, client::lock_kind> kinds{{"exclusive", client::lock_kind::exclusive},
                                                     {"write", client::lock_kind::write},
                                                     {"read", client::lock_kind::read},
                                                     {"leader", client::lock_kind::leader}};

std::string word_for(client::lock_kind kind) {
  for (const auto& [word, one] : kinds)
    if (one == kind) return word;
  return "unknown";
}

milliseconds milliseconds_of(double seconds) {
  return milliseconds{static_cast<std::int64_t>(seconds * 1000)};
}

/// The first node of the path, unless it is said.
std::string mount_of(const lock_wish& wish) {
  return wish.mount.empty() ? wish.path.substr(0, wish.path.find('/', 1)) : wish.mount;
}

int refused(workplace& at, const std::string& path, const client::lock_problem& why) {
  std::string words{to_string(why.what)};
  if (why.what == client::lock_fault::failed && !why.text.empty())
    words = why.text;
  else if (!why.text.empty())
    words += ": " + why.text;
  at.err << "troupe: " << path << ": " << words << '\n';
  return exit_refused;
}

int show_claims(const lock_wish& wish, lock_door& door, workplace& at) {
  const auto got = door.claims(mount_of(wish), wish.path);
  if (!got.why.ok()) return refused(at, wish.path, got.why);
  std::vector<std::vector<std::string>> all;
  for (const auto& one : got.claims)
    all.push_back({one.ghost   ? "ghost"
                   : one.holds ? "holds"
                               : "waits",
                   word_for(one.kind), utc_text(one.since_ms), std::to_string(one.token.value),
                   to_string(one.session), one.native ? "native" : "plain", one.data, one.node});
  at.show.lines("claims", {"state", "kind", "since", "token", "session", "client", "data", "node"},
                all);
  return exit_ok;
}

int revoke(const lock_wish& wish, lock_door& door, workplace& at) {
  const auto why = door.revoke(mount_of(wish), wish.path, zxid{wish.revoke}, wish.force,
                               wish.wait_s < 0 ? milliseconds{0} : milliseconds_of(wish.wait_s));
  if (!why.ok()) return refused(at, wish.path, why);
  at.show.done();
  return exit_ok;
}

int hold(const lock_wish& wish, lock_door& door, workplace& at) {
  const client::lock_terms terms{wish.wait_s < 0 ? milliseconds{-1} : milliseconds_of(wish.wait_s),
                                 wish.owner, wish.data};
  const auto got = door.acquire(mount_of(wish), {wish.path, kinds.at(wish.kind)}, terms);
  if (!got.why.ok()) return refused(at, wish.path, got.why);
  const auto token = got.got->token();
  const auto for_stores = door.sign(mount_of(wish), wish.path, token).text;
  held_outcome done;
  try {
    done = run_held(wish.command,
                    {{"TROUPE_LOCK_PATH", wish.path},
                     {"TROUPE_LOCK_TOKEN", std::to_string(token.value)},
                     {"TROUPE_LOCK_SIGNED_TOKEN", for_stores}},
                    got.got->lost(), grace_ms);
  } catch (const std::system_error& problem) {
    at.err << "troupe: the command could not be run: " << problem.what() << '\n';
    return 126;
  }
  if (!done.lost) return done.code;
  at.err << "troupe: the lock " << wish.path
         << " was lost, and the command was ended: " << got.got->why_lost() << '\n';
  return exit_unreachable;
}

int lock(const lock_wish& wish, lock_door& door, workplace& at) {
  if (wish.revoke != 0) return revoke(wish, door, at);
  return wish.command.empty() ? show_claims(wish, door, at) : hold(wish, door, at);
}

int observe(const lock_wish& wish, lock_door& door, workplace& at) {
  client::leadership known;
  for (std::size_t i = 0; (wish.count == 0 || i < wish.count) && !at.show.failed(); ++i) {
    auto now = door.observe(mount_of(wish), wish.path, known);
    if (!now.why.ok()) return refused(at, wish.path, now.why);
    at.show.leader(now.token == known.token ? "proclaimed" : "elected", wish.path, now);
    known = std::move(now);
  }
  return exit_ok;
}

/// The job that does `work`, if the wish is about a lock.
job at_door(const std::shared_ptr<lock_wish>& wish,
            int (*work)(const lock_wish&, lock_door&, workplace&)) {
  return [wish, work](workplace& at) {
    auto* const door = at.with.locks();
    if (door == nullptr) throw not_connected("locks need the native protocol");
    if (wish->path.starts_with('/')) return work(*wish, *door, at);
    at.err << "troupe: \"" << wish->path
           << "\" is not the path of a lock, such as /locks/printer\n";
    return exit_usage;
  };
}

void add_mount(CLI::App& command, lock_wish& wish) {
  command.add_option("--mount", wish.mount, "Of the recipe (default: the first part of PATH)");
}

void add_lock(CLI::App& app, const take_job& take) {
  const auto wish = std::make_shared<lock_wish>();
  auto& command = *app.add_subcommand(
      "lock", "Run a command while a lock is held; without one, show who holds it and who waits");
  command.add_option("PATH", wish->path, "Of the lock, below a mount of recipe.lock")->required();
  command
      .add_option("COMMAND", wish->command,
                  "Behind `--`; gets TROUPE_LOCK_TOKEN and TROUPE_LOCK_PATH")
      ->take_all()
      ->allow_extra_args(false);  // see `take_held_command`
  add_mount(command, *wish);
  command.add_option("--kind", wish->kind, "exclusive, write, read or leader")
      ->check(CLI::IsMember({"exclusive", "write", "read", "leader"}));
  command.add_option(
      "--wait", wish->wait_s,
      "Seconds for one's turn; 0: not at all (default: for ever). With --force: that the "
      "holder has to give up (default: 0)");
  command.add_option("--owner", wish->owner, "Who asks, within this session");
  command.add_option("--data", wish->data, "For others to read");
  command.add_option("--revoke", wish->revoke, "Ask the holder with this token to give up")
      ->type_name("TOKEN")
      ->check(CLI::PositiveNumber);
  command.add_flag("--force", wish->force, "With --revoke: take the lock away");
  command.callback([take, wish] { take(at_door(wish, lock)); });
}

void add_observe(CLI::App& app, const take_job& take) {
  const auto wish = std::make_shared<lock_wish>();
  auto& command = *app.add_subcommand(
      "observe", "Say who leads an election, each next leader and what they proclaim until Ctrl-C");
  command.add_option("PATH", wish->path, "Of the election, below a mount of recipe.lock")
      ->required();
  add_mount(command, *wish);
  command.add_option("-n,--count", wish->count, "End after so many");
  command.callback([take, wish] { take(at_door(wish, observe)); });
}

/// The first word that is neither an option of `app` nor the value of one.
std::string verb_in(const CLI::App& app, const std::vector<std::string>& words) {
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (!words[i].starts_with('-')) return words[i];
    const auto* const option = app.get_option_no_throw(words[i]);
    if (option != nullptr && option->get_items_expected_min() > 0) ++i;
  }
  return {};
}

}  // namespace

void take_held_command(CLI::App& app, std::vector<std::string>& words) {
  const auto mark = std::find(words.begin(), words.end(), "--");
  if (mark == words.end() || verb_in(app, words) != "lock") return;
  if (mark + 1 == words.end())
    throw CLI::ValidationError("troupe: lock", "a COMMAND is missing behind `--`");
  app.get_subcommand("lock")->get_option("COMMAND")->add_result(
      std::vector<std::string>(mark + 1, words.end()));
  words.erase(mark, words.end());
}

void add_lock_verbs(CLI::App& app, const take_job& take) {
  add_lock(app, take);
  add_observe(app, take);
}

}  // namespace troupe::cli
