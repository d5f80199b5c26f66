#include "actors/storage/files/inventory.hpp"

#include <algorithm>
#include <cerrno>
#include <span>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/replaced_data.hpp"

namespace troupe::storage {
namespace {

struct history_files {
  std::map<std::string, file_info> known;  ///< By path.
  std::uint64_t unreadable = 0;            ///< Files and directories with an I/O error.

  void add_error(const sdk::io_error& error) {
    if (error.code != ENOENT && error.code != ENOTDIR) ++unreadable;
  }

  void add_file(sdk::disk& disk, const std::string& path) {
    const auto file = disk.open(path, sdk::disk::mode::read);
    if (!file) return add_error(file.error());
    std::string bytes(inspected_bytes, '\0');
    const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{bytes}));
    if (!got) return add_error(got.error());
    bytes.resize(*got);
    if (const auto info = inspect_file(bytes)) known.emplace(path, *info);
  }

  void add_directory(sdk::disk& disk, const std::string& directory) {
    const auto names = disk.list(directory);
    if (!names) return add_error(names.error());
    const auto prefix = directory + "/";
    for (const auto& name : *names) {
      if (number_in(name, ".log") || number_in(name, ".snapshot") ||
          number_in(name, received_suffix))
        add_file(disk, prefix + name);
    }
  }
};

history_files files_below(sdk::disk& disk, const std::vector<std::string>& directories) {
  history_files files;
  for (const auto& directory : directories)
    files.add_directory(disk, directory);
  return files;
}

std::uint64_t count_outdated(const history_files& files, const file_format& format) {
  return static_cast<std::uint64_t>(std::ranges::count_if(
      files.known, [&](const auto& file) { return file.second.is_outdated(format); }));
}

}  // namespace

std::optional<failure> check_keys(sdk::disk& disk, const shared_keys& keys) {
  // The later steps of a start report an unreadable file.
  for (const auto& [path, info] : files_below(disk, {log_directory, snapshot_directory}).known) {
    if (!info.key_id || (keys && keys->has(*info.key_id))) continue;
    const auto needs =
        formatted("{} is encrypted with the key {}", disk.full_path(path), hex16(*info.key_id));
    if (!keys) {
      return failure{needs + ", but encryption_key_file is not set. Nothing was changed. Set that "
                             "option to the file with this key"};
    }
    return failure{formatted("{}, but encryption_key_file has only {}. Nothing was changed. Add "
                             "the missing key as a further line of that file",
                             needs, keys->list_ids())};
  }
  return std::nullopt;
}

bool needs_rewrite(sdk::disk& disk, const file_format& format) {
  return count_outdated(files_below(disk, {log_directory, snapshot_directory}), format) > 0;
}

outdated_files find_outdated_files(sdk::disk& disk, const file_format& format) {
  const auto names = disk.list("");
  if (!names) return {{"", 1}};
  outdated_files found;
  for (const auto& name : *names) {
    history_files files;
    if (name == log_directory || name == snapshot_directory) {
      files = files_below(disk, {name});
    } else if (name == "replaced" || name.starts_with("diverged-") ||
               name.starts_with("damaged-") || name.starts_with(before_restore_prefix)) {
      files = files_below(disk, {name + "/" + log_directory, name + "/" + snapshot_directory});
    }
    if (const auto count = count_outdated(files, format) + files.unreadable; count > 0)
      found[name] = count;
  }
  return found;
}

}  // namespace troupe::storage
