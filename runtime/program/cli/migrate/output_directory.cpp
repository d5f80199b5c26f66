#include "runtime/program/cli/migrate/output_directory.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/program/cli/migrate/administrator.hpp"
#include "runtime/program/cli/migrate/keytool.hpp"
#include "runtime/program/cli/security/new_files.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"

namespace troupe::cli::migrate {
namespace {

bool is_name_taken(const std::string& path) {
  std::error_code ignored;  // Creating the file reports the error.
  return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

result<std::string> read_output_file(const std::string& path) {
  return zoo_cfg::local_machine{{}}.read(path);
}

/// The service's user must be able to enter the directory, whatever the umask is. It must not own
/// the directory, or it could replace the unit that root installs.
void create_open_directory(const std::filesystem::path& directory) {
  std::error_code error;
  if (std::filesystem::exists(directory, error)) return;
  if (!error) create_open_directory(directory.parent_path());
  if (!error && std::filesystem::create_directory(directory, error))
    std::filesystem::permissions(directory, std::filesystem::perms{0755}, error);
  if (error)
    throw std::runtime_error(formatted("cannot create the directory {}: {}; check the permissions, "
                                       "or name another directory with --out",
                                       directory.string(), error.message()));
}

std::vector<security::new_file> wanted_files(const configuration& config, const std::string& login,
                                             const service& unit) {
  // The deployment can hold the hash of a super user's password.
  std::vector<security::new_file> files{
      {deployment_file, "the deployment", config.yaml, true},
      {unit_file, "the systemd unit", unit_text(unit), false},
      {login_file, "the administrator's login", login + '\n', true}};
  for (const auto& store : config.stores)
    files.push_back({store.name, store.source + " as PKCS#12", store.contents, true});
  for (const auto& [name, source, contents] : config.copies)
    files.push_back(
        {name, formatted("a copy of {}; from now on, renew this copy", source), contents, true});
  for (const auto& [name, contents] : config.secrets)
    files.push_back({name, "credentials from ZooKeeper's settings", contents, true});
  return files;
}

bool is_up_to_date(const std::string& path, const security::new_file& wanted,
                   const configuration& config) {
  if (wanted.name == login_file) return true;  // The login comes from this file.
  const auto existing = read_output_file(path);
  if (!existing) return false;
  for (const auto& store : config.stores)
    if (store.name == wanted.name) return is_same_store(*existing, store.contents, store.password);
  return *existing == wanted.contents;
}

bool is_for_service(const security::new_file& file) {
  return file.is_secret && file.name != login_file;
}

}  // namespace

result<std::string> login_for(const std::string& directory) {
  const auto path = directory + '/' + login_file;
  if (!is_name_taken(path)) return new_login();
  const auto contents = read_output_file(path);
  if (!contents) return failure{contents.error().message + ", or run this command as its owner"};
  auto login = parse_login(*contents);
  if (login) return login;
  return failure{formatted("{} is invalid: {}; move it away to get a new password", path,
                           login.error().message)};
}

result<std::vector<output_file>> write_output(const configuration& config, const std::string& login,
                                              const service& unit) {
  std::vector<output_file> all;
  std::vector<security::new_file> missing;
  std::vector<std::string> different;
  for (auto& file : wanted_files(config, login, unit)) {
    all.push_back({file.name, file.purpose, is_for_service(file)});
    const auto path = unit.directory + '/' + file.name;
    if (!is_name_taken(path))
      missing.push_back(std::move(file));
    else if (!is_up_to_date(path, file, config))
      different.push_back(file.name);
  }
  if (!different.empty()) {
    return failure{
        formatted("{} already has a different or unreadable version of {}, so nothing was written",
                  unit.directory, config::all_of(different))};
  }
  create_open_directory(unit.directory);
  security::create_files(unit.directory, missing);
  if (::geteuid() != 0) return all;
  for (const auto& file : all) {
    const auto path = unit.directory + '/' + file.name;
    if (file.is_for_service && ::lchown(path.c_str(), unit.user, unit.group) != 0) {
      const char* const reason = std::strerror(errno);
      throw std::runtime_error(formatted("cannot change the owner of {}: {}; use --out with a "
                                         "directory on a file system where root can run chown",
                                         path, reason));
    }
  }
  return all;
}

}  // namespace troupe::cli::migrate
