// `troupe inspect`: verifies and describes a data directory.
#include <filesystem>
#include <memory>
#include <ostream>

#include "runtime/cli/backup/commands.hpp"
#include "runtime/cli/backup/support.hpp"
#include "runtime/cli/history/transaction_text.hpp"
#include "runtime/cli/shell/words.hpp"
#include "runtime/offline/inspection.hpp"

namespace troupe::cli::backup {
namespace {

struct inspect_options {
  std::string directory;
  std::string key_file;
  bool transactions = false;
  std::string from, to;  ///< Zxids; empty for the log's start and end.
  std::uint32_t top = 10;
  std::uint32_t depth = 3;
};

void print_transaction(printer& show, const txn& decided, bool is_committed) {
  const auto prefix = history::transaction_prefix(decided, is_committed);
  auto changes = json::array();
  std::string text;
  for (const auto& change : decided.changes) {
    changes.push_back(history::change_json(change));
    text += prefix + history::change_text(changes.back()) + history::user_text(decided) + '\n';
  }
  auto object = history::transaction_json(decided);
  object["committed"] = is_committed;
  object["changes"] = std::move(changes);
  show.record(json_line(object), text.empty() ? prefix + "no change\n" : text);
}

/// A single server commits its whole log at the next start.
zxid last_committed(const offline::stored_history& history) {
  return history.epochs().shared ? history.log().committed : history.log().last.zxid;
}

int print_transactions(const offline::stored_history& history, const inspect_options& options,
                       standalone_workplace& at) {
  const auto from = read_zxid(options.from).value_or(zxid{});
  const auto to = read_zxid(options.to).value_or(history.log().last.zxid);
  if (!options.from.empty() && history.log_after() != zxid{} && from <= history.log_after())
    at.err << "troupe: earlier transactions are not in the log, which begins after "
           << to_string(history.log_after()) << '\n';
  const auto print = [&](const txn& decided) -> result<bool> {
    if (decided.zxid > to) return false;
    print_transaction(at.show, decided, decided.zxid <= last_committed(history));
    return !at.show.failed();
  };
  if (const auto bad = history.read_log({from.value == 0 ? 0 : from.value - 1}, print))
    throw_failure(*bad);
  return exit_ok;
}

int print_directory(const offline::stored_history& history, const inspect_options& options,
                    standalone_workplace& at) {
  const auto tree = value_or_throw(offline::stored_tree::load(history));
  const auto check = offline::check_whole_history(history);
  const auto& state = tree.state();
  json summary{{"data_dir", options.directory},
               {"server", history.identity().server.value},
               {"ensemble_member", history.epochs().shared},
               {"epoch", history.epochs().current},
               {"clean_stop", history.stopped_cleanly()},
               {"last_zxid", to_string(tree.last())},
               {"committed_zxid", to_string(last_committed(history))},
               {"log_after_zxid", to_string(history.log_after())},
               {"log_segments", history.log().segments.size()},
               {"transactions", check.transactions},
               {"znodes", state.nodes().size()},
               {"ephemerals", state.ephemeral_count()},
               {"sessions", state.sessions().size()},
               {"valid", check.corruption.empty()}};

  auto snapshots = json::array(), subtrees = json::array();
  for (const auto& snapshot : history.snapshots()) {
    snapshots.push_back({{"zxid", to_string(snapshot.at)},
                         {"bytes", snapshot.file_bytes},
                         {"encrypted", snapshot.encrypted},
                         {"valid", snapshot.corruption.empty()}});
  }
  for (const auto& subtree : offline::largest_subtrees(state, options.top, options.depth)) {
    subtrees.push_back(
        {{"path", subtree.path}, {"znodes", subtree.znodes}, {"data_bytes", subtree.data_bytes}});
  }
  const auto text = summary_text(summary) + table_text("Snapshots", snapshots) +
                    table_text("Largest subtrees", subtrees);
  summary["snapshots"] = std::move(snapshots);
  summary["largest_subtrees"] = std::move(subtrees);
  summary["corruption"] = check.corruption;
  at.show.record(json_line(summary), text);

  for (const auto& message : check.corruption)
    at.err << "troupe: " << harmless(message) << "\n";
  if (!check.corruption.empty()) {
    at.err << "troupe: the server needs only its newest valid snapshot and the log after it, so it "
              "can still start; if a file is corrupt, check the disk\n";
  }
  return check.corruption.empty() ? exit_ok : exit_failure;
}

int inspect_directory(const inspect_options& options, standalone_workplace& at) {
  std::error_code ignored;
  if (std::filesystem::is_regular_file(options.directory, ignored))
    throw_failure({options.directory + " is a file; check a backup with 'troupe backup verify'"});
  if (offline::is_in_use(options.directory)) {
    throw_failure({"a server is using " + options.directory +
                   ", so its files are changing; stop the server, or use 'troupe backup save'"});
  }
  const auto history = value_or_throw(offline::stored_history::open(
      options.directory, value_or_throw(offline::read_keys(options.key_file))));
  const bool wants_log = options.transactions || !options.from.empty() || !options.to.empty();
  return wants_log ? print_transactions(history, options, at)
                   : print_directory(history, options, at);
}

std::string zxid_argument_problem(const std::string& word) {
  return read_zxid(word) ? "" : "write a zxid such as 0x100000007";
}

}  // namespace

void declare_inspect(command_spec& program, const runners& run) {
  const auto options = std::make_shared<inspect_options>();
  auto& command =
      *program.add_subcommand("inspect", "Verify and describe the data of a stopped server");
  command.example("inspect /var/lib/troupe");
  add_file_name(command, "DIR", options->directory, "The data directory; it is only read")
      ->required();
  add_key_file(command, options->key_file);
  command.add_option("--top", options->top, "Show at most this many of the largest subtrees")
      ->between(0, 1'000'000)
      ->show_default();
  command
      .add_option("--depth", options->depth, "The maximum depth of the subtrees that --top shows")
      ->between(1, 100)
      ->show_default();
  command.add_flag(
      "--transactions", options->transactions,
      "Print the transaction log instead of the summary; --json includes data and ACLs");
  command.add_option("--from", options->from, "Print the log from this transaction on")
      ->type_name("ZXID")
      ->check(zxid_argument_problem);
  command.add_option("--to", options->to, "Print the log up to this transaction")
      ->type_name("ZXID")
      ->check(zxid_argument_problem);
  command.callback([options, run] {
    const auto to = read_zxid(options->to);
    if (to && *to < read_zxid(options->from).value_or(zxid{}))
      throw usage_error("--to", "this zxid is before --from; swap the two values");
    run.offline("inspect",
                [&](standalone_workplace& at) { return inspect_directory(*options, at); });
  });
}

}  // namespace troupe::cli::backup
