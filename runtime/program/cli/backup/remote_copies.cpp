#include "runtime/program/cli/backup/remote_copies.hpp"

#include <fnmatch.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <functional>
#include <ostream>
#include <random>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/backup/download.hpp"

namespace troupe::cli::backup {
namespace {

constexpr std::size_t copy_id_digits = 16;
constexpr std::size_t copy_source_offset = std::string_view{"troupe-20270101T030000Z-"}.size();
constexpr std::size_t copy_name_size =
    copy_source_offset + 2 * copy_id_digits + std::string_view{"-.backup"}.size();

std::string copy_name(const offline::backup_info& info) {
  const auto& [time, ensemble] = info.source.stamp;
  const auto source = ensemble != 0 && ensemble != trial_ensemble ? ensemble : info.source.instance;
  // An old backup has no time.
  return "troupe-" + file_name_time(std::max<std::int64_t>(time.ms, 1)) + '-' +
         hex_number(source, copy_id_digits) + '-' + hex_number(info.last.value, copy_id_digits) +
         ".backup";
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

/// Returns the temporary name of an upload that ends within `time_left`. This function and the next
/// take the more cautious of two clocks, so that one wrong clock costs no running upload.
std::string upload_name(const offline::backup_info& info, const std::string& owner,
                        std::chrono::milliseconds time_left) {
  const auto now_ms = std::max(wall_clock_ms(), info.source.stamp.time.ms);
  const auto deadline_s = static_cast<std::uint64_t>(now_ms / 1000 + time_left.count() / 1000);
  return copy_name(info) + '.' + owner + '-' + hex_number(deadline_s) + ".partial";
}

/// Whether the process that began the upload `name` can no longer finish it. `oldest_kept` is the
/// zxid of the oldest copy that stays.
bool is_abandoned_upload(const std::string& name, const offline::backup_info& newest,
                         const std::string& owner, const std::string& oldest_kept) {
  constexpr std::int64_t max_clock_skew_s = 3600;
  constexpr std::int64_t day_ms = 86'400'000;
  const auto saved_ms = newest.source.stamp.time.ms;
  const auto now_ms = saved_ms > 0 ? std::min(wall_clock_ms(), saved_ms) : wall_clock_ms();
  const auto begin = copy_name_size + 1;
  const auto tag = name.substr(begin, name.find('.', begin) - begin);
  const auto dash = tag.find('-');
  if (dash == std::string::npos) {
    // Release 0.7 records no owner and no deadline.
    return zxid_in_copy_name(name) < oldest_kept ||
           (zxid_in_copy_name(name) < zxid_in_copy_name(copy_name(newest)) &&
            name < "troupe-" + file_name_time(now_ms - day_ms));
  }
  const auto deadline_s = parse_number<std::int64_t>(tag.substr(dash + 1), 16);
  return tag.substr(0, dash) == owner ||
         (deadline_s && *deadline_s < now_ms / 1000 - max_clock_skew_s);
}

struct pruning_plan {
  bool has_newest = false;  ///< The listing has the new copy, or a later one that has replaced it.
  bool has_copy = false;    ///< The listing has a finished copy from this source.
  std::vector<std::string> expired;    ///< The oldest first.
  std::vector<std::string> abandoned;  ///< Unfinished uploads from this source, the oldest first.
  std::size_t other_uploads = 0;       ///< The number of unfinished uploads that stay.
  std::size_t foreign = 0;             ///< The number of copies from other sources.
};

pruning_plan plan_pruning(const std::vector<std::string>& names, const offline::backup_info& info,
                          const std::string& owner, std::size_t keep) {
  const auto newest = copy_name(info);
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
  plan.has_copy = plan.has_newest || !older.empty();
  while (older.size() >= keep)
    plan.expired.push_back(older.extract(older.begin()).value().second);
  const auto oldest_kept = older.empty() ? zxid_in_copy_name(newest) : older.begin()->first;
  for (const auto& name : names) {
    if (!is_copy_name(name, ".*.partial")) continue;
    if (source_in_copy_name(name) == source_in_copy_name(newest) &&
        is_abandoned_upload(name, info, owner, oldest_kept))
      plan.abandoned.push_back(name);
    else
      ++plan.other_uploads;
  }
  std::ranges::sort(plan.abandoned);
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

/// Makes room for an upload. `prune_copies` reports a file that cannot be deleted.
void delete_abandoned_uploads(const rclone_directory& remote, const pruning_plan& plan) {
  // After a failed renaming, an upload can be the only good copy.
  for (std::size_t i = plan.has_copy ? 0 : 1; i < plan.abandoned.size(); ++i)
    std::ignore = remote.remove(plan.abandoned[i]);
}

}  // namespace

std::string upload_owner(int descriptor) {
  std::string boot_id;
  std::ifstream{"/proc/sys/kernel/random/boot_id"} >> boot_id;
  struct ::stat directory{};
  // Some file systems have no locks, so this repeats the call that `lock_directory` may ignore.
  const bool is_exclusive = !boot_id.empty() && ::fstat(descriptor, &directory) == 0 &&
                            ::flock(descriptor, LOCK_EX | LOCK_NB) == 0;
  const auto identity = is_exclusive
                            ? formatted("{} {} {}", boot_id, directory.st_dev, directory.st_ino)
                            : std::to_string(std::random_device{}());
  return hex_number(std::hash<std::string>{}(identity), copy_id_digits);
}

result<std::string> store_copy(const rclone_directory& remote, const std::filesystem::path& file,
                               const offline::backup_info& info, const std::string& owner,
                               std::size_t keep) {
  const auto name = copy_name(info);
  const auto names = remote.list();
  if (!names) return names.error();
  // A renaming first deletes the file that has the name, which may be the only good copy.
  if (std::ranges::count(*names, name) > 0 && !compare_copy(remote, name, file)) return name;
  // A key need not allow this. If the bucket stays missing, the upload reports that.
  if (names->empty()) std::ignore = remote.create();
  const auto plan = plan_pruning(*names, info, owner, keep);
  delete_abandoned_uploads(remote, plan);

  const auto partial = upload_name(info, owner, remote.time_left());
  auto bad = remote.upload(file, partial);
  if (!bad) bad = compare_copy(remote, partial, file);
  if (bad) {
    std::ignore = remote.for_cleanup().remove(partial);  // Otherwise the next copy deletes it.
    if (plan.other_uploads > 0) {
      bad->message += formatted(". Unfinished uploads (*.partial) of other commands stay in the "
                                "target: {}; delete those that no longer run",
                                plan.other_uploads);
    }
    return *bad;
  }
  if (auto unnamed = remote.rename(partial, name)) return *unnamed;
  return name;
}

result<std::size_t> prune_copies(const rclone_directory& remote, const offline::backup_info& newest,
                                 const std::string& owner, std::size_t keep, std::ostream& err) {
  const auto names = remote.list();
  if (!names) return names.error();
  const auto plan = plan_pruning(*names, newest, owner, keep);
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
