// `troupe inspect`: verifies and describes a data directory.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <ostream>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/history/transaction_text.hpp"
#include "runtime/program/cli/shell/words.hpp"
#include "runtime/server/offline/inspection.hpp"
#include "runtime/server/offline/restore_source.hpp"

namespace troupe::cli::backup {
namespace {

struct inspect_options {
  std::string directory;
  std::vector<std::string> others;  ///< To compare with `directory`.
  std::string key_file;
  bool transactions = false;
  std::string from, to;  ///< Zxids; empty for the log's start and end.
  std::uint32_t top = 10;
  std::uint32_t depth = 3;

  [[nodiscard]] bool wants_log() const { return transactions || !from.empty() || !to.empty(); }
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

/// Adds what an operator needs to choose among survivors. `rank` sorts as text, and in the order of
/// an election: a longer log of an older epoch ends with transactions that were never committed.
void add_survivor_fields(json& object, const offline::stored_history& history,
                         const offline::stored_tree& stored) {
  const auto ensemble = offline::ensemble_in(history.disk());
  const auto time = offline::last_write_time(stored);
  object["ensemble"] = ensemble != 0 ? json(ensemble_id_text(ensemble)) : json(nullptr);
  object["last_time"] = time.ms > 0 ? json(utc_text(time.ms)) : json(nullptr);
  object["rank"] = hex_number(std::max(history.epochs().current, stored.last().epoch()), 8) + "-" +
                   hex_number(stored.last().value, 16);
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
  add_survivor_fields(summary, history, tree);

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
  const auto text = fields_text(summary) + table_text("Snapshots", snapshots) +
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

result<offline::stored_history> open_stopped(const std::string& directory,
                                             const std::string& key_file) {
  std::error_code ignored;
  if (std::filesystem::is_regular_file(directory, ignored))
    return failure{directory + " is a file; check a backup with 'troupe backup verify'"};
  if (auto bad = offline::check_stopped(directory)) return *bad;
  return offline::stored_history::open(directory, value_or_throw(offline::read_keys(key_file)));
}

std::optional<failure> add_survivor(json& rows, const std::string& directory,
                                    const std::string& key_file) {
  const auto history = open_stopped(directory, key_file);
  if (!history) return history.error();
  const auto stored = offline::stored_tree::load(*history);
  if (!stored) return stored.error();
  json row{{"data_dir", directory}, {"server", history->identity().server.value}};
  add_survivor_fields(row, *history, *stored);
  rows.push_back(std::move(row));
  return {};
}

int compare_directories(const inspect_options& options, standalone_workplace& at) {
  auto directories = options.others;
  directories.insert(directories.begin(), options.directory);
  auto rows = json::array();
  for (const auto& directory : directories) {
    if (const auto bad = add_survivor(rows, directory, options.key_file))
      at.err << "troupe: " << harmless(formatted("{} is left out: {}", directory, bad->message))
             << '\n';
  }
  if (rows.empty()) return exit_failure;
  const json* newest = &rows.front();
  bool is_one_ensemble = true;
  for (const auto& row : rows) {
    is_one_ensemble = is_one_ensemble && row.at("ensemble") == newest->at("ensemble");
    if (value_text(row.at("rank")) > value_text(newest->at("rank"))) newest = &row;
  }
  auto summary = json::object();
  summary["newest"] = newest->at("data_dir");
  const auto text = fields_text(summary) + table_text("Directories", rows);
  summary["directories"] = rows;
  at.show.record(json_line(summary), text);
  if (!is_one_ensemble)
    at.err << "troupe: warning: the directories belong to different ensembles, so each can have "
              "writes that the others lack\n";
  return rows.size() == directories.size() ? exit_ok : exit_failure;
}

int inspect_directory(const inspect_options& options, standalone_workplace& at) {
  if (!options.others.empty()) return compare_directories(options, at);
  const auto history = value_or_throw(open_stopped(options.directory, options.key_file));
  return options.wants_log() ? print_transactions(history, options, at)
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
  command.add_option("OTHER", options->others, "Compare DIR with these, and name the newest")
      ->local_path();
  command.footer(
      "Among the survivors of an ensemble, the one with the highest rank is the newest.");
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
  for (const auto* const of_summary : {"--top", "--depth"})
    for (const auto* const other : {"--transactions", "--from", "--to", "OTHER"})
      command.get_option(of_summary)->excludes(command.get_option(other));
  command.callback([options, run] {
    if (options->wants_log() && !options->others.empty())
      throw usage_error("--transactions, --from and --to need a single directory");
    const auto to = read_zxid(options->to);
    if (to && *to < read_zxid(options->from).value_or(zxid{}))
      throw usage_error("--to", "this zxid is before --from; swap the two values");
    run.offline("inspect",
                [&](standalone_workplace& at) { return inspect_directory(*options, at); });
  });
}

}  // namespace troupe::cli::backup
