#include "runtime/program/cli/zoo_cfg/local_machine.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/tls.hpp>

#include "runtime/program/cli/zoo_cfg/package_layout.hpp"

namespace troupe::cli::zoo_cfg {

local_machine::local_machine(config::environment variables, std::optional<std::string> secrets_dir)
    : variables_(std::move(variables)), secrets_dir_(std::move(secrets_dir)) {}

std::map<std::string, std::string> local_machine::variables() const {
  std::map<std::string, std::string> found;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view assignment = *entry;
    const std::string name{assignment.substr(0, assignment.find('='))};
    if (auto value = variables_(name)) found[name] = std::move(*value);
  }
  return found;
}

std::string local_machine::absolute(const std::string& path) const {
  // `..` stays, because the directory before it may be a symbolic link.
  std::filesystem::path full;
  for (const auto& part : std::filesystem::absolute(path.empty() ? "." : path))
    if (!part.empty() && part != ".") full /= part;
  return full.string();
}

bool local_machine::exists(const std::string& path) const {
  std::error_code error;
  return std::filesystem::status(path, error).type() != std::filesystem::file_type::not_found;
}

result<std::string> local_machine::read(const std::string& path) const {
  // This reader takes only regular files of a bounded size, so a pipe cannot block the start.
  const auto files = tls::read_files({.certificate = path});
  if (!files) return files.error();
  return files->contents.certificate;
}

std::string local_machine::package_alias(const std::string& path) const {
  namespace fs = std::filesystem;
  constexpr int max_links = 40;  // As in the kernel.
  std::error_code ignored;
  // Each step counts, because one link may lead into the package and a second one out of it.
  fs::path reached = "/";
  std::string rest = path;
  for (int links = 0; !rest.empty() && links <= max_links;) {
    const auto end = rest.find('/', 1);
    const auto next = (reached / fs::path{rest.substr(0, end)}.relative_path()).lexically_normal();
    rest.erase(0, end);
    for (const auto directory : package_directories) {
      // If the directory is itself a link, a purge spares its target.
      const bool is_same = next == directory || (!fs::is_symlink(directory, ignored) &&
                                                 fs::equivalent(next, directory, ignored));
      if (auto alias = std::string{directory} + rest; is_same && is_package_path(alias))
        return alias;
    }
    const auto target = fs::read_symlink(next, ignored);
    if (target.empty()) {
      reached = next;
    } else {
      ++links;
      if (target.is_absolute()) reached = "/";
      rest.insert(0, target.string());
    }
  }
  return path;
}

bool local_machine::is_dual_stack() const {
  int ipv6_only = 1;
  std::ifstream{"/proc/sys/net/ipv6/bindv6only"} >> ipv6_only;
  std::ifstream interfaces{"/proc/net/if_inet6"};
  std::string address, index, prefix_length, scope, flags, name;
  while (ipv6_only == 0 &&
         interfaces >> address >> index >> prefix_length >> scope >> flags >> name)
    if (scope == "00") return true;  // The global scope.
  return false;
}

std::string local_machine::add_secret_file(const std::string& name, const std::string& contents) {
  secrets_[name] = contents;
  if (secrets_dir_) return absolute(*secrets_dir_ + '/' + name);
  // The descriptor stays open, because the server reads the file again while it runs. A reload gets
  // the same path for the same contents, and so finds no change.
  static std::mutex mutex;
  static std::map<std::pair<std::string, std::string>, std::string> paths;
  const std::lock_guard lock{mutex};
  auto& path = paths[{name, contents}];
  if (!path.empty()) return path;
  const int descriptor = ::memfd_create(name.c_str(), MFD_CLOEXEC);
  if (descriptor < 0 || ::write(descriptor, contents.data(), contents.size()) !=
                            static_cast<ssize_t>(contents.size())) {
    const char* const reason = std::strerror(errno);
    throw std::runtime_error(formatted("cannot keep the generated file {} in memory: {}; check the "
                                       "limits on memory and open files",
                                       name, reason));
  }
  path = "/proc/self/fd/" + std::to_string(descriptor);
  return path;
}

}  // namespace troupe::cli::zoo_cfg
