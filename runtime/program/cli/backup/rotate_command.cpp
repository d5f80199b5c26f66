// `troupe backup rotate`.
#include <fnmatch.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <ostream>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/znodes.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/base/internal/backup_record.hpp"
#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/download.hpp"
#include "runtime/program/cli/backup/remote_copies.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/security/new_files.hpp"
#include "runtime/server/offline/backup_file.hpp"
#include "runtime/server/offline/pending_file.hpp"

namespace troupe::cli::backup {
namespace {

namespace fs = std::filesystem;

/// The backup is saved, so a caller repeats only the copy. The systemd unit and the chart do.
constexpr int exit_copy_failed = 6;

struct rotate_request {
  std::string directory;
  std::uint32_t keep = 14;
  std::int64_t warn_after_ms = std::int64_t{36} * 3'600'000;
  bool has_warn_after = false;
  std::string key_file;
  std::string copy_to;  ///< Empty without a copy.
  std::int64_t copy_timeout_ms = std::int64_t{30} * 60'000;
  bool copy_only = false;
  std::string owner;  ///< Marks the upload; set once the directory is locked.
};

fs::path free_backup_name(const fs::path& directory) {
  const auto stem = "troupe-" + file_name_time(wall_clock_ms());
  auto file = directory / (stem + ".backup");
  for (int number = 2; fs::exists(fs::symlink_status(file)); ++number)
    file = directory / (stem + '_' + std::to_string(number) + ".backup");
  return file;
}

bool is_rotated_backup(const fs::directory_entry& entry) {
  const auto name = entry.path().filename();
  return entry.is_regular_file() &&
         (::fnmatch("troupe-????????T??????Z.backup", name.c_str(), 0) == 0 ||
          ::fnmatch("troupe-????????T??????Z_[0-9]*.backup", name.c_str(), 0) == 0);
}

/// Deletes only backups for which the verified file `newest` can stand in, so that an empty or
/// restored ensemble displaces none of its predecessor's. Returns their number.
std::size_t prune_backups(const fs::path& newest, const offline::backup_info& info,
                          std::size_t keep, std::ostream& err) {
  std::set<std::pair<zxid, fs::path>> older;  // A wrong clock cannot change this order.
  for (const auto& entry : fs::directory_iterator{newest.parent_path()}) {
    if (entry.path() == newest || !is_rotated_backup(entry)) continue;
    const auto found = offline::read_backup_info(entry.path().string());
    const auto reason = found ? offline::reason_to_keep(*found, info) : "its header is unreadable";
    if (reason.empty())
      older.emplace(found->last, entry.path());
    else
      warn_of_kept_backup(err, entry.path().string(), reason);
  }
  std::size_t deleted = 0;
  for (; older.size() >= keep; ++deleted)
    fs::remove(older.extract(older.begin()).value().second);
  return deleted;
}

/// Orders by the ensemble's time, because the clock that has named a file may have been wrong.
fs::path newest_backup(const std::string& directory) {
  std::set<std::tuple<std::int64_t, zxid, fs::path>> backups;
  for (const auto& entry : fs::directory_iterator{fs::absolute(directory)}) {
    if (!is_rotated_backup(entry)) continue;
    if (const auto info = offline::read_backup_info(entry.path().string()))
      backups.emplace(info->source.stamp.time.ms, info->last, entry.path());
  }
  if (backups.empty())
    throw_failure({directory + " has no backup troupe-TIME.backup; leave out --copy-only"});
  return std::get<fs::path>(*backups.rbegin());
}

int record_backup(workplace& at, std::int64_t warn_after_ms) {
  const std::string path{backup_record_path};
  const auto text = std::to_string(warn_after_ms);
  const blob data{std::string_view{text}};
  auto error = at.with.write(set_data_op{path, data}).front().error;
  if (error == error_code::no_node)
    error = at.with.write(create_op{path, data, znodes::open_acl()}).front().error;
  if (error == error_code::ok || error == error_code::node_exists) return exit_ok;
  at.err << "troupe: the backup is saved, but the ensemble has not recorded it; check the next "
            "error\n";
  return refused(at, path, error);
}

/// Returns the time from now until the next backup is overdue, or 0 for never. A late copy of a
/// backup must not postpone that.
std::int64_t time_until_overdue(const rotate_request& request, const offline::backup_info& info) {
  if (!request.copy_only || request.warn_after_ms == 0) return request.warn_after_ms;
  const std::int64_t age_ms = wall_clock_ms() - info.source.stamp.time.ms;
  return std::max<std::int64_t>(request.warn_after_ms - std::max<std::int64_t>(age_ms, 0), 1);
}

int record_copy(workplace& at, bool has_failed) {
  const std::string path{backup_copy_failure_path};
  const auto error = has_failed
                         ? at.with.write(create_op{path, blob{}, znodes::open_acl()}).front().error
                         : at.with.write(delete_op{path}).front().error;
  const auto unchanged = has_failed ? error_code::node_exists : error_code::no_node;
  if (error == error_code::ok || error == unchanged) return exit_ok;
  at.err << "troupe: the ensemble has not recorded the copy's outcome; check the next error\n";
  return refused(at, path, error);
}

/// Copies the verified backup `file`, and adds the outcome to `summary`.
std::optional<failure> copy_backup(const rotate_request& request, const fs::path& file,
                                   const offline::backup_info& info, json& summary,
                                   std::ostream& err) {
  const rclone_directory remote{request.copy_to,
                                std::chrono::milliseconds{request.copy_timeout_ms}};
  const auto name = store_copy(remote, file, info, request.owner, request.keep);
  if (!name)
    return failure{
        formatted("cannot copy the backup to {}: {}", request.copy_to, name.error().message)};
  summary["copy"] = remote.path_of(*name);
  const auto deleted = prune_copies(remote, info, request.owner, request.keep, err);
  if (!deleted)
    return failure{
        formatted("cannot apply --keep to {}: {}", request.copy_to, deleted.error().message)};
  summary["deleted_copies"] = *deleted;
  return std::nullopt;
}

/// The records come last, so that a command that is killed during the copy leaves a backup overdue.
int finish_rotation(const rotate_request& request, const fs::path& file,
                    const offline::backup_info& info, json summary, workplace& at) {
  const bool copies = !request.copy_to.empty();
  const auto bad = copies ? copy_backup(request, file, info, summary, at.err) : std::nullopt;
  print_summary(at.show, summary);
  if (bad) {
    at.err << "troupe: " << harmless(bad->message) << "\ntroupe: the backup stays in "
           << harmless(file.string()) << "; to repeat only the copy, add --copy-only\n";
  }
  int code = exit_ok;
  try {
    if (copies) code = record_copy(at, bad.has_value());
    if (code == exit_ok && (!request.copy_only || request.has_warn_after))
      code = record_backup(at, time_until_overdue(request, info));
  } catch (const not_connected& error) {
    if (!bad) throw;
    at.err << "troupe: the ensemble has not recorded the failure: " << error.what() << '\n';
  }
  return bad ? exit_copy_failed : code;
}

int copy_newest_backup(const rotate_request& request, workplace& at) {
  const auto file = newest_backup(request.directory);
  const auto info = value_or_throw(offline::verify_backup_checksums(file.string()));
  json summary{{"file", file.string()}};
  add_backup_source(summary, info);
  return finish_rotation(request, file, info, std::move(summary), at);
}

int rotate_backups(rotate_request request, workplace& at) {
  const auto lock = security::lock_directory(request.directory);
  request.owner = upload_owner(lock.get());
  if (request.copy_only) return copy_newest_backup(request, at);
  const auto file = free_backup_name(fs::absolute(request.directory));
  offline::pending_file output{file, harmless(file.string())};
  const int code = download_backup(at, [&](std::string_view bytes) { output.append(bytes); });
  if (code != exit_ok) return code;
  json summary{{"file", file.string()}, {"server", connected_server(at)}};
  const auto info = offline::verify_backup(output.readable_path(), request.key_file);
  if (!info) {
    throw_failure({formatted(
        "cannot verify the new backup: {}. {} was not changed; check --key-file and the disks",
        info.error().message, request.directory)});
  }
  output.commit();
  add_backup_source(summary, *info);
  summary["znodes"] = info->znodes;
  summary["encrypted"] = info->encrypted;
  summary["valid"] = true;
  summary["deleted"] = prune_backups(file, *info, request.keep, at.err);
  return finish_rotation(request, file, *info, std::move(summary), at);
}

void add_copy_options(command_spec& rotate, rotate_request& request) {
  auto* const target =
      rotate
          .add_option("--copy-to", request.copy_to,
                      "Also copy the backup to this directory of an rclone remote, read it back, "
                      "and apply --keep there")
          ->type_name("REMOTE:PATH")
          ->check(rclone_target_problem);
  rotate
      .add_option("--copy-timeout", request.copy_timeout_ms,
                  "The copy fails if it takes longer than this (default: 30m)")
      ->duration_ms(bare_number::only_zero)
      ->needs(target);
  rotate
      .add_flag("--copy-only", request.copy_only, "Save no backup, and copy the newest one in DIR")
      ->needs(target);
  rotate.footer("The exit code is 6 if the backup is saved, but its copy has failed.");
}

}  // namespace

void declare_rotate(command_spec& parent, const runners& run) {
  const auto request = std::make_shared<rotate_request>();
  auto& rotate = *parent.add_subcommand(
      "rotate", "Save and verify a backup in a directory, then delete the oldest ones");
  rotate.example("backup rotate /var/backups/troupe --keep 30");
  rotate.example("backup rotate /var/backups/troupe --copy-to s3:bucket/troupe");
  add_file_name(rotate, "DIR", request->directory, "The directory of the files troupe-TIME.backup")
      ->required();
  rotate.add_option("--keep", request->keep, "How many backups of this ensemble to keep")
      ->between(1, 100'000)
      ->show_default();
  rotate
      .add_option("--warn-after", request->warn_after_ms,
                  "The ensemble reports backup_overdue if no further backup follows within this "
                  "time; 0 for never (default: 36h)")
      ->duration_ms(bare_number::only_zero);
  add_key_file(rotate, request->key_file);
  add_copy_options(rotate, *request);
  rotate.callback([request, run, warn_after = rotate.get_option("--warn-after")] {
    request->has_warn_after = warn_after->given();
    if (request->copy_timeout_ms == 0)
      throw usage_error("--copy-timeout", "a copy needs a limit; write a duration such as 2h");
    run.online([&](workplace& at) {
      try {
        return rotate_backups(*request, at);
      } catch (const std::system_error& error) {
        throw_failure({formatted("{}; check the directory, its permissions and its free space",
                                 error.what())});
      }
    });
  });
}

}  // namespace troupe::cli::backup
