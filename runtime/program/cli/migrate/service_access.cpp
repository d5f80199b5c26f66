#include "runtime/program/cli/migrate/service_access.hpp"

#include <grp.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/shell_quote.hpp"

namespace troupe::cli::migrate {
namespace {

/// systemd also gives a service the supplementary groups of its user.
bool is_in_group(const service& unit, gid_t group) {
  constexpr int max_groups = 1024;
  std::vector<gid_t> groups(max_groups, unit.group);
  int count = max_groups;
  ::getgrouplist(unit.user_name().c_str(), unit.group, groups.data(), &count);
  return std::ranges::find(groups, group) != groups.end();
}

/// @param permission `S_IROTH`, `S_IWOTH` or `S_IXOTH`. A file that cannot be examined denies
/// nothing.
bool denies_user(const std::filesystem::path& file, const service& unit, mode_t permission) {
  struct ::stat status{};
  if (unit.user == 0 || ::stat(file.c_str(), &status) != 0) return false;
  if (status.st_uid == unit.user) return (status.st_mode & (permission << 6U)) == 0;
  if (is_in_group(unit, status.st_gid)) return (status.st_mode & (permission << 3U)) == 0;
  return (status.st_mode & permission) == 0;
}

/// Returns the part of `path` that the user may not enter or execute, or an empty path.
std::filesystem::path closed_part(std::filesystem::path path, const service& unit) {
  for (; path.has_relative_path(); path = path.parent_path())
    if (denies_user(path, unit, S_IXOTH)) return path;
  return {};
}

std::string user_may_not(const service& unit) {
  return formatted("the service runs as {}, and that user may not ", unit.user_name());
}

}  // namespace

void check_data_access(const service& unit, const std::string& data_dir,
                       std::vector<finding>& findings) {
  const auto parent = std::filesystem::path{data_dir}.parent_path();
  if (const auto closed = closed_part(parent, unit); !closed.empty()) {
    findings.push_back({severity::error, "data_dir_unwritable",
                        formatted("{}enter {}", user_may_not(unit), closed.string()),
                        "give that user access, or name another directory with --set "
                        "node.data_dir=DIR"});
    return;
  }
  if (!denies_user(data_dir, unit, S_IWOTH)) return;
  findings.push_back({severity::error, "data_dir_unwritable",
                      formatted("{}write to {}", user_may_not(unit), data_dir),
                      formatted("run this as root to give that user Troupe's data directory: "
                                "install -d -m 750 -o {} -g {} {}",
                                shell_quote(unit.user_name()), shell_quote(unit.group_name()),
                                shell_quote(data_dir))});
}

void check_read_access(const service& unit, const std::string& path,
                       std::vector<finding>& findings) {
  std::error_code ignored;
  const auto file = std::filesystem::weakly_canonical(path, ignored);
  if (!denies_user(file, unit, S_IROTH) && closed_part(file.parent_path(), unit).empty()) return;
  findings.push_back({severity::error, "file_unreadable",
                      formatted("{}read {}", user_may_not(unit), path),
                      "check that the server should use this file, and give that user access"});
}

void check_service_files(const service& unit, std::vector<finding>& findings) {
  if (const auto closed = closed_part(unit.directory, unit); !closed.empty()) {
    findings.push_back({severity::error, "output_unreachable",
                        formatted("{}enter {}", user_may_not(unit), closed.string()),
                        "give that user access, or name another directory with --out"});
  }
  if (const auto closed = closed_part(unit.program, unit); !closed.empty()) {
    findings.push_back(
        {severity::warning, "program_unreachable",
         formatted("{}run {}, because of the mode of {}", user_may_not(unit), unit.program,
                   closed.string()),
         "before the switch, install Troupe where every user can run it, and correct ExecStart in "
         "the systemd unit"});
  }
}

}  // namespace troupe::cli::migrate
