#include "runtime/program/cli/backup/remote_copies.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <fstream>
#include <ostream>
#include <random>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/base/internal/numbers.hpp"
#include "runtime/program/cli/backup/download.hpp"

namespace troupe::cli::backup {
namespace {

constexpr std::size_t copy_id_digits = 16;
constexpr std::size_t copy_source_offset = std::string_view{"troupe-20270101T030000Z-"}.size();

std::string copy_name(const offline::backup_info& info) {
  const auto& [time, ensemble] = info.source.stamp;
  const auto source = ensemble != 0 && ensemble != trial_ensemble ? ensemble : info.source.instance;
  // A server of release 0.2.0 sends no time.
  return "troupe-" + file_name_time(std::max<std::int64_t>(time.ms, 1)) + '-' +
         internal::hex_number(source, copy_id_digits) + '-' +
         internal::hex_number(info.last.value, copy_id_digits) + ".backup";
}

/// Whether `name` is a result of `copy_name`, followed by the pattern `suffix`.
bool is_copy_name(const std::string& name, const std::string& suffix = "") {
  std::string id;
  for (std::size_t i = 0; i < copy_id_digits; ++i)
    id += "[0-9a-f]";
  const auto pattern = "troupe-????????T??????Z-" + id + '-' + id + ".backup" + suffix;
  return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
}

std::string source_in_copy_name(const std::string& name) {
  return name.substr(copy_source_offset, copy_id_digits);
}

/// The digits sort as the zxids do.
std::string zxid_in_copy_name(const std::string& name) {
  return name.substr(copy_source_offset + copy_id_digits + 1, copy_id_digits);
}

struct pruning_plan {
  bool has_newest = false;  ///< The listing has the new copy, or a later one that has replaced it.
  std::vector<std::string> expired;    ///< The oldest first.
  std::vector<std::string> abandoned;  ///< Unfinished uploads that are older than all kept copies.
  std::size_t foreign = 0;             ///< The number of copies from other sources.
};

pruning_plan plan_pruning(const std::vector<std::string>& names, const std::string& newest,
                          std::size_t keep) {
  pruning_plan plan;
  std::set<std::pair<std::string, std::string>> older;
  for (const auto& name : names) {
    if (!is_copy_name(name)) continue;
    if (source_in_copy_name(name) != source_in_copy_name(newest))
      ++plan.foreign;
    else if (zxid_in_copy_name(name) >= zxid_in_copy_name(newest))
      plan.has_newest = true;
    else
      older.emplace(zxid_in_copy_name(name), name);
  }
  while (older.size() >= keep)
    plan.expired.push_back(older.extract(older.begin()).value().second);
  const auto oldest_kept = older.empty() ? zxid_in_copy_name(newest) : older.begin()->first;
  for (const auto& name : names) {
    if (is_copy_name(name, ".*.partial") &&
        source_in_copy_name(name) == source_in_copy_name(newest) &&
        zxid_in_copy_name(name) < oldest_kept)
      plan.abandoned.push_back(name);
  }
  return plan;
}

std::optional<failure> compare_copy(const rclone_directory& remote, const std::string& name,
                                    const std::filesystem::path& file) {
  std::ifstream original{file, std::ios::binary};
  bool is_equal = original.is_open();
  std::string expected;
  const auto compare = [&](std::string_view bytes) {
    expected.resize(bytes.size());
    is_equal =
        is_equal && original.read(expected.data(), std::ssize(expected)) && expected == bytes;
  };
  if (auto bad = remote.read(name, compare)) return bad;
  if (is_equal && original.peek() == std::ifstream::traits_type::eof()) return std::nullopt;
  return failure{"the copy that was read back differs from the backup; check the remote's storage "
                 "and this disk"};
}

/// Deletes the copy unless its header forbids that. Returns whether it was deleted.
result<bool> delete_copy(const rclone_directory& remote, const std::string& name,
                         const offline::backup_info& newest, std::ostream& err) {
  const auto start = remote.read_start(name, storage::snapshot_header_size);
  if (!start) return start.error();
  const auto header = storage::decode_snapshot_header(*start).header;
  const auto reason = header ? offline::reason_to_keep(offline::info_of_header(*header), newest)
                             : "its header is unreadable";
  if (!reason.empty()) {
    warn_of_kept_backup(err, remote.path_of(name), reason);
    return false;
  }
  if (auto bad = remote.remove(name)) return *bad;
  return true;
}

/// Another machine may prune the directory at the same time.
bool has_vanished(const rclone_directory& remote, const std::string& name) {
  const auto names = remote.list();
  return names && std::ranges::count(*names, name) == 0;
}

}  // namespace

result<std::string> store_copy(const rclone_directory& remote, const std::filesystem::path& file,
                               const offline::backup_info& info) {
  const auto name = copy_name(info);
  const auto partial = name + '.' + internal::hex_number(std::random_device{}()) + ".partial";
  if (auto bad = remote.upload(file, partial)) return *bad;
  if (auto bad = compare_copy(remote, partial, file)) {
    std::ignore = remote.remove(partial);  // If this fails too, a later pruning deletes the file.
    return *bad;
  }
  if (auto bad = remote.rename(partial, name)) return *bad;
  return name;
}

result<std::size_t> prune_copies(const rclone_directory& remote, const offline::backup_info& newest,
                                 std::size_t keep, std::ostream& err) {
  const auto names = remote.list();
  if (!names) return names.error();
  const auto plan = plan_pruning(*names, copy_name(newest), keep);
  if (!plan.has_newest)
    return failure{"the remote does not list the new copy; check that it keeps what it receives"};
  if (plan.foreign > 0) {
    err << "troupe: warning: " << harmless(remote.path_of("")) << " has " << plan.foreign
        << (plan.foreign == 1 ? " copy" : " copies")
        << " of other ensembles, to which --keep does not apply. Delete those that you no longer "
           "need\n";
  }
  std::size_t count = 0;
  for (const auto& name : plan.expired) {
    const auto deleted = delete_copy(remote, name, newest, err);
    if (!deleted && !has_vanished(remote, name)) return deleted.error();
    if (deleted && *deleted) ++count;
  }
  for (const auto& name : plan.abandoned)
    if (auto bad = remote.remove(name); bad && !has_vanished(remote, name)) return *bad;
  return count;
}

}  // namespace troupe::cli::backup
