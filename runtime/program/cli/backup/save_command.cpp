// `troupe backup save`.
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <memory>
#include <ostream>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/download.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/history/remote_history.hpp"
#include "runtime/server/offline/backup_file.hpp"
#include "runtime/server/offline/pending_file.hpp"
#include "runtime/server/offline/restore_source.hpp"

namespace troupe::cli::backup {
namespace {

namespace fs = std::filesystem;

struct save_request {
  std::string file;
  std::string point;      ///< Empty for the present.
  std::string directory;  ///< Empty for a running server.
  std::string key_file;
};

/// A mistyped name must not cost another file.
std::string save_target_problem(const std::string& file) {
  if (file == "-") {
    return ::isatty(STDOUT_FILENO) == 0
               ? ""
               : "a backup is binary, and standard output is a terminal; redirect the output, and "
                 "leave out -t if you use kubectl exec or docker exec";
  }
  std::error_code ignored;
  const auto status = fs::status(file, ignored);
  if (!fs::exists(status)) return "";
  if (!fs::is_regular_file(status))
    return harmless(file) + " is not a regular file; name the file to write";
  std::string start(8, '\0');
  std::ifstream{file, std::ios::binary}.read(start.data(), std::ssize(start));
  if (start == "troupesn" || fs::is_empty(file, ignored)) return "";
  return harmless(file) + " exists and is not a readable backup; remove it, or name another file";
}

/// Writes the state at `request.point` into the existing file `path`. Returns the exit code.
int rebuild_backup(workplace& at, const save_request& request, const std::string& path) {
  history::progress_reporter progress{at.err};
  auto earlier = history::remote_history::download(
      at, value_or_throw(history::parse_point(request.point)), request.key_file, progress);
  if (!earlier) return earlier.error();
  const offline::backup_source source{
      earlier->instance(), {earlier->point_time().value_or(wall_time{}), earlier->ensemble()}};
  progress.begin("writing the backup", 0);
  const auto written = [&](std::uint64_t bytes) { progress.update(bytes); };
  if (auto bad = offline::write_backup(earlier->tree(), source, earlier->keys(), path, written)) {
    progress.clear();
    const std::string name = request.file == "-" ? "to a temporary file in TMPDIR" : request.file;
    throw_failure({formatted("cannot write the backup {}: {}", name, bad->message)});
  }
  return exit_ok;
}

json save_summary(const std::string& file, const offline::backup_info& info, std::uint64_t bytes) {
  json summary{{"file", file}};
  add_backup_source(summary, info);
  summary["bytes"] = bytes;
  summary["encrypted"] = info.encrypted;
  return summary;
}

/// If `target` is a backup that `newer` cannot stand in for, gives it a second name and warns.
/// Returns that name, or an empty string.
std::string keep_old_backup(const fs::path& target, const offline::backup_info& newer,
                            std::ostream& err) {
  if (!fs::exists(target) || fs::is_empty(target)) return "";
  const auto older = offline::read_backup_info(target.string());
  const auto reason = older ? offline::reason_to_keep(*older, newer) : "its header is unreadable";
  if (reason.empty()) return "";
  const auto stem = target.string() + ".replaced-" + file_name_time(wall_clock_ms());
  auto kept = stem;
  for (int number = 2; fs::exists(fs::symlink_status(kept)); ++number)
    kept = stem + "-" + std::to_string(number);
  std::error_code cannot_link;
  fs::create_hard_link(target, kept, cannot_link);
  if (cannot_link) fs::rename(target, kept);
  err << "troupe: warning: the old " << harmless(target.string()) << " is kept as "
      << harmless(kept) << ", because " << reason
      << ". Check that you saved the server and the state that you meant\n";
  return kept;
}

/// Checks `output`, gives it the name `target`, and returns the summary.
json commit_backup(const save_request& request, const fs::path& target,
                   offline::pending_file& output, std::ostream& err) {
  const auto info = offline::verify_backup_checksums(output.readable_path());
  if (!info) {
    throw_failure({formatted("cannot verify the new backup: {}. {} was not changed. If the new "
                             "backup is corrupt, check this disk and the server's, and retry",
                             info.error().message, request.file)});
  }
  auto summary = save_summary(request.file, *info, fs::file_size(output.readable_path()));
  if (const auto kept = keep_old_backup(target, *info, err); !kept.empty()) summary["kept"] = kept;
  output.commit();
  return summary;
}

int save_to_file(const save_request& request, workplace& at) {
  const auto target = fs::weakly_canonical(fs::absolute(request.file));
  offline::pending_file output{target, harmless(target.string())};
  const int code = request.point.empty()
                       ? download_backup(at, [&](std::string_view bytes) { output.append(bytes); })
                       : rebuild_backup(at, request, output.readable_path());
  if (code != exit_ok) return code;
  auto summary = commit_backup(request, target, output, at.err);
  summary["server"] = connected_server(at);
  print_summary(at.show, summary);
  return exit_ok;
}

int save_directory(const save_request& request, standalone_workplace& at) {
  if (const auto bad = offline::check_stopped(request.directory)) throw_failure(*bad);
  auto source = value_or_throw(offline::load_directory_source(request.directory, request.key_file));
  const auto keys = value_or_throw(offline::read_keys(request.key_file));
  const auto target = fs::weakly_canonical(fs::absolute(request.file));
  offline::pending_file output{target, harmless(target.string())};
  if (const auto bad = offline::write_backup(source.tree, source.info.source, keys,
                                             output.readable_path(), [](std::uint64_t) {}))
    throw_failure({formatted("cannot write the backup {}: {}", request.file, bad->message)});
  print_summary(at.show, commit_backup(request, target, output, at.err));
  return exit_ok;
}

/// The present state needs no temporary file, so this works in a read-only container.
int save_to_stdout(const save_request& request, workplace& at) {
  std::string header;
  std::uint64_t size = 0;
  const auto write = [&](std::string_view bytes) {
    header.append(bytes.substr(0, storage::snapshot_header_size - header.size()));
    size += bytes.size();
    try {
      offline::write_fully(STDOUT_FILENO, bytes, "the backup to standard output");
    } catch (const std::system_error& error) {
      throw_failure(
          {formatted("{}; check the pipe or the file's disk, and save again", error.what())});
    }
  };
  if (request.point.empty()) {
    if (const int code = download_backup(at, write); code != exit_ok) return code;
  } else {
    const offline::pending_file rebuilt{fs::temp_directory_path() / "troupe-backup",
                                        harmless(fs::temp_directory_path().string())};
    if (const int code = rebuild_backup(at, request, rebuilt.readable_path()); code != exit_ok)
      return code;
    std::ifstream input{rebuilt.readable_path(), std::ios::binary};
    std::array<char, 65536> buffer{};
    while (input.read(buffer.data(), std::ssize(buffer)).gcount() > 0)
      write({buffer.data(), static_cast<std::size_t>(input.gcount())});
    if (!input.eof())
      throw_failure({"cannot read the temporary file; the output is incomplete, so check the disk "
                     "of TMPDIR and save again"});
  }
  const auto decoded = storage::decode_snapshot_header(header);
  if (!decoded.header)
    throw_failure({formatted("cannot verify the backup that the server sent: {}. Discard the "
                             "output. If it is corrupt, check the server's disk and retry",
                             decoded.problem)});
  auto summary = save_summary("-", offline::info_of_header(*decoded.header), size);
  summary["server"] = connected_server(at);
  at.err << fields_text(summary);
  return exit_ok;
}

}  // namespace

void declare_save(command_spec& parent, const runners& run) {
  const auto request = std::make_shared<save_request>();
  auto& save = *parent.add_subcommand("save", "Write a backup of a running server");
  save.example("backup save monday.backup");
  add_file_name(save, "FILE", request->file,
                "The file to write, or - for standard output; an older backup is replaced only by "
                "a complete one")
      ->required()
      ->check(save_target_problem);
  save.add_option(
          "--at", request->point,
          "Save an earlier state: a zxid, a time, or a duration such as 10m for ten minutes ago")
      ->type_name("POINT")
      ->check(history::point_problem);
  add_file_name(save, "--from-data-dir", request->directory,
                "Save the data directory of a stopped server instead")
      ->type_name("DIR");
  add_key_file(save, request->key_file);
  save.callback([request, run] {
    if (!request->directory.empty()) {
      if (request->file == "-" || !request->point.empty())
        throw usage_error("--from-data-dir needs the name of a file to write, and excludes --at");
      return run.offline("backup save --from-data-dir",
                         [&](standalone_workplace& at) { return save_directory(*request, at); });
    }
    run.online([&](workplace& at) {
      try {
        return request->file == "-" ? save_to_stdout(*request, at) : save_to_file(*request, at);
      } catch (const std::system_error& error) {
        throw_failure({formatted("{}; check the directory, its permissions and its free space",
                                 error.what())});
      }
    });
  });
}

}  // namespace troupe::cli::backup
