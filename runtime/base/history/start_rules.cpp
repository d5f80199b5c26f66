// The rules for what a starting server finds on its own disks.
#include "runtime/base/history/rules.hpp"

#include <troupe/base/text.hpp>

namespace troupe::history_rules {
namespace {

history_verdict moved_directory(const evidence::migration& found) {
  const auto finding = found.has_history
                           ? " is an older copy of " + found.newer_directory
                           : formatted(" holds no data, but {} does", found.newer_directory);
  return {history_action::refuse, "moved_directory",
          formatted(
              "{}{}; dataLogDir or node.data_dir has probably changed. Nothing was changed. Change "
              "the setting back, or move the first directory away and the second into its place. "
              "If the server should not use the data in the second, move that directory away",
              found.data_dir, finding)};
}

history_verdict lost_directory(const evidence::migration& found) {
  const auto finding =
      formatted("ZooKeeper's data was imported before, but {} holds no data", found.data_dir);
  if (!found.missing_log_dir.empty()) {
    return {history_action::refuse, "missing_log_disk",
            formatted("{}, and {} does not exist{}. Nothing was changed. Mount the disk, or "
                      "correct dataLogDir. If the disk was replaced, create that directory",
                      finding, found.missing_log_dir,
                      found.standalone ? ", so the server would serve an empty tree" : "")};
  }
  if (found.standalone) {
    return {history_action::refuse, "lost_directory",
            formatted("{}, so the server would serve an empty tree. Nothing was changed. Correct "
                      "dataLogDir or node.data_dir, mount the disk, or restore a backup into that "
                      "directory. To start empty, remove the file {}",
                      finding, found.marker_path)};
  }
  return {history_action::wait, "must_join",
          finding + ". The server starts empty, and serves only with data from another member. If "
                    "you did not expect this, check its disk and its data directory"};
}

/// The marker is lost too if ZooKeeper's `dataDir` is on the missing disk.
history_verdict missing_data(const evidence::migration& found) {
  const auto finding = formatted(
      "node.zookeeper_has_data is true, but {} holds no data{}", found.data_dir,
      found.zookeeper_dirs.empty() ? "" : ", and there is none in " + found.zookeeper_dirs);
  if (!found.standalone) {
    return {history_action::wait, "must_join",
            finding + ". The server starts empty, and serves only with data from another member. "
                      "If you did not expect this, check its disk and its data directory"};
  }
  return {history_action::refuse, "missing_data",
          finding + ", so the server would serve an empty tree. Nothing was changed. Mount the "
                    "disk, correct the paths, or restore a backup. To start empty, set that "
                    "option to false"};
}

history_verdict zookeeper_has_run(const evidence::migration& found) {
  const auto at_import = found.imported ? found.imported : found.marker;
  auto reason = formatted(
      "ZooKeeper's files are now at zxid {} in epoch {}, and {} was not imported from that state; "
      "ZooKeeper has probably run since. Nothing was changed. To continue with Troupe's data, "
      "disable ZooKeeper's service, and move {} away",
      to_string(found.files->newest), found.files->epoch, found.data_dir, found.zookeeper_dirs);
  if (at_import && at_import->newest == found.files->newest) {
    reason += ". ZooKeeper has logged no write since the import, so this loses nothing";
  } else {
    reason += formatted(
        "; any later writes of ZooKeeper are then missing. To use ZooKeeper's data instead and "
        "lose every write that Troupe has accepted, stop all members, and move {} away on each",
        found.data_dir);
  }
  return {history_action::refuse, "zookeeper_has_run", reason};
}

/// The files appear older than at the import if their log directory is no longer named. A new epoch
/// alone adds no data.
bool was_imported_before(const evidence::migration& found) {
  return found.files && found.marker && found.files->newest <= found.marker->newest;
}

/// A directory without an import was restored from a backup, or has started empty.
bool has_zookeeper_run_since(const evidence::migration& found) {
  if (!found.files || *found.files == evidence::zookeeper_position{}) return false;
  return (found.imported ? found.imported : found.marker) != found.files;
}

}  // namespace

history_verdict judge(const evidence::migration& found) {
  if (!found.newer_directory.empty()) return moved_directory(found);
  if (found.is_new && was_imported_before(found)) {
    return {
        history_action::refuse, "repeated_import",
        formatted("ZooKeeper's data was imported before, and {} does not have that import. Another "
                  "import would bring back old data. Nothing was changed. If dataLogDir or "
                  "node.data_dir has changed, change it back; if a disk is missing, mount it. To "
                  "rejoin an ensemble that runs Troupe, move {} away; a single server needs a "
                  "backup. To begin the migration again and lose all writes since, stop all "
                  "members, and move away their data directories and the file {}",
                  found.data_dir, found.zookeeper_dirs, found.marker_path)};
  }
  // A member that runs alone gains a higher epoch, so its data would later replace newer data.
  if (found.is_new && found.files && found.standalone && !found.member_myid.empty()) {
    return {history_action::refuse, "zookeeper_member_alone",
            formatted("ZooKeeper's data in {} belongs to a member of an ensemble, but this server "
                      "is configured to run alone. Other members may have newer data. Nothing was "
                      "changed. Add the server.N lines, or use the ensemble's deployment file. To "
                      "run a single server with this data, move {} away",
                      found.zookeeper_dirs, found.member_myid)};
  }
  if (!found.is_new && has_zookeeper_run_since(found)) return zookeeper_has_run(found);
  const bool imports = found.is_new && found.files;
  if (found.has_marker && !found.has_history && !imports) return lost_directory(found);
  if (found.expects_data && !found.has_history && !found.files) return missing_data(found);
  return {};
}

history_verdict judge(const evidence::directory& found) {
  if (found.has_history && found.superseded) {
    return {history_action::refuse, "superseded_directory",
            formatted(
                "the data directory {} belongs to an ensemble that another one has superseded. "
                "Nothing was changed. To join the new ensemble, move the directory away, and start "
                "with that ensemble's deployment file. To use the old data anyway, remove {}/{}",
                found.path, found.path, superseded_file)};
  }
  if (found.is_new && found.has_zookeeper_data) {
    return {
        history_action::refuse, "zookeeper_directory",
        formatted(
            "the data directory {} holds files of Apache ZooKeeper ({}), and Troupe would serve an "
            "empty tree. Nothing was changed. To import them, set node.zookeeper_data_dir to "
            "ZooKeeper's dataDir, and node.data_dir to a new directory",
            found.path, found.zookeeper_files)};
  }
  if (!found.has_history && !found.nearby_data.empty()) {
    return {
        history_action::refuse, "nearby_data",
        formatted("the data directory {} holds no data, but {} does, and the server would start "
                  "empty beside it. Nothing was changed. To use that data, set node.data_dir to "
                  "that directory, or move its contents into the data directory. To start empty, "
                  "keep the two directories apart: neither may lie directly inside the other",
                  found.path, found.nearby_data)};
  }
  if (!found.zookeeper_files.empty()) {
    return {history_action::warn, "zookeeper_files",
            "the server does not read ZooKeeper's files in its data directory"};
  }
  return {};
}

history_verdict judge(const evidence::trial& found) {
  const bool is_copy = found.ensemble == trial_ensemble;
  if (!found.has_history || is_copy == found.follows_zookeeper) return {};
  if (found.follows_zookeeper) {
    return {history_action::refuse, "trial_on_history",
            formatted("the data directory {} holds another history, which ZooKeeper's data would "
                      "replace. Nothing was changed. Set node.data_dir to a new directory",
                      found.path)};
  }
  return {history_action::refuse, "trial_directory",
          formatted("the data directory {} holds a copy that `troupe follow` has made, which can "
                    "lack writes that ZooKeeper has acknowledged. Set node.data_dir to a new "
                    "directory, and import ZooKeeper's files as docs/start/migration.md describes",
                    found.path)};
}

history_verdict judge(const evidence::single_server& found) {
  if (found.quarantined) {
    return {history_action::refuse, "quarantined_alone",
            "this server's data was corrupt and was quarantined while it was a member of an "
            "ensemble, so it cannot run alone; start it as a member again, or restore a backup"};
  }
  if (found.supersede != 0 && !found.has_history) {
    return {history_action::refuse, "supersede_without_data",
            formatted("the data directory {} holds no data, so it cannot supersede ensemble {}. "
                      "Correct node.data_dir",
                      found.path, ensemble_id_text(found.supersede))};
  }
  if (found.supersede != 0 && found.ensemble != 0 && found.supersede != found.ensemble) {
    return {history_action::refuse, "supersede_other",
            formatted("the data in {} comes from ensemble {}, but --supersede names {}. Correct "
                      "the id or node.data_dir",
                      found.path, ensemble_id_text(found.ensemble),
                      ensemble_id_text(found.supersede))};
  }
  if (!found.is_member) return {};
  if (found.leave_ensemble || found.supersede != 0) {
    return {history_action::warn, "leaving_ensemble",
            "this server now runs alone; to form an ensemble again, stop all members, move the "
            "others' data directories away, and start all with the ensemble's deployment file"};
  }
  return {history_action::refuse, "member_alone",
          formatted("the data directory {} belongs to a member of an ensemble, but this deployment "
                    "file describes a single server, whose writes the ensemble would never accept. "
                    "Start the member with the ensemble's file. Only if a majority of the members "
                    "is lost for good, follow docs/operate/ensembles.md, \"Recover from the loss "
                    "of a majority\" (--supersede, or leave_ensemble on broadcast.local)",
                    found.path)};
}

}  // namespace troupe::history_rules
