#include "runtime/program/cli/history/changes_command.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <ranges>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/history/delete_runs.hpp"
#include "runtime/program/cli/history/download.hpp"
#include "runtime/program/cli/history/history_point.hpp"
#include "runtime/program/cli/history/transaction_text.hpp"
#include "runtime/program/cli/shell/printer.hpp"
#include "runtime/program/cli/undo/undo_command.hpp"

namespace troupe::cli::history {
namespace {

struct changes_options {
  std::string path;
  std::optional<std::string> since;
  std::string key_file;
  bool all = false;
};

/// The text shows so many deletes of a run.
constexpr std::uint64_t max_listed_deletes = 5;

/// Returns null unless the change modifies a znode.
const std::string* modified_path(const txn_change& any) {
  if (const auto* created = std::get_if<change::create_node>(&any)) return &created->path;
  if (const auto* deleted = std::get_if<change::delete_node>(&any)) return &deleted->path;
  if (const auto* data = std::get_if<change::set_data>(&any)) return &data->path;
  if (const auto* access = std::get_if<change::set_acl>(&any)) return &access->path;
  return nullptr;
}

constexpr const char* undo_advice = R"(
To see what an undo would restore: troupe undo PATH --to BEFORE
With --missing, it recreates only the deleted znodes and leaves every other change.
)";
constexpr const char* backup_advice = R"(
The data of a recipe cannot be undone. Read it from a copy of the earlier state, and write it again
with the recipe's commands. POINT is a time before the mistake, such as 10m, or the `before` of its
first change. A recipe may mark an object in one transaction, and delete it in a later one.
  troupe backup save earlier.backup --at POINT
  troupe backup restore earlier.backup --data-dir earlier
  troupe run --temporary --set log.type=storage.wal --set node.data_dir=earlier
The last command prints the copy's "native" address. Pass it to the recipe's commands as --server.
For encrypted data, give the last command --set log.encryption_key_file=ABSOLUTE_PATH. The copy has
no TLS, so call it with TROUPE_TLS=false, and with a user's token if access control is on.
)";

/// Returns the cause if the transaction ends a session, and so deletes its ephemeral znodes.
std::optional<close_cause> session_end_of(const txn& decided) {
  for (const auto& any : std::views::reverse(decided.changes)) {
    if (decided.kind != txn_kind::close_session) break;
    if (const auto* closed = std::get_if<change::close_session>(&any)) return closed->cause;
  }
  return std::nullopt;
}

std::string session_end_text(const txn& decided) {
  const auto cause = session_end_of(decided);
  return cause ? formatted(" session_end={}", to_string(*cause)) : "";
}

class change_lister {
public:
  change_lister(const changes_options& options, workplace& at, progress_reporter& progress,
                zxid start)
      : options_(options), at_(at), progress_(progress), before_(start),
        is_json_(dynamic_cast<json_printer*>(&at.show) != nullptr) {}

  void add(const txn& decided) {
    auto changes = backup::json::array();
    std::string text;
    for (const auto& any : decided.changes) {
      const auto* path = modified_path(any);
      if (path == nullptr || !is_at_or_below(*path, options_.path)) continue;
      if (is_json_)
        changes.push_back(change_json(any));
      else
        text += line_of(decided, any, *path);
    }
    if (!changes.empty()) {
      auto object = transaction_json(decided);
      if (const auto cause = session_end_of(decided)) object["session_end"] = to_string(*cause);
      object["before"] = to_string(before_);
      object["changes"] = std::move(changes);
      print(backup::json_line(object), "");
    }
    if (!text.empty()) print("", text);
    before_ = decided.zxid;
  }

  /// The last lines stay on the screen, so they have the runs of deletes and the advice.
  void finish() {
    auto rows = backup::json::array();
    bool needs_undo = false, needs_backup = has_deletes_ && !can_undo(options_.path);
    for (const auto& run : runs_.finish()) {
      rows.push_back({{"time", utc_text(run.begin.ms)},
                      {"session", to_string(run.session)},
                      {"user", run.user.empty() ? "-" : run.user},
                      {"znodes", run.znodes},
                      {"before", to_string(run.before)},
                      {"path", run.path}});
      (can_undo(run.path) ? needs_undo : needs_backup) = true;
    }
    if (!needs_undo && !needs_backup) return;
    print("", backup::table_text("Largest deletes", rows) + (needs_undo ? undo_advice : "") +
                  (needs_backup ? backup_advice : ""));
  }

  [[nodiscard]] bool has_printed() const noexcept { return has_printed_; }

private:
  [[nodiscard]] bool can_undo(const std::string& path) const {
    return std::ranges::none_of(excluded_,
                                [&](const auto& top) { return is_at_or_below(path, top); });
  }

  std::string line_of(const txn& decided, const txn_change& any, const std::string& path) {
    std::uint64_t deletes = 0;
    if (std::holds_alternative<change::delete_node>(any))
      deletes = runs_.add_delete(decided, before_, path);
    else
      runs_.end_run(decided.session);
    has_deletes_ = has_deletes_ || deletes > 0;
    if (options_.all || deletes <= max_listed_deletes) {
      return formatted("{}{}{}{} before={}\n", transaction_prefix(decided, true),
                       change_text(change_json(any)), user_text(decided), session_end_text(decided),
                       to_string(before_));
    }
    if (deletes > max_listed_deletes + 1) return {};
    return transaction_prefix(decided, true) + "... more deletes; --all lists them\n";
  }

  void print(const std::string& json, const std::string& text) {
    progress_.clear();
    at_.show.record(json, text);
    has_printed_ = true;
  }

  const changes_options& options_;
  workplace& at_;
  progress_reporter& progress_;
  zxid before_;  ///< The last transaction that `add` has seen.
  const bool is_json_;
  const std::vector<std::string> excluded_ = undo::excluded_subtrees(at_);
  delete_runs runs_;
  bool has_printed_ = false, has_deletes_ = false;
};

int list_changes(const changes_options& options, workplace& at) {
  progress_reporter progress{at.err};
  const auto keys = offline::read_keys(options.key_file);
  if (!keys) return report_failure(at, progress, keys.error());
  const history_request request{backup::value_or_throw(parse_point(options.since.value_or("1h"))),
                                false};
  const auto files = download_history(at, request, *keys, progress);
  if (!files) return files.error();
  const auto& manifest = files->manifest();
  change_lister lister{options, at, progress, manifest.point};
  progress.begin("reading the changes", files->total_bytes());
  const auto error = files->read_log(manifest.point, [&](const txn& decided, std::uint64_t) {
    lister.add(decided);
    return result<bool>{!at.show.failed()};
  });
  lister.finish();
  if (error) return report_failure(at, progress, *error);
  progress.clear();
  const bool is_complete = manifest.outcome == history_outcome::found;
  if (!is_complete) {
    at.err << "troupe: earlier changes may be missing: " << outcome_text(request, manifest) << '\n';
  } else if (!lister.has_printed()) {
    at.err << "troupe: no change at or below " << harmless(options.path) << " since "
           << point_text(request.point) << '\n';
  }
  return is_complete || !options.since ? exit_ok : exit_refused;
}

}  // namespace

void add_changes_verb(command_spec& app, const take_job& take) {
  if (app.find_subcommand("changes") != nullptr) return;
  const auto options = std::make_shared<changes_options>();
  auto& command = *app.add_subcommand("changes", "List the past changes at and below a path");
  command.example("changes /app --since 30m");
  command.add_option("PATH", options->path, "The top of the subtree; it need not exist any more")
      ->required()
      ->check(backup::znode_path_problem);
  command
      .add_option("--since", options->since,
                  "A zxid, a time, or a duration such as 10m for ten minutes ago (default: 1h)")
      ->type_name("POINT")
      ->check(point_problem);
  command.add_flag("--all", options->all, "List every znode of a recursive delete, as --json does");
  backup::add_key_file(command, options->key_file);
  command.footer("Each change is listed with its zxid, time, session and user. To go back to the "
                 "state before a change, pass its `before` to `troupe undo PATH --apply --to`.");
  command.callback(
      [take, options] { take([options](workplace& at) { return list_changes(*options, at); }); });
}

}  // namespace troupe::cli::history
