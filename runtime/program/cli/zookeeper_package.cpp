#include "runtime/program/cli/zookeeper_package.hpp"

#include <pwd.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/program/cli/shell_quote.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"
#include "runtime/program/cli/zoo_cfg/package_layout.hpp"
#include "runtime/server/compose/plan_from_tree.hpp"

namespace troupe::cli {
namespace {

/// A purge also deletes the home directory of the package's user. Returns the name that `path`
/// would have in the default home directory, or nothing if it is outside the actual one.
std::optional<std::string> name_in_zookeeper_home(const std::string& path) {
  const auto* const user = ::getpwnam(zookeeper_user);
  if (user == nullptr) return std::nullopt;
  std::error_code ignored;
  const auto home = std::filesystem::canonical(user->pw_dir, ignored).string();
  const auto target = std::filesystem::weakly_canonical(path, ignored).string();
  if (home.empty() || zoo_cfg::is_package_path(user->pw_dir) ||
      is_at_or_below(zoo_cfg::state_directory, home) || !is_at_or_below(target, home))
    return std::nullopt;
  return "/var/lib/zookeeper" + target.substr(home.size());
}

/// Returns `path` as an absolute path inside the package's directories, or nothing.
std::optional<std::string> name_in_package(const std::string& path) {
  if (path.empty()) return std::nullopt;
  const zoo_cfg::local_machine host{{}};
  const auto name = host.package_alias(host.absolute(path));
  const bool is_inside = zoo_cfg::is_package_path(name);
  if (has_zookeeper_package()) return is_inside ? name : name_in_zookeeper_home(name);
  // The package may be installed later. But a volume, as in a container, may be the only storage
  // that lasts, so leaving it would be the greater risk.
  if (is_inside && name.starts_with("/var/") && share_file_system(name, zoo_cfg::state_directory))
    return name;
  return std::nullopt;
}

/// systemd, su and sudo set the variable. The id cannot tell the user from `surviving_user`.
bool runs_as_zookeeper_user() {
  const char* const name = std::getenv("USER");
  return name != nullptr && std::string_view{name} == zookeeper_user;
}

package_risk risk_of(const char* kind, const std::string& loss, const std::string& advice) {
  return {kind, "removing or purging the package zookeeper would delete " + loss,
          advice + ". See docs/start/migration.md#removing-zookeeper"};
}

}  // namespace

bool has_zookeeper_package() {
  std::error_code ignored;
  return std::filesystem::exists("/var/lib/dpkg/info/zookeeper.postrm", ignored);
}

bool share_file_system(const std::string& first, const std::string& second) {
  const auto device_of = [](std::filesystem::path path) {
    struct ::stat status{};
    while (::stat(path.c_str(), &status) != 0 && path.has_relative_path())
      path = path.parent_path();
    return status.st_dev;
  };
  return device_of(first) == device_of(second);
}

bool goes_with_package(const std::string& path) { return name_in_package(path).has_value(); }

std::optional<std::string> safe_place_for(const std::string& data_dir) {
  const auto name = name_in_package(data_dir);
  return name ? zoo_cfg::replacement_for(*name) : std::nullopt;
}

std::vector<std::string> files_in_package(const compose::plan& deployment) {
  std::vector<std::string> paths;
  for (const auto& component : deployment.components) {
    for (const auto& spec : component.type->options) {
      if (spec.kind != sdk::option_kind::text || !component.options.has(spec.name)) continue;
      const auto& text = component.options.text(spec.name);
      if (text.starts_with('/') && goes_with_package(text) && std::ranges::count(paths, text) == 0)
        paths.push_back(text);
    }
  }
  return paths;
}

std::string move_data_command(const std::string& from, const std::string& to) {
  const auto source = shell_quote(from), target = shell_quote(to);
  return formatted("mkdir -p {} && flock --verbose -n {} mv -T {} {} && sync", target, source,
                   source, target);
}

std::vector<package_risk> package_risks(const compose::plan& deployment) {
  const zoo_cfg::local_machine host{{}};
  const auto source = host.absolute(deployment.source);
  const auto data_dir = host.absolute(deployment.data_dir);

  std::vector<package_risk> risks;
  std::vector<std::string> losses;
  const auto add = [&](const char* kind, const std::string& loss, const std::string& advice) {
    losses.push_back(loss);
    risks.push_back(risk_of(kind, loss, advice));
  };
  const bool stores_data = deployment.find_type("storage.wal") != nullptr;
  if (const auto place = safe_place_for(data_dir); place && stores_data) {
    add("data", "the data in " + data_dir,
        formatted(
            "stop this server, run `{}` as root, set node.data_dir to {}, and start the server",
            move_data_command(data_dir, *place), *place));
  }
  auto files = files_in_package(deployment);
  if (goes_with_package(source)) files.insert(files.begin(), source);
  if (!files.empty()) {
    add("files", config::all_of(files),
        "copy these files to /etc/troupe with `cp -pL`, "
        "correct their paths in the deployment file and the systemd unit, and restart the server");
  }
  if (runs_as_zookeeper_user() && has_zookeeper_package()) {
    add("user", "the service's user",
        formatted("as root, run `{}`, set User={} in the systemd unit, run `systemctl "
                  "daemon-reload`, and restart the server",
                  add_surviving_user, surviving_user));
  }
  if (risks.empty()) return risks;
  const auto contents = host.read(source);
  if (!contents || !compose::is_zoo_cfg(*contents)) return risks;
  // Such a server needs ZooKeeper's directories anyway, and without the package they stay.
  if (!has_zookeeper_package()) return {};
  return {risk_of(
      "zoo_cfg", config::all_of(losses),
      formatted(
          "as root, run `troupe migrate {} --out /etc/troupe`, and follow the steps that it prints",
          shell_quote(source)))};
}

}  // namespace troupe::cli
