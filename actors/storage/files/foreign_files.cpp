#include "actors/storage/files/foreign_files.hpp"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <iterator>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/server_files.hpp"
#include "actors/storage/files/small_file.hpp"

namespace troupe::storage {
namespace {

/// ZooKeeper keeps its log and snapshots in this subdirectory of `dataDir` and `dataLogDir`.
constexpr std::string_view zookeeper_directory = "version-2";
constexpr std::size_t max_names_listed = 5;

/// Whether `name` is `prefix`, a zxid in hexadecimal, and optionally an extension.
bool has_zxid_after(std::string_view prefix, std::string_view name) {
  if (!name.starts_with(prefix)) return false;
  name.remove_prefix(prefix.size());
  const auto digits = name.substr(0, name.find('.'));
  return !digits.empty() && is_lower_hex(digits);
}

bool is_zookeeper_data(std::string_view name, bool in_zookeeper_directory) {
  if (name == zookeeper_directory || name == "currentEpoch" || name == "acceptedEpoch") return true;
  // Elsewhere, a name such as log.1 is more likely a rotated text log.
  return has_zxid_after("snapshot.", name) ||
         (in_zookeeper_directory && has_zxid_after("log.", name));
}

std::vector<std::string> readable_names(sdk::disk& disk, const std::string& directory) {
  auto names = disk.list(directory);
  return names ? std::move(*names) : std::vector<std::string>{};
}

void find_zookeeper_files(sdk::disk& disk, evidence::directory& found) {
  std::size_t count = 0;
  const auto add = [&](const std::string& path, bool is_data) {
    found.has_zookeeper_data = found.has_zookeeper_data || is_data;
    if (++count <= max_names_listed) found.zookeeper_files += (count == 1 ? "" : ", ") + path;
    if (count == max_names_listed + 1) found.zookeeper_files += ", ...";
  };
  const bool inside = disk.full_path("").find(zookeeper_directory) != std::string::npos;
  for (const auto& name : readable_names(disk, "")) {
    if (name == "myid") add(name, false);
    if (is_zookeeper_data(name, inside)) add(name, true);
    // Packages and container images put `dataDir` and `dataLogDir` below one directory.
    if (name != "data" && name != "datalog" && name != "log") continue;
    for (const auto& child : readable_names(disk, name)) {
      if (child == zookeeper_directory) add(name + "/" + child, true);
    }
  }
}

/// A server that has only waited for its first leader has no data.
bool holds_server_data(sdk::disk& disk, const std::string& directory) {
  const auto epochs = read_small_file(disk, directory + "/" + epochs_file);
  return epochs && *epochs && (*epochs)->starts_with("troupe-epochs ") &&
         (*epochs)->find("\ncurrent 0\n") == std::string::npos;
}

std::string find_nearby_data(sdk::disk& disk) {
  constexpr std::size_t max_children = 1000;
  auto names = readable_names(disk, "");
  names.resize(std::min(names.size(), max_children));
  names.emplace_back("..");
  for (const auto& name : names) {
    // The server's own former histories are no sign of a wrong path.
    if (name == "replaced" || name.starts_with("diverged-") || name.starts_with("damaged-"))
      continue;
    if (holds_server_data(disk, name))
      return std::filesystem::path{disk.full_path(name)}.lexically_normal().string();
  }
  return {};
}

}  // namespace

bool is_unfinished_file(std::string_view directory, std::string_view name) {
  constexpr std::string_view suffix = ".tmp";
  if (!name.ends_with(suffix)) return false;
  const auto stem = name.substr(0, name.size() - suffix.size());
  if (directory == log_directory) {
    const auto path = std::string{directory} + "/" + std::string{name};
    return path == unfinished_segment || path == unfinished_base || number_in(stem, ".log");
  }
  if (directory == snapshot_directory) {
    return number_in(stem, "") || number_in(stem, ".snapshot") || number_in(stem, received_suffix);
  }
  constexpr std::string_view small_files[] = {identity_file,  epochs_file, clean_file, tail_file,
                                              member_file,    shared_file, cut_file,   damaged_file,
                                              replacing_file, offered_file};
  return name == space_probe || std::ranges::find(small_files, stem) != std::end(small_files);
}

bool has_history(sdk::disk& disk) {
  const auto epochs = read_epochs(disk);
  return !epochs || (*epochs && (*epochs)->current != 0);
}

evidence::directory examine_directory(sdk::disk& disk) {
  evidence::directory found;
  found.path = disk.full_path("");
  const auto identity = read_identity(disk);
  found.is_new = identity && !*identity;
  found.has_history = has_history(disk);
  found.superseded = static_cast<bool>(disk.open(superseded_file, sdk::disk::mode::read));
  if (!found.has_history) found.nearby_data = find_nearby_data(disk);
  find_zookeeper_files(disk, found);
  return found;
}

}  // namespace troupe::storage
