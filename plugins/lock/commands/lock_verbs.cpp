#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <system_error>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/held_command.hpp>
#include <troupe/commands/plugin.hpp>
#include <troupe/commands/reconnector.hpp>
#include <troupe/commands/times.hpp>
#include <troupe/commands/values.hpp>
#include <troupe/commands/waiting.hpp>

#include "commands/lock_calls.hpp"
#include "commands/lock_list.hpp"
#include "commands/lock_names.hpp"
#include "commands/term_output.hpp"

namespace troupe::cli {
namespace {

/// How long a command has to end when its lock is lost.
constexpr int grace_ms = 5'000;

struct lock_wish {
  std::string path, mount;
  std::string kind = "exclusive";
  double wait_s = -1, max_outage_s = unlimited_outage;
  std::string owner;
  value_source data;
  std::uint64_t revoke = 0;  ///< a token; 0: none
  bool force = false;
  std::vector<std::string> command;
  std::string script;     ///< The value of `-c`.
  std::size_t count = 0;  ///< of news to observe; 0: for ever
};

const std::map<std::string, client::lock_kind> kinds{{"exclusive", client::lock_kind::exclusive},
                                                     {"write", client::lock_kind::write},
                                                     {"read", client::lock_kind::read},
                                                     {"leader", client::lock_kind::leader}};

std::string word_for(locks::lock_kind kind) {
  return std::string{name_of(kind).empty() ? "unknown" : name_of(kind)};
}

milliseconds milliseconds_of(double seconds) {
  return milliseconds{static_cast<std::int64_t>(seconds * 1000)};
}

int print_refusal(workplace& at, const std::string& path, std::string kind,
                  const std::string& text) {
  std::ranges::replace(kind, '_', ' ');
  const auto words = text.empty()       ? kind
                     : kind == "failed" ? text
                                        : formatted("{}: {}", kind, text);
  at.err << "troupe: " << harmless(path) << ": " << harmless(words) << '\n';
  return exit_refused;
}

int refused(workplace& at, const std::string& path, const call_error& error) {
  if (error.is(client::fault::refused)) return print_refusal(at, path, error.code, error.message);
  return print_refusal(at, path, "failed", failure_text(error));
}

int print_claims(const lock_wish& wish, lock_calls& door, workplace& at, bool may_be_polled) {
  const auto got = door.call(locks::claims{wish.path});
  if (!got) return refused(at, wish.path, got.error());
  std::vector<std::vector<std::string>> all;
  for (const auto& one : got->claims) {
    const auto since = one.since.value_or(std::chrono::system_clock::time_point{});
    all.push_back({one.ghost   ? "ghost"
                   : one.holds ? "holds"
                               : "waits",
                   word_for(one.kind),
                   utc_text(std::chrono::floor<milliseconds>(since.time_since_epoch()).count()),
                   std::to_string(one.token), to_string(session_id{one.session}),
                   one.native ? "native" : "plain", one.data, one.node});
  }
  at.show.lines("claims", {"state", "kind", "since", "token", "session", "client", "data", "node"},
                all);
  if (all.empty()) report_free_lock(at, door.mount(), wish.path, may_be_polled);
  return exit_ok;
}

int show_claims(const lock_wish& wish, lock_calls& door, workplace& at) {
  return print_claims(wish, door, at, false);
}

int revoke(const lock_wish& wish, lock_calls& door, workplace& at) {
  const auto grace = wish.wait_s < 0 ? milliseconds{0} : milliseconds_of(wish.wait_s);
  const wait_notice notice{at.err, formatted("the holder of {} to release it", wish.path)};
  const auto revoked = door.call(locks::revoke{wish.path, wish.revoke, wish.force, grace});
  if (!revoked) return refused(at, wish.path, revoked.error());
  if (!wish.force && grace == milliseconds{0})
    at.err << "troupe: this only asks the holder of " << harmless(wish.path)
           << " to release it; add --force to take the lock away\n";
  at.show.done();
  return exit_ok;
}

std::string describe_held_lock(const std::string& path, lock_calls& calls) {
  constexpr std::size_t max_data_bytes = 80;
  auto text = "the lock " + path;
  const auto listed = calls.call(locks::claims{path});
  if (!listed) return text;
  std::size_t holders = 0;
  for (const auto& claim : listed->claims) {
    if (!claim.holds || ++holders > 1) continue;
    text += ", held by session " + to_string(session_id{claim.session});
    if (!claim.data.empty()) text += formatted(" ({})", claim.data.substr(0, max_data_bytes));
  }
  return holders > 1 ? formatted("{} and {} more", text, holders - 1) : text;
}

/// Lists the tokens of all enclosing `troupe lock` commands, separated by spaces.
constexpr const char* enclosing_variable = "TROUPE_LOCK_ENCLOSING";

std::string enclosing_tokens() {
  const char* const tokens = std::getenv(enclosing_variable);
  return tokens != nullptr ? tokens : "";
}

/// Whether a `troupe lock` that has started this process, at any depth, still holds the lock.
bool is_held_by_ancestor(const std::string& path, lock_calls& calls) {
  const auto enclosing = enclosing_tokens();
  if (enclosing.empty()) return false;
  const auto tokens = split(enclosing, " ");
  const auto listed = calls.call(locks::claims{path});
  return listed && std::ranges::any_of(listed->claims, [&](const auto& claim) {
           return claim.holds && std::ranges::count(tokens, std::to_string(claim.token)) > 0;
         });
}

int hold(const lock_wish& wish, lock_calls& door, workplace& at) {
  // An ancestor releases the lock only after this process has ended, so waiting cannot help. A
  // reader inside a reader still gets the lock, unless a writer is queued between the two.
  const bool is_nested = is_held_by_ancestor(wish.path, door);
  const auto wait = wish.wait_s < 0 ? milliseconds{-1} : milliseconds_of(wish.wait_s);
  const client::lock_terms terms{is_nested ? milliseconds{0} : wait, wish.owner,
                                 read_optional_value(wish.data, at.err)};
  const auto got = [&] {
    const wait_notice notice{at.err, [&] { return describe_held_lock(wish.path, door); }};
    return door.acquire({wish.path, kinds.at(wish.kind)}, terms);
  }();
  if (is_nested && got.why.what == client::lock_fault::busy)
    return print_refusal(at, wish.path, "deadlock",
                         "an enclosing `troupe lock` holds this lock until this command has ended; "
                         "remove the inner `troupe lock`");
  if (!got.why.ok())
    return print_refusal(at, wish.path, std::string{to_string(got.why.what)}, got.why.text);
  const auto token = got.got->token();
  const auto signature = door.call(locks::sign_token{wish.path, token.value});
  held_outcome done;
  try {
    done = run_held(wish.command,
                    {{"TROUPE_LOCK_PATH", wish.path},
                     {"TROUPE_LOCK_TOKEN", std::to_string(token.value)},
                     {enclosing_variable, formatted("{} {}", token.value, enclosing_tokens())},
                     {"TROUPE_LOCK_SIGNED_TOKEN", signature ? signature->signed_token : ""}},
                    got.got->lost(), grace_ms);
  } catch (const std::system_error& problem) {
    at.err << "troupe: the command could not be run: " << problem.what()
           << "; check the command and the process limits\n";
    return 126;
  }
  if (!done.lost) return done.code;
  at.err << "troupe: the lock " << wish.path
         << " was lost, and the command was ended: " << got.got->why_lost()
         << "; check the command's work before you run it again\n";
  return exit_unreachable;
}

int lock(const lock_wish& wish, lock_calls& door, workplace& at) {
  if (wish.revoke != 0) return revoke(wish, door, at);
  if (!wish.command.empty()) return hold(wish, door, at);
  const bool is_verb = wish.path.ends_with("/list") || wish.path.ends_with("/ls");
  const int code = print_claims(wish, door, at, !is_verb);
  if (code == exit_ok && ::isatty(STDERR_FILENO) != 0)
    at.err << "troupe: no lock was acquired; to hold it while a command runs, add `-- COMMAND`\n";
  return code;
}

int observe(const lock_wish& wish, lock_calls& first, workplace& at) {
  // A Ctrl-C between two calls stays pending, and cancels the next call.
  std::optional<ending_signals> pending;
  if (at.in_shell) pending.emplace();
  reconnector sessions{at, wish.max_outage_s};
  locks::observe_result known{.version = -1};
  for (std::size_t i = 0; (wish.count == 0 || i < wish.count) && !at.show.failed(); ++i) {
    call_result<locks::observe_result> now{known};
    sessions.persist([&](workplace& here) {
      now = lock_calls{here.with.native(), first.mount()}.observe(wish.path, known);
    });
    if (!now) return refused(at, wish.path, now.error());
    const std::string event = now->token == known.token ? "proclaimed" : "elected";
    at.show.record(term_as_json(event, wish.path, *now), term_as_text(event, wish.path, *now));
    known = *std::move(now);
  }
  return exit_ok;
}

/// The job that does `work`, if the wish is about a lock.
job at_door(const std::shared_ptr<lock_wish>& wish,
            int (*work)(const lock_wish&, lock_calls&, workplace&)) {
  return [wish, work](workplace& at) {
    const auto address =
        resolve_lock(wish->path, wish->mount, at.with.mounts());
    if (!address) {
      at.err << "troupe: " << address.error().message << '\n';
      return wish->path.starts_with('/') ? exit_refused : exit_usage;
    }
    wish->path = address->path;
    lock_calls door{at.with.native(), address->mount};
    return work(*wish, door, at);
  };
}

std::vector<std::string> lock_names(session& with, const std::vector<std::string>& given) {
  const auto mount = lock_mount({}, with.mounts());
  if (!given.empty() || !mount) return {};
  return with.read(get_children_op{*mount}).names.to_vector();
}

void add_mount(command_spec& command, lock_wish& wish) {
  command.add_option("--mount", wish.mount, "The component or its mount, if it is not the default");
  command.complete_with(lock_names);
}

constexpr const char* lock_footer =
    "The exit code is that of COMMAND, 128 + N if signal N kills it, 127 if it is not found, 3 if "
    "the lock is refused or held by an enclosing `troupe lock`, and 4 if it is lost. If the mount "
    "has a signing key, COMMAND also gets "
    "TROUPE_LOCK_SIGNED_TOKEN, except for a read lock. COMMAND keeps the terminal, with Ctrl-C and "
    "Ctrl-Z.\n\n"
    "A supervisor process tracks the descendants of COMMAND, including daemons. If the lock is "
    "lost, all get SIGTERM, and SIGKILL after 5 seconds. If COMMAND exits normally, the lock is "
    "held until its last background process ends, except for those that have started a session of "
    "their own (setsid), which keep running.\n\n"
    "If troupe gets SIGHUP, SIGINT, SIGQUIT or SIGTERM, it forwards the signal and keeps the lock "
    "until COMMAND exits. While waiting, it leaves the queue, which can take up to --timeout. If "
    "COMMAND exits after such a signal, or is killed, the descendants are ended as for a lost "
    "lock. If troupe gets SIGKILL, all get SIGKILL, and the lock ends when the session expires.\n\n"
    "Work can outlive the lock if the supervisor is killed, if troupe is stopped (SIGSTOP), if it "
    "may not signal a process (sudo) or cannot find it (no /proc), or if the work runs in a "
    "service manager, a container engine or another host. Protect writes with the token, as "
    "`troupe multi guard` does.";

constexpr const char* observe_footer =
    "Each line has the event (elected or proclaimed), the path, the token, the session and the "
    "data. JSON output adds the field node. An overrun line or field means that terms may have "
    "been missed. A term that ended before the server read it has no session or data. The end of "
    "a term is not reported; `troupe locks show` shows the current leader.";

/// The options of flock(1).
void add_flock_options(command_spec& command, lock_wish& wish) {
  auto* const wait = command.get_option("--wait");
  auto* const short_wait = command.add_option("-w", wish.wait_s, "The same as --wait");
  short_wait->seconds()->or_unlimited()->excludes(wait)->only_before_program();
  command.add_flag_callback(
             "-n", [&wish] { wish.wait_s = 0; }, "The same as --wait 0")
      ->excludes(wait)
      ->excludes(short_wait)
      ->only_before_program();
  command.add_option("-c", wish.script, "Run this text with /bin/sh -c, instead of COMMAND")
      ->not_empty()
      ->excludes(command.get_option("COMMAND"))
      ->only_before_program();
}

/// Without these rules, `troupe lock NAME --wait 1m && work` would list the holder and succeed.
void add_lock_rules(command_spec& command) {
  auto* const program = command.get_option("COMMAND");
  auto* const script = command.get_option("-c");
  auto* const token = command.get_option("--revoke");
  token->excludes(program)->excludes(script);
  command.get_option("--force")->needs(token);
  for (const char* const name : {"--wait", "-w", "-n"})
    command.get_option(name)->needs_one_of({program, script, token});
  for (const char* const name : {"--kind", "--owner", "--data", "--file"})
    command.get_option(name)->needs_one_of({program, script});
}

void add_lock(command_spec& app, const take_job& take) {
  const auto wish = std::make_shared<lock_wish>();
  auto& command = *app.add_subcommand(
      "lock", "Run a command under a lock, or list the lock's holders and waiters");
  command.example("lock backup --wait 5m -- ./backup.sh");
  command.example("lock backup");
  command.add_option("PATH", wish->path, "The lock: a name below the mount, or a full path")
      ->required();
  command.add_program(
      "COMMAND", wish->command,
      "The command to run. Its environment has TROUPE_LOCK_TOKEN and TROUPE_LOCK_PATH");
  add_mount(command, *wish);
  command
      .add_option("--kind", wish->kind,
                  "The kind of lock: exclusive (default), write, read or leader")
      ->one_of({"exclusive", "write", "read", "leader"});
  command
      .add_option("--wait", wish->wait_s,
                  "How long to wait for the lock; 0 does not wait (default: no "
                  "limit). With --force: how long the holder has to release it (default: 0)")
      ->seconds()
      ->or_unlimited();
  command.add_option("--owner", wish->owner,
                     "The owner's name, to tell several holders in one session apart");
  add_value(command, "--data", wish->data, "Text that other clients see in the list of holders");
  command
      .add_option("--revoke", wish->revoke, "Ask the holder with this token to release the lock")
      ->type_name("TOKEN")
      ->positive();
  command.add_flag("--force", wish->force,
                   "With --revoke: release the lock even if the holder does not");
  add_flock_options(command, *wish);
  add_lock_rules(command);
  command.footer(lock_footer);
  command.callback([take, wish, &command] {
    const bool has_wait =
        command.get_option("--wait")->given() || command.get_option("-w")->given();
    if (wish->revoke != 0 && has_wait && wish->wait_s < 0)
      throw usage_error("--wait", "with --revoke, it needs a limit; write a duration such as 1m");
    if (command.get_option("-c")->given()) wish->command = {"/bin/sh", "-c", wish->script};
    take(at_door(wish, lock));
  });
}

void add_locks(command_spec& app, const take_job& take) {
  const auto wish = std::make_shared<lock_wish>();
  const auto has_subcommand = std::make_shared<bool>(false);
  const job list_all = [wish](workplace& at) { return list_locks(at, wish->path, wish->mount); };
  auto& command = *app.add_subcommand("locks", "List the locks, semaphores and elections in use");
  command.example("locks");
  command.callback([take, has_subcommand, list_all] {
    if (!*has_subcommand) take(list_all);
  });
  const auto add = [&](const char* name, const char* summary, const job& work) -> command_spec& {
    auto& added = *command.add_subcommand(name, summary);
    add_mount(added, *wish);
    return *added.callback([take, has_subcommand, work] {
      *has_subcommand = true;
      take(work);
    });
  };
  add("list", "List the locks in use, with their numbers of holders and waiters", list_all)
      .example("locks list jobs")
      ->add_option("PATH", wish->path, "Only the locks at and below this name or full path");
  add("show", "List one lock's holders and waiters", at_door(wish, show_claims))
      .example("locks show backup")
      ->add_option("PATH", wish->path, "The lock: a name below the mount, or a full path")
      ->required();
}

void add_observe(command_spec& app, const take_job& take) {
  const auto wish = std::make_shared<lock_wish>();
  auto& command = *app.add_subcommand(
      "observe", "Print an election's leaders and the values they publish, until Ctrl-C");
  command.example("observe scheduler");
  command.footer(observe_footer);
  command.add_option("PATH", wish->path, "The election: a name below the mount, or a full path")
      ->required();
  add_mount(command, *wish);
  command.add_option("-n,--count", wish->count, "Exit after this many events (0: no limit)");
  add_max_outage(command, wish->max_outage_s);
  command.callback([take, wish] { take(at_door(wish, observe)); });
}

void add_lock_suggestions(command_spec& root) {
  root.suggest("lock", {"flock", "mutex", "locks acquire"});
  root.suggest("lock --kind read", {"-s", "--shared"});
  root.suggest("lock --kind exclusive", {"-x", "-e", "--exclusive"});
  root.suggest("lock --kind leader", {"elect", "election", "campaign"});
  root.suggest("lock --wait 0", {"--nonblock", "--nb", "--no-wait", "--try", "-try"});
  root.suggest("lock -c TEXT", {"--command", "-shell"});
  root.suggest("lock --revoke TOKEN",
               {"unlock", "-u", "--unlock", "locks release", "locks delete"});
  root.suggest("lock --timeout DURATION", {"--ttl"});
  root.suggest("observe", {"leader", "elect -l", "elect --listen"});
}

void add_lock_verbs(command_host& host) {
  add_lock(host.root, host.take);
  add_locks(host.root, host.take);
  add_observe(host.root, host.take);
  add_lock_suggestions(host.root);
}

}  // namespace
}  // namespace troupe::cli

TROUPE_COMMANDS(troupe::cli::add_lock_verbs)
