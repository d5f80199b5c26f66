// `troupe backup restore`.
#include <chrono>
#include <memory>
#include <ostream>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/base/internal/restore_epoch.hpp"
#include "runtime/program/cli/backup/backup_input.hpp"
#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/own_directory.hpp"
#include "runtime/program/cli/supersede_option.hpp"
#include "runtime/server/offline/restore.hpp"
#include "runtime/server/offline/restore_at_start.hpp"

namespace troupe::cli::backup {
namespace {

struct restore_request {
  offline::restore_options options;
  deployment_request deployment;  ///< The path is empty without `--config`.
  std::uint32_t id = 0;           ///< 0 without `--id`.
  std::string supersede;
};

std::string further_restore_text(const restore_info& record) {
  constexpr std::int64_t first_elections = 10;
  const std::chrono::minutes lead{first_elections + record.epoch -
                                  internal::clock_epoch(record.time)};
  return formatted(
      "Until {}, a further restore of older data into an empty directory needs --min-epoch {}.\n",
      utc_text((record.time + lead).ms), internal::epoch_after_gap(record.epoch));
}

std::string access_text(const offline::restore_report& report) {
  const auto& kept = report.revocations;
  std::string text =
      kept ? formatted("  - What the replaced data had removed stays removed (users: {}, grants: "
                       "{}, tokens: {}).\n",
                       kept->users, kept->grants, kept->tokens)
           : "  - Users, grants and tokens that were removed since are back.\n"
             "    Check `troupe user list` and `troupe token list`, and remove them again.\n";
  text += "  - Tokens that were created since are unknown; replace them, and restart their "
          "clients.\n";
  if (kept && !kept->users_without_token.empty())
    text += formatted("  - These users have no token left: {}.\n",
                      harmless(joined(kept->users_without_token, ", ")));
  if (kept && kept->users + kept->grants + kept->tokens > 0)
    text += "  - If the administrators cannot log in, see \"Locked out\" in the guide to access "
            "control.\n";
  return text;
}

std::string consequences_text(const offline::restore_report& report, bool keeps_sessions) {
  const auto& record = report.record;
  const auto since = record.source_time.ms > 0 ? utc_text(record.source_time.ms) : "the start";
  std::string text = formatted("\nAny write between {} and {} is lost. As a result:\n", since,
                               utc_text(record.time.ms));
  text += record.run_missed
              ? "  - Runs, missed fire times and counters go on, even if they repeat "
                "(--run-missed).\n"
              : "  - Unfinished runs and missed fire times are held, because they may have run.\n"
                "    So are all counters, until you set or release them; see `troupe doctor`.\n";
  text += "  - Runs that were submitted since are unknown, so their keys start them again.\n";
  text += "  - Messages can be delivered again. Sequence numbers, message ids and offsets can "
          "repeat.\n  - A lock's holder from that time works on until it reconnects or its session "
          "times out.\n  - The states of entities go back, and their alarms that ended since fire "
          "again.\n";
  text += access_text(report);
  text += keeps_sessions
              ? "The source's sessions survive, unless their clients have seen a lost write.\n"
              : "No session can resume.\n";
  if (keeps_sessions)
    text += "They hold the locks again that they have released since; see `troupe locks`.\n";
  if (!report.kept.empty())
    text += formatted("The replaced data is in {}. Delete it when you no longer need it; until "
                      "then, `troupe doctor` reports it.\n",
                      harmless(report.kept));
  return formatted("{}{}Next, start this server, and any other members with empty data "
                   "directories. Then save a new backup.\n",
                   text, further_restore_text(record));
}

void print_restore(const offline::restore_report& report, const offline::restore_options& options,
                   standalone_workplace& at) {
  json summary{{"data_dir", options.directory}, {"server", report.server.value}};
  add_backup_source(summary, report.source);
  summary["znodes"] = report.source.znodes;
  summary["epoch"] = report.record.epoch;
  summary["encrypted"] = !options.directory_key_file.value_or(options.key_file).empty();
  const auto text = fields_text(summary);
  summary["lost_from"] = utc_text(report.record.source_time.ms);
  summary["lost_until"] = utc_text(report.record.time.ms);
  summary["next_min_epoch"] = internal::epoch_after_gap(report.record.epoch);
  if (!report.kept.empty()) summary["kept"] = report.kept;
  if (report.revocations) summary["revoked_tokens"] = report.revocations->tokens;
  at.show.record(json_line(summary), text);
  at.err << consequences_text(report, !options.from_directory.empty());
}

int run_restore(restore_request request, const runners& run, standalone_workplace& at) {
  auto& options = request.options;
  if (request.id != 0) options.server = server_id{request.id};
  if (!request.deployment.path.empty()) {
    if (request.id != 0)
      request.deployment.settings.push_back("node.id=" + std::to_string(request.id));
    const auto deployment = run.load(request.deployment);
    if (!deployment) return exit_usage;
    if (const auto bad = offline::adopt_deployment(*deployment, options)) throw_failure(*bad);
  }
  if (const auto bad = check_own_directory(options.directory)) throw_failure(*bad);
  options.supersedes = parse_ensemble_id(request.supersede).value_or(0);
  const backup_input input{options.file};
  options.file = input.path();
  options.now = wall_time{wall_clock_ms()};
  print_restore(value_or_throw(input.named(offline::restore(options))), options, at);
  return exit_ok;
}

void check_restore_request(const restore_request& request) {
  const auto& deployment = request.deployment;
  if (request.options.file.empty() == request.options.from_directory.empty())
    throw usage_error("name one source: a backup FILE, or a directory with --from-data-dir");
  if (deployment.path.empty() && request.options.directory.empty())
    throw usage_error(
        "name the server's deployment file with --config, or its data directory with --data-dir");
  if (!deployment.path.empty() && !request.options.directory.empty())
    throw usage_error("--config names the data directory; leave out --data-dir");
  if (deployment.path.empty() && !(deployment.settings.empty() && deployment.plugin_path.empty()))
    throw usage_error("--set and --plugin-path need --config");
}

}  // namespace

void declare_restore(command_spec& parent, const runners& run) {
  const auto request = std::make_shared<restore_request>();
  auto& options = request->options;
  auto& restore = *parent.add_subcommand(
      "restore", "Restore a data directory from a backup, a survivor or a copy");
  restore.example("backup restore monday.backup --config /etc/troupe/troupe.yaml");
  restore.example(
      "backup restore --from-data-dir /var/lib/troupe --config /etc/troupe/troupe.yaml");
  add_file_name(restore, "FILE", options.file, "The backup, or - for standard input");
  add_file_name(restore, "--from-data-dir", options.from_directory,
                "Instead of FILE: a stopped server's data directory, or a copy; implies --replace")
      ->type_name("DIR");
  restore.add_flag("--replace", options.replace,
                   "Move the server's present data into the subdirectory before-restore-TIME");
  restore.add_flag("--run-missed", options.run_missed,
                   "For a planned move: hold no runs and no counters");
  add_file_name(restore, "--config", request->deployment.path,
                "The server's deployment file or zoo.cfg, which names its directory, id and key")
      ->type_name("FILE");
  add_deployment_options(restore, request->deployment);
  add_file_name(restore, "--data-dir", options.directory,
                "Instead of --config: the server's node.data_dir")
      ->type_name("DIR");
  restore
      .add_option("--id", request->id,
                  "The server's node.id (default: that of --config or the directory, or 1)")
      ->between(1, 254);
  restore
      .add_option("--min-epoch", options.min_epoch,
                  "The minimum epoch of the restored data; an earlier restore prints the value")
      ->between(1, internal::max_restore_epoch);
  add_supersede(restore, request->supersede);
  add_key_file(restore, options.key_file);
  restore.footer(
      "For an ensemble, restore one member and start the others with empty directories.");
  restore.callback([request, run] {
    check_restore_request(*request);
    run.offline("backup restore",
                [&](standalone_workplace& at) { return run_restore(*request, run, at); });
  });
}

}  // namespace troupe::cli::backup
