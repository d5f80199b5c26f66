#include "runtime/server/offline/history_swap.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <vector>

#include <troupe/base/history_origin.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/replaced_data.hpp"
#include "runtime/base/internal/c_locale.hpp"

namespace troupe::offline {
namespace {

/// While this subdirectory exists, each file of the old history is in it or in the data directory.
constexpr const char* moving_directory = "restore-moving";
/// This one has the whole old history, so the files in the data directory are the new history's.
constexpr const char* moved_directory = "restore-moved";

/// The notes of an import stay, because they describe ZooKeeper's files on this host.
constexpr std::array swapped_files{storage::epochs_file,
                                   storage::clean_file,
                                   storage::tail_file,
                                   storage::member_file,
                                   storage::shared_file,
                                   storage::offered_file,
                                   storage::cut_file,
                                   storage::damaged_file,
                                   storage::replacing_file,
                                   ensemble_file,
                                   origin_file,
                                   superseded_file,
                                   "last-current",
                                   "voters"};
constexpr std::array swapped_directories{storage::log_directory, storage::snapshot_directory};

std::string path_below(const std::string& directory, const std::string& name) {
  return directory.empty() ? name : directory + "/" + name;
}

bool is_listed(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

/// The paths of the history in `top`, relative to it and without `identity`.
sdk::io_result<std::vector<std::string>> swapped_paths(sdk::disk& disk, const std::string& top) {
  const auto names = disk.list(top);
  if (!names) return names.error();
  std::vector<std::string> paths;
  for (const auto* name : swapped_files)
    if (is_listed(*names, name)) paths.emplace_back(name);
  for (const auto* directory : swapped_directories) {
    if (!is_listed(*names, directory)) continue;
    const auto files = disk.list(path_below(top, directory));
    if (!files) return files.error();
    for (const auto& file : *files)
      paths.push_back(path_below(directory, file));
  }
  return paths;
}

/// Also creates the directories that are missing.
sdk::io_status sync_history_directories(sdk::disk& disk, const std::string& top) {
  for (const auto* directory : swapped_directories) {
    if (auto bad = disk.make_directory(path_below(top, directory))) return bad;
    if (auto bad = disk.sync_directory(path_below(top, directory))) return bad;
  }
  return disk.sync_directory(top);
}

sdk::io_status move_history(sdk::disk& disk, const std::string& from, const std::string& to) {
  const auto paths = swapped_paths(disk, from);
  if (!paths) return paths.error();
  for (const auto& path : *paths)
    if (auto bad = disk.rename(path_below(from, path), path_below(to, path))) return bad;
  if (auto bad = sync_history_directories(disk, to)) return bad;
  return sync_history_directories(disk, from);
}

sdk::io_status move_identity(sdk::disk& disk, const std::string& from, const std::string& to) {
  auto error =
      disk.rename(path_below(from, storage::identity_file), path_below(to, storage::identity_file));
  if (error && error->code != ENOENT) return error;
  if (auto bad = disk.sync_directory(to)) return bad;
  return disk.sync_directory(from);
}

sdk::io_status rename_durably(sdk::disk& disk, const std::string& from, const std::string& to) {
  if (auto bad = disk.rename(from, to)) return bad;
  return disk.sync_directory("");
}

}  // namespace

bool history_swap::was_interrupted() const {
  return disk_.list(moving_directory) || disk_.list(moved_directory);
}

std::optional<failure> history_swap::settle() {
  const auto names = disk_.list("");
  if (!names) return failure{names.error().message};
  if (is_listed(*names, moved_directory)) {
    if (is_listed(*names, storage::identity_file)) {
      const auto kept = name_old_history();
      return kept ? std::nullopt : std::optional{failure{kept.error().message}};
    }
    if (const auto bad = discard_new_history()) return failure{bad->message};
  } else if (!is_listed(*names, moving_directory)) {
    return {};
  }
  if (const auto bad = move_back()) return failure{bad->message};
  return {};
}

result<std::string>
history_swap::run(const std::function<std::optional<failure>()>& write_history) {
  const auto unmoved = move_out();
  auto failed = unmoved ? std::optional{failure{unmoved->message}} : write_history();
  if (!failed) {
    const auto kept = name_old_history();
    if (kept) return disk_.full_path(*kept);
    failed = failure{kept.error().message};
  }
  if (const auto bad = settle()) failed->message += "; then " + bad->message;
  return failure{failed->message + ". No data was lost; fix the cause, and repeat the restore"};
}

sdk::io_status history_swap::move_out() {
  if (auto bad = sync_history_directories(disk_, moving_directory)) return bad;
  if (const auto file = disk_.open(storage::creating_file, sdk::disk::mode::create); !file)
    return file.error();
  if (auto bad = disk_.sync_directory("")) return bad;
  if (auto bad = move_identity(disk_, "", moving_directory)) return bad;
  if (auto bad = move_history(disk_, "", moving_directory)) return bad;
  return rename_durably(disk_, moving_directory, moved_directory);
}

sdk::io_status history_swap::discard_new_history() {
  const auto paths = swapped_paths(disk_, "");
  if (!paths) return paths.error();
  for (const auto& path : *paths)
    if (auto bad = disk_.remove(path)) return bad;
  if (auto bad = sync_history_directories(disk_, "")) return bad;
  return rename_durably(disk_, moved_directory, moving_directory);
}

sdk::io_status history_swap::move_back() {
  if (auto bad = move_history(disk_, moving_directory, "")) return bad;
  if (auto bad = move_identity(disk_, moving_directory, "")) return bad;
  if (auto bad = disk_.remove(storage::creating_file)) return bad;
  // The port removes no directories. An empty one that stays is harmless.
  std::error_code ignored;
  for (const auto* directory : swapped_directories)
    std::filesystem::remove(disk_.full_path(path_below(moving_directory, directory)), ignored);
  std::filesystem::remove(disk_.full_path(moving_directory), ignored);
  return disk_.sync_directory("");
}

sdk::io_result<std::string> history_swap::name_old_history() {
  const auto names = disk_.list("");
  if (!names) return names.error();
  const auto stem =
      storage::before_restore_prefix + internal::format_utc("%Y%m%dT%H%M%SZ", now_.ms / 1000);
  auto name = stem;
  for (int number = 2; is_listed(*names, name); ++number)
    name = stem + "-" + std::to_string(number);
  if (auto bad = disk_.remove(storage::creating_file)) return *bad;
  if (auto bad = rename_durably(disk_, moved_directory, name)) return *bad;
  return name;
}

}  // namespace troupe::offline
