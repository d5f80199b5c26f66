#include "runtime/server/offline/zookeeper/data_files.hpp"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <tuple>

#include <troupe/base/text.hpp>

#include "actors/learner/readers/transaction.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"
#include "runtime/server/offline/zookeeper/log_file.hpp"

namespace troupe::offline::zookeeper {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> entries_of(const fs::path& directory, std::error_code& error) {
  std::vector<fs::path> paths;
  for (fs::directory_iterator entry{directory, error}, end; !error && entry != end;
       entry.increment(error))
    paths.push_back(entry->path());
  return paths;
}

/// The files named `prefix`, a hexadecimal zxid and optionally the suffix of a compression.
std::vector<data_file> files_named(const fs::path& directory, std::string_view prefix) {
  std::error_code error;
  std::vector<data_file> files;
  for (const auto& path : entries_of(directory, error)) {
    const auto name = path.filename().string();
    if (!name.starts_with(prefix)) continue;
    auto rest = std::string_view{name}.substr(prefix.size());
    const auto at = take_number<std::uint64_t>(rest, 16);
    if (at && (rest.empty() || rest == ".gz" || rest == ".snappy"))
      files.push_back({zxid{*at}, path.string()});
  }
  if (error && error != std::errc::no_such_file_or_directory)
    throw read_error{formatted("{} cannot be read: {}; check the path and its permissions",
                               directory.string(), error.message())};
  std::ranges::sort(files, [](const data_file& a, const data_file& b) {
    return std::tie(a.at, a.path) < std::tie(b.at, b.path);
  });
  return files;
}

/// `directory` itself if it is a `version-2` directory or a copy of one.
std::string version_directory(const fs::path& directory) {
  const auto below = directory / "version-2";
  std::error_code ignored;
  if (fs::exists(below, ignored)) return below.string();
  const bool is_named = fs::weakly_canonical(directory / ".", ignored).filename() == "version-2";
  const bool is_copy = !files_named(directory, "snapshot.").empty();
  return (is_named || is_copy ? directory : below).string();
}

}  // namespace

std::optional<std::uint32_t> read_number_file(const std::string& path) {
  std::error_code error;
  if (!fs::exists(path, error) && !error) return std::nullopt;
  std::string text;
  try {
    text = buffered_input{file_source(path)}.peek(64);
  } catch (const read_error& problem) {
    throw read_error{formatted("{} cannot be read: {}; check the file and its permissions", path,
                               problem.what())};
  }
  std::erase_if(text, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  const auto number = parse_number<std::uint32_t>(without_byte_order_mark(text));
  if (!number)
    throw read_error{path +
                     ", offset 0: the file must hold one decimal number; correct or restore it"};
  return number;
}

data_files find_data_files(const std::string& data_dir, const std::string& log_dir) {
  data_files files;
  files.snapshot_dir = version_directory(data_dir);
  files.log_dir = log_dir.empty() ? files.snapshot_dir : version_directory(log_dir);
  files.snapshots = files_named(files.snapshot_dir, "snapshot.");
  files.logs = files_named(files.log_dir, "log.");
  files.current_epoch = read_number_file(files.snapshot_dir + "/currentEpoch");
  files.accepted_epoch = read_number_file(files.snapshot_dir + "/acceptedEpoch").value_or(0);
  return files;
}

directory_position position_of(const data_files& files) {
  directory_position position{{}, files.current_epoch.value_or(0)};
  if (!files.snapshots.empty()) position.newest = files.snapshots.back().at;
  if (files.logs.empty()) return position;
  position.newest = std::max(position.newest, files.logs.back().at);
  try {
    log_file log{file_source(files.logs.back().path)};
    while (const auto transaction = log.next())
      position.newest = std::max(position.newest, zxid_of(*transaction));
  } catch (const read_error&) {
    return position;  // An import reports the error, and a later start sees a changed position.
  }
  return position;
}

void check_log_location(const data_files& files) {
  std::error_code ignored;
  if (fs::equivalent(files.snapshot_dir, files.log_dir, ignored) ||
      files_named(files.snapshot_dir, "log.").empty())
    return;
  throw read_error{formatted("{} holds transaction logs, but the log directory is {}; correct "
                             "dataLogDir or --log-dir, or move the logs there",
                             files.snapshot_dir, files.log_dir)};
}

/// ZooKeeper 3.4 writes its first snapshot late, so its `version-2` can be empty despite writes.
std::string find_absent_log(const data_files& files) {
  std::error_code ignored;
  if (!files.logs.empty() || !fs::exists(files.snapshot_dir, ignored)) return {};
  return formatted(
      "the log directory {}{}{}", files.log_dir,
      fs::exists(files.log_dir, ignored) ? " holds no transaction log" : " does not exist",
      files.snapshots.empty()
          ? ", and ZooKeeper has left no snapshot"
          : formatted(", so any writes after {} are missing", files.snapshots.back().path));
}

void check_stopped(const data_files& files) {
  if (files.logs.empty()) return;
  std::error_code ignored;
  const auto log = fs::canonical(files.logs.back().path, ignored);
  if (log.empty()) return;
  for (const auto& process : entries_of("/proc", ignored)) {
    for (const auto& descriptor : entries_of(process / "fd", ignored)) {
      // The mode of the link is the mode in which the file is open.
      if (fs::read_symlink(descriptor, ignored) == log &&
          (fs::symlink_status(descriptor, ignored).permissions() & fs::perms::owner_write) !=
              fs::perms::none)
        throw read_error{formatted("process {} is writing to {}; stop ZooKeeper first",
                                   process.filename().string(), log.string())};
    }
  }
}

}  // namespace troupe::offline::zookeeper
