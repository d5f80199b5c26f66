#include "runtime/offline/zookeeper/import.hpp"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/files/key_file.hpp"
#include "actors/storage/files/small_file.hpp"
#include "runtime/offline/new_directory.hpp"
#include "runtime/offline/zookeeper/byte_source.hpp"
#include "runtime/offline/zookeeper/converted_snapshot.hpp"
#include "runtime/offline/zookeeper/recovery.hpp"

namespace troupe::offline::zookeeper {
namespace {

/// Both files record the position of ZooKeeper's files at the import. The first is in Troupe's
/// directory. The second is in ZooKeeper's, so that it outlives a loss of Troupe's.
constexpr const char* note_file = "imported";
constexpr const char* marker_file = "troupe-imported";
constexpr const char* note_title = "troupe-imported";

std::vector<storage::fact> note_facts(const directory_position& position) {
  return {{"zxid", position.newest.value, true}, {"epoch", position.epoch}};
}

std::string note_text(const directory_position& position) {
  return storage::encode_facts(note_title, note_facts(position));
}

std::optional<directory_position> read_note(const import_options& options,
                                            const std::string& directory, const char* name) {
  const auto disk = options.machine.directory(directory);
  const auto text = storage::read_small_file(*disk, name);
  if (!text) throw read_error{text.error().message};
  if (!*text) return std::nullopt;
  auto facts = note_facts({});
  if (const auto bad = storage::decode_facts(**text, note_title, facts))
    throw read_error{disk->full_path(name) + " is corrupt: " + *bad +
                     ". If the migration is over, move ZooKeeper's version-2 directories away"};
  return directory_position{{facts[0].value}, static_cast<std::uint32_t>(facts[1].value)};
}

/// Whether an earlier import reached `position` or went further. The files appear older than at
/// that import if their log directory is no longer named.
bool was_imported_through(const import_options& options, const directory_position& position) {
  const auto marker = read_note(options, options.zookeeper_data_dir, marker_file);
  return marker && position.newest <= marker->newest && position.epoch <= marker->epoch;
}

server_id server_of(const import_options& options, const data_files& files) {
  if (options.server) return *options.server;
  const auto myid = std::filesystem::path{files.snapshot_dir} / ".." / "myid";
  const auto number = read_number_file(myid.string()).value_or(1);
  if (number < 1 || number > 254)
    throw read_error{myid.string() + " is not between 1 and 254; choose an id with --id"};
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

recovered_tree recover_with_advice(const import_options& options, const data_files& files,
                                   const reporter& report) {
  try {
    return recover(files, options.ignore_digest, report);
  } catch (const read_error& problem) {
    throw read_error{std::string{problem.what()} +
                     ". Nothing was imported. Restore ZooKeeper's files; or, on one member of an "
                     "ensemble, move its version-2 directories away, so that it starts empty and "
                     "gets the data from the others"};
  }
}

/// Returns nothing if ZooKeeper has neither logged a transaction nor followed a leader.
std::optional<import_summary> run_import(const import_options& options, const data_files& files,
                                         const directory_position& position,
                                         const reporter& report) {
  if (const auto bad = check_unused(options.machine, options.data_dir))
    throw read_error{bad->message};
  check_log_location(files, !options.zookeeper_log_dir.empty());
  if (files.empty()) return std::nullopt;
  check_stopped(files);
  auto plan = plan_for(options, files);
  const auto recovered = recover_with_advice(options, files, report);
  if (position_of(find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir)) !=
      position)
    throw read_error{files.log_dir + " has changed during the import; stop ZooKeeper first"};
  if (recovered.last == zxid{} && position.epoch == 0) return std::nullopt;
  if (files.logs.empty())
    report.warning(files.log_dir + " has no transaction log; only the snapshot is imported");

  report.progress("writing " + options.data_dir);
  converted_snapshot content{*recovered.tree, recovered.last};
  plan.tree_digest = content.digest();
  // The hash depends only on the tree, so members that imported the same tree agree on it.
  plan.last = {recovered.last, content.digest()};
  plan.current_epoch = std::max({position.epoch, recovered.last.epoch(), 1U});
  plan.accepted_epoch = std::max(files.accepted_epoch, plan.current_epoch);
  plan.extra_files.emplace_back(note_file, note_text(position));
  if (const auto bad = create_directory(options.machine, options.data_dir, plan,
                                        [&] { return content.next_chunk(); }))
    throw read_error{bad->message};
  return import_summary{.server = plan.server,
                        .is_member = plan.shared,
                        .last = recovered.last,
                        .znodes = recovered.tree->nodes().size(),
                        .sessions = recovered.tree->sessions().size(),
                        .transactions = recovered.transactions,
                        .snapshot = recovered.snapshot,
                        .digest_verified = recovered.digest_verified};
}

std::string version_directories(const data_files& files) {
  return files.snapshot_dir + (files.log_dir == files.snapshot_dir ? "" : " and " + files.log_dir);
}

std::string stale_import_error(const import_options& options, const data_files& files) {
  return "ZooKeeper's data was imported before, and " + options.data_dir +
         " has since lost its contents. Another import would bring back old data. Nothing was "
         "changed. If dataLogDir or node.data_dir has changed, change it back. To rejoin an "
         "ensemble that runs Troupe, move " +
         version_directories(files) +
         " away; a single server needs a backup. To begin the migration again and lose all writes "
         "since, stop all members, and remove their data directories and the file " +
         options.zookeeper_data_dir + "/" + marker_file;
}

std::string lost_import_error(const import_options& options) {
  return "ZooKeeper's data was imported before, but " + options.data_dir +
         " holds no data, so the server would serve an empty tree. Nothing was changed. Correct "
         "dataLogDir or node.data_dir, mount the disk, or restore a backup into that directory. "
         "To start empty, remove the file " +
         options.zookeeper_data_dir + "/" + marker_file;
}

std::string changed_files_error(const import_options& options, const data_files& files,
                                const directory_position& position) {
  return "ZooKeeper's files are now at zxid " + to_string(position.newest) + " in epoch " +
         std::to_string(position.epoch) + ", and " + options.data_dir +
         " was not imported from that state; ZooKeeper has probably run since. Nothing was "
         "changed. To continue with ZooKeeper's data, move " +
         options.data_dir + " away on every member. To continue with Troupe's data, move " +
         version_directories(files) + " away";
}

/// A member that runs alone gains a higher epoch, so its data would later replace the newer data of
/// the other members. Epoch files alone do not identify a member, because an export has them too.
void check_not_a_zookeeper_member(const data_files& files) {
  const auto myid = (std::filesystem::path{files.snapshot_dir} / ".." / "myid").lexically_normal();
  std::error_code ignored;
  if (files.empty() || !files.current_epoch || !std::filesystem::exists(myid, ignored)) return;
  throw read_error{files.snapshot_dir +
                   " belongs to a member of an ensemble, but this server is configured to run "
                   "alone. Other members may have newer data. Nothing was changed. Add the "
                   "server.N lines, or use the ensemble's deployment file. To run a single server "
                   "with this data, move " +
                   myid.string() + " away"};
}

/// Adding dataLogDir to zoo.cfg changes `data_dir`, and leaves the server's data in dataDir.
void check_no_data_left_behind(const import_options& options) {
  const auto previous = options.zookeeper_data_dir + "/troupe";
  if (!has_identity(options.machine, previous)) return;
  throw read_error{options.data_dir + " holds no data, but " + previous +
                   " does; dataLogDir or node.data_dir has probably changed. Nothing was changed. "
                   "If this server last ran with that directory, move it to the new place. "
                   "Otherwise move it away"};
}

void leave_marker(const import_options& options, const directory_position& position,
                  const reporter& report) {
  const auto disk = options.machine.directory(options.zookeeper_data_dir);
  if (const auto bad = sdk::replace_file(*disk, marker_file, note_text(position))) {
    report.warning(bad->message + ". Without this file, a server that loses its data directory "
                                  "imports the old data again. Remove node.zookeeper_data_dir, or "
                                  "ZooKeeper's files, when the migration is over");
  }
}

}  // namespace

result<std::optional<rehearsal>> rehearse_import(const import_options& options,
                                                 const reporter& report) {
  try {
    const auto start = std::chrono::steady_clock::now();
    const auto files = find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir);
    if (files.empty()) return std::optional<rehearsal>{};
    const auto recovered = recover(files, options.ignore_digest, report);
    rehearsal done;
    done.summary.last = recovered.last;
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
    if (auto summary = run_import(options, files, position_of(files), report)) return *summary;
    return failure{files.snapshot_dir + " holds no ZooKeeper data; name the dataDir of zoo.cfg"};
  } catch (const read_error& problem) {
    return failure{problem.what()};
  }
}

result<std::optional<import_summary>> import_at_start(const import_options& options,
                                                      const reporter& report) {
  try {
    std::optional<import_summary> summary;
    const auto files = find_data_files(options.zookeeper_data_dir, options.zookeeper_log_dir);
    const bool is_new = !has_identity(options.machine, options.data_dir);
    if (files.empty() && !is_new) return summary;
    if (is_new) check_no_data_left_behind(options);
    const auto position = position_of(files);
    // An empty member gets the data from its leader, but a single server has no such source.
    if (files.empty() && options.standalone &&
        read_note(options, options.zookeeper_data_dir, marker_file))
      return failure{lost_import_error(options)};
    const bool is_marked =
        !files.empty() && read_note(options, options.zookeeper_data_dir, marker_file) == position;
    if (is_new) {
      if (!files.empty() && was_imported_through(options, position))
        return failure{stale_import_error(options, files)};
      if (options.standalone) check_not_a_zookeeper_member(files);
      summary = run_import(options, files, position, report);
      if (!summary) {
        report.warning(files.snapshot_dir +
                       " holds no ZooKeeper data, so the server starts empty in " +
                       options.data_dir + ". If it should have data, stop it and check both paths");
        return summary;
      }
    } else {
      // A directory without a note was restored from a backup, or has started empty.
      const auto note = read_note(options, options.data_dir, note_file);
      if (position == directory_position{}) return summary;
      if (note ? *note != position : !is_marked)
        return failure{changed_files_error(options, files, position)};
    }
    if (!is_marked) leave_marker(options, position, report);
    return summary;
  } catch (const read_error& problem) {
    return failure{problem.what()};
  }
}

}  // namespace troupe::offline::zookeeper
