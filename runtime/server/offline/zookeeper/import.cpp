#include "runtime/server/offline/zookeeper/import.hpp"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/learner/readers/converted_snapshot.hpp"
#include "actors/storage/files/key_file.hpp"
#include "runtime/server/offline/import_notes.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"
#include "runtime/server/offline/zookeeper/recovery.hpp"

namespace troupe::offline::zookeeper {
namespace {

server_id server_of(const import_options& options, const data_files& files) {
  if (options.server) return *options.server;
  const auto myid = std::filesystem::path{files.snapshot_dir} / ".." / "myid";
  const auto number = read_number_file(myid.string()).value_or(1);
  if (number < 1 || number > 254)
    throw read_error{myid.string() +
                     " holds an id that is not between 1 and 254; choose an id with --id"};
  return {number};
}

directory_plan plan_for(const import_options& options, const data_files& files) {
  directory_plan plan;
  plan.server = server_of(options, files);
  plan.shared = files.current_epoch.has_value() && !options.standalone;
  plan.compress = options.compress;
  if (!options.key_file.empty()) {
    auto keys =
        storage::read_key_file(*options.machine.directory(options.data_dir), options.key_file);
    if (!keys) throw read_error{keys.error().message};
    plan.keys = std::move(*keys);
  }
  return plan;
}

/// The names of two options, as the operator writes them.
struct option_names {
  const char* log_dir;
  const char* allow_missing_log;
  bool is_command = false;
};
constexpr option_names command_options{"--log-dir", "--allow-missing-log", true};
constexpr option_names server_options{"dataLogDir in zoo.cfg (or node.zookeeper_log_dir)",
                                      "--set node.zookeeper_allow_missing_log=true"};

void check_missing_log(const std::string& finding, const import_options& options,
                       const option_names& names, const reporter& report) {
  if (finding.empty()) return;
  if (options.allow_missing_log)
    return report.warning(finding + ". You have allowed a missing log, so the import continues; "
                                    "check that the data is complete");
  throw read_error{formatted(
      "{}. Nothing was imported. Name the directory of ZooKeeper's newest log files with {}, mount "
      "its disk, or restore the missing files. If only this member of an ensemble lacks its log, "
      "move its version-2 directories away while it is stopped, so that it gets the data from the "
      "others. If you have checked that no writes are missing, or accept their loss, add {}",
      finding, names.log_dir, names.allow_missing_log)};
}

recovered_tree recover_with_advice(const import_options& options, const data_files& files,
                                   const reporter& report) {
  try {
    return recover(files, options.ignore_digest, report);
  } catch (const read_error& problem) {
    throw read_error{formatted(
        "{}. Nothing was imported. If access is denied, correct the permissions. If files are "
        "corrupt or missing, restore them; or, if the other members of an ensemble have intact "
        "files, move this member's version-2 directories away, so that it gets the data from them",
        problem.what())};
  }
}

void check_log_is_present(const import_options& options, const data_files& files,
                          const option_names& names, const reporter& report) {
  check_log_location(files);
  check_missing_log(find_absent_log(files), options, names, report);
}

import_summary summary_of(const recovered_tree& recovered) {
  import_summary summary;
  summary.last = recovered.last;
  summary.znodes = recovered.tree->nodes().size();
  summary.sessions = recovered.tree->sessions().size();
  summary.transactions = recovered.transactions;
  summary.snapshot = recovered.snapshot;
  summary.digest_verified = recovered.digest_verified;
  return summary;
}

/// Returns nothing if ZooKeeper has neither logged a transaction nor followed a leader.
std::optional<import_summary> run_import(const import_options& options, const data_files& files,
                                         const option_names& names, const reporter& report) {
  if (const auto bad = check_unused(options.machine, options.data_dir))
    throw read_error{bad->message};
  check_log_is_present(options, files, names, report);
  if (files.empty()) return std::nullopt;
  check_stopped(files);
  const auto position = position_of(files);
  auto plan = plan_for(options, files);
  const auto recovered = recover_with_advice(options, files, report);
  check_missing_log(recovered.missing_log, options, names, report);
  if (position_of(find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir)) !=
      position)
    throw read_error{files.log_dir + " has changed during the import; stop ZooKeeper first"};
  if (recovered.last == zxid{} && position.epoch == 0) return std::nullopt;

  report.progress("writing " + options.data_dir);
  converted_snapshot content{*recovered.tree, recovered.last};
  plan.tree_digest = content.digest();
  // The hash depends only on the tree, so members that imported the same tree agree on it.
  plan.last = {recovered.last, content.digest()};
  plan.current_epoch = std::max({position.epoch, recovered.last.epoch(), 1U});
  plan.accepted_epoch = std::max(files.accepted_epoch, plan.current_epoch);
  plan.extra_files = import_notes(options, position);
  if (names.is_command) plan.extra_files.push_back(source_note(options));
  if (const auto bad = create_directory(options.machine, options.data_dir, plan,
                                        [&] { return content.next_chunk(); }))
    throw read_error{bad->message};
  auto summary = summary_of(recovered);
  summary.server = plan.server;
  summary.is_member = plan.shared;
  return summary;
}

/// Only the marker counts for the command, which may import one directory for several members.
history_verdict judge_command(const import_options& options, const data_files& files) {
  auto found = examine_migration(options, files);
  if (!found.is_new || !found.files) return {};
  found.newer_directory.clear();
  found.member_myid.clear();
  return judge_history(found);
}

}  // namespace

result<std::optional<rehearsal>> rehearse_import(const import_options& options,
                                                 const reporter& report) {
  try {
    const auto start = std::chrono::steady_clock::now();
    const auto files = find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir);
    check_log_is_present(options, files, server_options, report);
    if (files.empty()) return std::optional<rehearsal>{};
    const auto recovered = recover(files, options.ignore_digest, report);
    check_missing_log(recovered.missing_log, options, server_options, report);
    converted_snapshot content{*recovered.tree, recovered.last};
    while (!content.next_chunk().is_null()) {
    }
    rehearsal done;
    done.summary = summary_of(recovered);
    done.data = statistics_of(*recovered.tree);
    done.elapsed = std::chrono::ceil<milliseconds>(std::chrono::steady_clock::now() - start);
    return std::optional{std::move(done)};
  } catch (const read_error& problem) {
    return failure{problem.what()};
  }
}

result<import_summary> import_directory(const import_options& options, const reporter& report) {
  try {
    const auto files = find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir);
    if (const auto judged = judge_command(options, files); !judged.allows())
      return failure{judged.reason};
    if (auto summary = run_import(options, files, command_options, report)) return *summary;
    return failure{files.snapshot_dir + " holds no ZooKeeper data; name the dataDir of zoo.cfg"};
  } catch (const read_error& problem) {
    return failure{problem.what()};
  }
}

std::optional<failure> check_import_source(const std::string& data_dir) {
  import_options options;
  options.data_dir = data_dir;
  if (!read_source_note(options)) return {};
  try {
    const auto files = find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir);
    auto found = examine_migration(options, files);
    found.newer_directory.clear();  // Several members may have been imported from one directory.
    if (found.files && found.imported && found.files->newest > found.imported->newest) {
      return failure{formatted("{}. If this server only tests a copy of the data while ZooKeeper "
                               "stays in use, remove the file {}",
                               judge_history(found).reason, source_note_path(options))};
    }
    if (const auto bad = record_marker(options, found)) throw read_error{bad->message};
  } catch (const read_error& problem) {
    // The source may be gone, or belong to another user.
    sdk::log::warning("import_warning", {{"reason", problem.what()}});
  }
  return remove_source_note(options);
}

result<std::optional<import_summary>> import_at_start(const import_options& options,
                                                      const reporter& report) {
  try {
    std::optional<import_summary> summary;
    const auto files = find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir);
    const auto found = examine_migration(options, files);
    const auto judged = judge_history(found);
    if (judged.action == history_action::refuse) return failure{judged.reason};
    const bool must_join = judged.action == history_action::wait;
    if (must_join) {
      report.warning(judged.reason);
    } else if (found.is_new) {
      summary = run_import(options, files, server_options, report);
      if (!summary) {
        report.warning(formatted("{} holds no ZooKeeper data, so the server starts empty in {}. If "
                                 "it should have data, stop it and check both paths",
                                 files.snapshot_dir, options.data_dir));
      }
    }
    record_start(options, found, must_join, report);
    return summary;
  } catch (const read_error& problem) {
    return failure{problem.what()};
  }
}

}  // namespace troupe::offline::zookeeper
