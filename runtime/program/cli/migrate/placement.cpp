#include "runtime/program/cli/migrate/placement.hpp"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "runtime/program/cli/zoo_cfg/document.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"
#include "runtime/program/cli/zoo_cfg/package_layout.hpp"
#include "runtime/program/cli/zookeeper_package.hpp"

namespace troupe::cli::migrate {
namespace {

std::filesystem::path normal_path(const std::string& path) {
  const auto normal = std::filesystem::path{path}.lexically_normal();
  return normal.has_filename() ? normal : normal.parent_path();
}

bool lies_in(const std::string& path, const std::string& directory) {
  return !directory.empty() &&
         is_at_or_below(normal_path(path).string(), normal_path(directory).string());
}

bool names_input_file(const std::string& option) {
  return option.ends_with("_file") || option.ends_with("_keytab") ||
         std::ranges::any_of(sdk::tls_file_options,
                             [&](const auto& tls_file) { return option == tls_file.name; });
}

bool needs_copy(const std::string& path, const compose::plan& deployment) {
  return path.starts_with('/') &&
         (goes_with_package(path) || lies_in(path, deployment.zookeeper_data_dir) ||
          lies_in(path, deployment.zookeeper_log_dir));
}

/// Returns the name of the only copy of `source`, which is `name` if the copy is new.
result<std::string> add_copy(const std::string& source, const std::string& name,
                             std::vector<copied_file>& copies) {
  const auto earlier = std::ranges::find(copies, source, &copied_file::source);
  if (earlier != copies.end()) return earlier->name;
  const auto contents = zoo_cfg::local_machine{{}}.read(source);
  if (!contents) return contents.error();
  copies.push_back({name, source, *contents});
  return name;
}

}  // namespace

data_placement choose_data_dir(const std::string& zoo_cfg_data_dir,
                               const std::string& zookeeper_data_dir,
                               const std::string& zookeeper_log_dir) {
  const auto outermost = normal_path(
      lies_in(zookeeper_log_dir, zookeeper_data_dir) ? zookeeper_data_dir : zookeeper_log_dir);
  const auto name = std::string{zoo_cfg::sibling_prefix} + outermost.filename().string();
  const auto beside = (outermost.parent_path() / name).string();
  std::error_code ignored;
  // An earlier migration has chosen it. It can be inside the package.
  if (std::filesystem::exists(beside + "/identity", ignored) &&
      !std::filesystem::exists(zoo_cfg_data_dir + "/identity", ignored))
    return {safe_place_for(beside).value_or(beside), beside};
  if (const auto place = safe_place_for(zoo_cfg_data_dir)) return {*place, zoo_cfg_data_dir};
  // A log directory is often the mount point of a fast disk, which the data must not leave.
  const bool stays = normal_path(zoo_cfg_data_dir).filename() != "troupe" ||
                     std::filesystem::exists(zoo_cfg_data_dir, ignored) ||
                     !share_file_system(beside, zoo_cfg_data_dir);
  return {stays ? zoo_cfg_data_dir : beside, zoo_cfg_data_dir};
}

std::optional<failure> plan_copies(const std::string& directory, configuration& config,
                                   config::located_value& deployment) {
  for (auto& component : config.plan.components) {
    auto& written = deployment.find("components")->value.find(component.name)->value;
    for (auto& [option, value] : written.entries) {
      // For a generated file, the plan has a temporary path, and the deployment the final one.
      if (!names_input_file(option.text) || !component.options.has(option.text) ||
          lies_in(value.text, directory))
        continue;
      const std::string source = component.options.text(option.text);
      if (!needs_copy(source, config.plan)) continue;
      const auto extension = std::filesystem::path{source}.extension().string();
      const auto name =
          add_copy(source, component.name + '.' + option.text + extension, config.copies);
      if (!name) return name.error();
      value = zoo_cfg::scalar(directory + '/' + *name, value.where);
      component.options.set(option.text, directory + '/' + *name);
    }
  }
  if (!config.krb5_config || !needs_copy(*config.krb5_config, config.plan)) return std::nullopt;
  const auto name = add_copy(*config.krb5_config, "krb5.conf", config.copies);
  if (!name) return name.error();
  config.krb5_config = directory + '/' + *name;
  return std::nullopt;
}

void check_placement(const configuration& config, const std::string& out,
                     const std::string& program, std::vector<finding>& findings) {
  const auto& deployment = config.plan;
  const auto add_removed = [&](severity level, const std::string& path, const char* advice) {
    findings.push_back({level, "removed_with_zookeeper",
                        "removing or purging the package zookeeper would delete " + path, advice});
  };
  if (!out.empty() && goes_with_package(out)) {
    add_removed(has_zookeeper_package() ? severity::error : severity::warning, out,
                "name another directory with --out, such as /etc/troupe");
    return;
  }
  if (!out.empty() && goes_with_package(program))
    add_removed(severity::warning, program, "install Troupe elsewhere, and run this command again");
  auto paths = files_in_package(deployment);
  if (goes_with_package(deployment.data_dir)) paths.push_back(deployment.data_dir);
  for (const auto& path : paths)
    add_removed(severity::warning, path, "name another path with --set, or keep that package");

  const auto& log_dir = deployment.zookeeper_log_dir.empty() ? deployment.zookeeper_data_dir
                                                             : deployment.zookeeper_log_dir;
  if (safe_place_for(log_dir + "/troupe") != deployment.data_dir ||
      share_file_system(deployment.data_dir, log_dir))
    return;
  findings.push_back(
      {severity::warning, "data_dir_other_disk",
       formatted(
           "Troupe's data goes to {}, which is on another file system than ZooKeeper's log in {}",
           deployment.data_dir, log_dir),
       "check the space and the speed of that file system, or name another "
       "directory with --set node.data_dir=DIR"});
}

}  // namespace troupe::cli::migrate
