#include "runtime/server/offline/directory_owner.hpp"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::offline {
namespace {

/// Network file systems and user namespaces show this id for an owner that they cannot map.
constexpr uid_t unmapped_user_id = 65534;

struct owned_path {
  std::filesystem::path path;
  uid_t user = 0;
  gid_t group = 0;
  bool is_world_writable = false;
};

std::optional<owned_path> stat_owner(const std::filesystem::path& path) {
  struct ::stat status{};
  if (::stat(path.c_str(), &status) != 0) return std::nullopt;
  return owned_path{path, status.st_uid, status.st_gid,
                    S_ISDIR(status.st_mode) && (status.st_mode & S_IWOTH) != 0};
}

std::optional<std::string> account_name(uid_t user) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 16384> buffer{};
  if (::getpwuid_r(user, &entry, buffer.data(), buffer.size(), &found) != 0 || found == nullptr)
    return std::nullopt;
  return found->pw_name;
}

std::string account_or_id(uid_t user) { return account_name(user).value_or(std::to_string(user)); }

/// Returns the owner of the nearest parent, if that user can have a server below it. A person who
/// runs sudo in an own directory has none there yet, nor has the host's user in a container.
std::optional<owned_path> parent_owner(std::filesystem::path path,
                                       const std::string& import_source) {
  std::optional<owned_path> parent;
  while (!parent && path.has_relative_path()) {
    path = path.parent_path();
    parent = stat_owner(path);
  }
  if (parent && parent->user == 0 && ::geteuid() == 0 && !import_source.empty())
    parent = stat_owner(import_source);
  if (!parent || !account_name(parent->user)) return std::nullopt;
  const char* const sudo_user = std::getenv("SUDO_UID");
  if (sudo_user != nullptr && std::to_string(parent->user) == sudo_user) return std::nullopt;
  return parent;
}

bool is_another_servers_user(const owned_path& owner) {
  if (owner.user == ::geteuid() || owner.user == 0 || owner.is_world_writable) return false;
  return ::geteuid() == 0 || (owner.user != unmapped_user_id && account_name(owner.user));
}

/// Sudo accepts no id without an account.
std::string as_owner(const owned_path& owner, const std::string& command) {
  if (const auto name = account_name(owner.user)) return formatted("sudo -u {} {}", *name, command);
  return formatted("setpriv --reuid={} --regid={} --clear-groups {}", owner.user, owner.group,
                   command);
}

}  // namespace

std::optional<failure> check_directory_owner(const std::string& directory,
                                             const std::string& command,
                                             const std::string& import_source) {
  std::error_code error;
  const auto path = std::filesystem::absolute(directory, error).lexically_normal();
  if (error) return {};  // The first write reports it.
  auto owner = stat_owner(path / storage::identity_file);
  if (!owner) owner = stat_owner(path);
  const bool exists = owner.has_value();
  if (!exists) owner = parent_owner(path, import_source);
  if (!owner || !is_another_servers_user(*owner)) return {};
  const auto own_name = account_or_id(::geteuid());
  return failure{
      formatted("the data directory {}{} belongs to the user {}. That user's server could not use "
                "files of the user {}, so nothing was changed. Run `{}`. If the server is to run "
                "as {} from now on, first {}",
                path.string(), exists ? "" : formatted(" is for {}, which", owner->path.string()),
                account_or_id(owner->user), own_name, as_owner(*owner, command), own_name,
                exists ? "change the owner of all files in that directory"
                       : "create the data directory for that user")};
}

}  // namespace troupe::offline
