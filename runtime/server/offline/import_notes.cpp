#include "runtime/server/offline/import_notes.hpp"

#include <cerrno>
#include <filesystem>
#include <optional>
#include <sstream>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/sdk/origin_file.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/files/foreign_files.hpp"
#include "actors/storage/files/server_files.hpp"
#include "actors/storage/files/small_file.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"

namespace troupe::offline::zookeeper {
namespace {

using noted_position = std::optional<evidence::zookeeper_position>;

/// Both files record the position of ZooKeeper's files at the import. The first is in Troupe's
/// directory. The second is in ZooKeeper's, so that it outlives a loss of Troupe's.
constexpr const char* note_file = "imported";
constexpr const char* marker_file = "troupe-imported";
constexpr const char* note_title = "troupe-imported";
/// In ZooKeeper's directory: the path of Troupe's data directory at the last start.
constexpr const char* location_file = "troupe-location";
/// In Troupe's directory, from `troupe import` until the first start: two lines with the paths of
/// ZooKeeper's `dataDir` and `dataLogDir`.
constexpr const char* source_file = "import-source";

std::vector<storage::fact> note_facts(const evidence::zookeeper_position& position) {
  return {{"zxid", position.newest.value, true}, {"epoch", position.epoch}};
}

std::string note_text(const evidence::zookeeper_position& position) {
  return storage::encode_facts(note_title, note_facts(position));
}

result<noted_position> read_note(sdk::disk& disk, const char* name) {
  const auto text = storage::read_small_file(disk, name);
  if (!text) return failure{text.error().message};
  if (!*text) return noted_position{};
  auto facts = note_facts({});
  if (const auto bad = storage::decode_facts(**text, note_title, facts))
    return failure{formatted("{} is corrupt: {}. Put an intact copy back; or, if the migration is "
                             "over, move ZooKeeper's version-2 directories away",
                             disk.full_path(name), *bad)};
  return noted_position{{{facts[0].value}, static_cast<std::uint32_t>(facts[1].value)}};
}

noted_position require_note(sdk::disk& disk, const char* name) {
  const auto note = read_note(disk, name);
  if (!note) throw read_error{note.error().message};
  return *note;
}

history_origin import_origin(const evidence::zookeeper_position& position) {
  history_origin origin;
  origin.kind = origin_kind::imported;
  origin.last = position.newest;
  origin.import_epoch = position.epoch;
  return origin;
}

std::string read_location(sdk::disk& zookeeper) {
  const auto text = storage::read_small_file(zookeeper, location_file);
  if (!text || !*text || !(*text)->ends_with('\n')) return {};
  return (*text)->substr(0, (*text)->size() - 1);
}

/// Whether both are copies of one data directory, and `other` has been started more often.
bool is_later_copy(sdk::disk& other, sdk::disk& own) {
  const auto other_id = storage::read_identity(other), own_id = storage::read_identity(own);
  const auto other_epochs = storage::read_epochs(other), own_epochs = storage::read_epochs(own);
  const auto is_there = [](const auto& file) { return file && file->has_value(); };
  return is_there(other_id) && is_there(own_id) && is_there(other_epochs) && is_there(own_epochs) &&
         (*other_id)->instance == (*own_id)->instance &&
         (*other_epochs)->start_number > (*own_epochs)->start_number;
}

/// With zoo.cfg, the data directory moves whenever dataLogDir is added, changed or removed.
std::string find_newer_directory(const import_options& options, bool has_history) {
  const auto& machine = options.machine;
  for (const auto& path : {read_location(*machine.directory(options.zookeeper_data_dir)),
                           options.zookeeper_data_dir + "/troupe"}) {
    if (path.empty() || !has_identity(machine, path)) continue;
    const auto other = machine.directory(path);
    if (has_history ? is_later_copy(*other, *machine.directory(options.data_dir))
                    : storage::has_history(*other))
      return path;
  }
  return {};
}

/// Epoch files alone do not identify a member, because an export has them too.
std::string find_member_myid(const data_files& files) {
  const auto myid = (std::filesystem::path{files.snapshot_dir} / ".." / "myid").lexically_normal();
  std::error_code ignored;
  return files.current_epoch && std::filesystem::exists(myid, ignored) ? myid.string() : "";
}

/// A purge of ZooKeeper's package can delete one of `dataDir` and `dataLogDir` and leave the other.
/// The remaining files then seem older than at the import, although ZooKeeper has not run.
bool are_remains_of_import(const evidence::migration& found, const data_files& files) {
  std::error_code ignored;
  return found.imported && found.files->newest <= found.imported->newest &&
         found.files->epoch <= found.imported->epoch &&
         !(std::filesystem::exists(files.snapshot_dir, ignored) &&
           std::filesystem::exists(files.log_dir, ignored));
}

sdk::io_status record_must_join(sdk::disk& disk, bool must_join) {
  const auto origin = sdk::read_origin(disk);
  if (must_join == (origin && origin->kind == origin_kind::lost)) return {};
  if (!must_join) return disk.remove(origin_file);
  history_origin lost;
  lost.kind = origin_kind::lost;
  if (auto bad = disk.make_directory("")) return bad;
  return sdk::write_origin(disk, lost);
}

/// An import of release 0.2.0 has left only its note.
sdk::io_status record_import_origin(sdk::disk& disk) {
  const auto origin = sdk::read_origin(disk);
  const auto note = read_note(disk, note_file);
  if (!origin || origin->kind != origin_kind::ordinary || !note || !*note) return {};
  auto bad = sdk::write_origin(disk, import_origin(**note));
  return bad && bad->may_pass() ? sdk::io_status{} : bad;  // The next start tries again.
}

evidence::migration examine_data_dir(const import_options& options) {
  evidence::migration found;
  found.data_dir = options.data_dir;
  found.is_new = !has_identity(options.machine, options.data_dir);
  found.has_history =
      !found.is_new && storage::has_history(*options.machine.directory(options.data_dir));
  found.standalone = options.standalone;
  found.expects_data = options.expects_data;
  return found;
}

}  // namespace

std::vector<std::pair<std::string, std::string>> import_notes(const import_options& options,
                                                              const directory_position& position) {
  const evidence::zookeeper_position now{position.newest, position.epoch};
  auto origin = import_origin(now);
  const auto marker =
      read_note(*options.machine.directory(options.zookeeper_data_dir), marker_file);
  if (marker && *marker && **marker != now) origin.replaced_epoch = (*marker)->epoch;
  return {{note_file, note_text(now)}, {origin_file, encode_origin(origin)}};
}

std::pair<std::string, std::string> source_note(const import_options& options) {
  const auto line = [](const std::string& path) {
    return (path.empty() ? path : std::filesystem::absolute(path).string()) + '\n';
  };
  return {source_file, line(options.zookeeper_data_dir) + line(options.zookeeper_log_dir)};
}

bool read_source_note(import_options& options) {
  if (!has_identity(options.machine, options.data_dir)) return false;
  const auto text =
      storage::read_small_file(*options.machine.directory(options.data_dir), source_file);
  if (!text || !*text) return false;
  std::istringstream lines{**text};
  return std::getline(lines, options.zookeeper_data_dir) &&
         std::getline(lines, options.zookeeper_log_dir);
}

std::string source_note_path(const import_options& options) {
  return options.machine.directory(options.data_dir)->full_path(source_file);
}

std::optional<failure> remove_source_note(const import_options& options) {
  const auto bad = options.machine.directory(options.data_dir)->remove(source_file);
  return bad ? std::optional{failure{bad->message}} : std::nullopt;
}

sdk::io_status record_marker(const import_options& options, const evidence::migration& found) {
  const auto note = read_note(*options.machine.directory(options.data_dir), note_file);
  if (!found.files || found.marker == found.files || !note || *note != found.files) return {};
  return sdk::replace_file(*options.machine.directory(options.zookeeper_data_dir), marker_file,
                           note_text(*found.files));
}

evidence::migration examine_migration(const import_options& options, const data_files& files) {
  const auto own = options.machine.directory(options.data_dir);
  const auto zookeeper = options.machine.directory(options.zookeeper_data_dir);
  auto found = examine_data_dir(options);
  found.newer_directory = find_newer_directory(options, found.has_history);
  std::error_code ignored;
  const auto& log_dir = options.zookeeper_log_dir;
  if (!log_dir.empty() && options.data_dir == log_dir + "/troupe" &&
      !std::filesystem::exists(log_dir, ignored))
    found.missing_log_dir = log_dir;
  found.zookeeper_dirs =
      files.snapshot_dir + (files.log_dir == files.snapshot_dir ? "" : " and " + files.log_dir);
  found.marker_path = zookeeper->full_path(marker_file);
  found.has_marker = has_file(*zookeeper, marker_file);
  if (files.empty()) return found;
  const auto position = position_of(files);
  found.files = {position.newest, position.epoch};
  found.member_myid = find_member_myid(files);
  found.marker = require_note(*zookeeper, marker_file);
  if (!found.is_new) found.imported = require_note(*own, note_file);
  if (are_remains_of_import(found, files)) found.files.reset();
  return found;
}

std::optional<failure> check_expected_data(const import_options& options) {
  const auto judged =
      options.expects_data ? judge_history(examine_data_dir(options)) : history_verdict{};
  if (judged.action == history_action::refuse) return failure{judged.reason};
  const auto bad = record_must_join(*options.machine.directory(options.data_dir),
                                    judged.action == history_action::wait);
  return bad ? std::optional{failure{bad->message}} : std::nullopt;
}

void record_start(const import_options& options, const evidence::migration& found, bool must_join,
                  const reporter& report) {
  const auto own = options.machine.directory(options.data_dir);
  if (const auto bad = record_must_join(*own, must_join)) throw read_error{bad->message};
  if (const auto bad = record_import_origin(*own)) throw read_error{bad->message};
  const auto zookeeper = options.machine.directory(options.zookeeper_data_dir);
  auto bad = record_marker(options, found);
  // While a disk is missing, the earlier location is the one to remember.
  const auto location = std::filesystem::absolute(options.data_dir).string();
  if (!bad && !must_join && read_location(*zookeeper) != location)
    bad = sdk::replace_file(*zookeeper, location_file, location + "\n");
  if (!bad || bad->code == ENOENT) return;
  report.warning(bad->message +
                 ". Without this file, a server that loses its data directory "
                 "can start with old or no data. Correct this error, then restart this server");
}

}  // namespace troupe::offline::zookeeper
