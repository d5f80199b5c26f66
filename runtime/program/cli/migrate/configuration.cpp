#include "runtime/program/cli/migrate/configuration.hpp"

#include <algorithm>
#include <filesystem>
#include <ostream>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/base/config/overlay.hpp"
#include "runtime/program/cli/migrate/administrator.hpp"
#include "runtime/program/cli/migrate/keytool.hpp"
#include "runtime/program/cli/migrate/placement.hpp"
#include "runtime/program/cli/zoo_cfg/document.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"
#include "runtime/program/cli/zoo_cfg/text.hpp"
#include "runtime/server/compose/plan_from_tree.hpp"

namespace troupe::cli::migrate {
namespace {

constexpr std::string_view id_assignment = "node.id=";

struct adapted_translation : zoo_cfg::translation {
  std::string earlier_dir;
};

/// Returns the translation with the administrator, the data directory and the values of `--set`.
std::optional<adapted_translation>
translate_into(const std::string& directory, const configuration_input& input,
               const std::string& contents, zoo_cfg::machine& host, zoo_cfg::diagnostics& report) {
  zoo_cfg::translate_options options;
  options.process = input.process;
  options.migration_dir = directory;
  options.has_peer_secret = zoo_cfg::sets_peer_secret(input.zoo_cfg.settings);
  std::vector<std::string> overlays;
  for (const auto& setting : input.zoo_cfg.settings) {
    // The id is ZooKeeper's, which the translation may renumber.
    const auto id = setting.starts_with(id_assignment)
                        ? zoo_cfg::to_integer(setting.substr(id_assignment.size()))
                        : std::nullopt;
    if (id)
      options.id = id;
    else
      overlays.push_back(setting);
  }
  auto translated = zoo_cfg::translate(input.zoo_cfg.path, contents, options, host, report);
  if (!translated) return std::nullopt;
  add_administrator(translated->deployment, input.login);
  auto& node = translated->deployment.find("node")->value;
  node.find("zookeeper_has_data")->value.text = "true";
  auto& data_dir = node.find("data_dir")->value.text;
  const auto& zookeeper_dir = node.find("zookeeper_data_dir")->value.text;
  const auto* const log_dir = node.find("zookeeper_log_dir");
  auto placed = choose_data_dir(data_dir, zookeeper_dir,
                                log_dir != nullptr ? log_dir->value.text : zookeeper_dir);
  data_dir = placed.data_dir;
  config::apply_overlays(translated->deployment, overlays, report.errors());
  return adapted_translation{std::move(*translated), std::move(placed.earlier_dir)};
}

/// `--set` gives a list as one text with commas, but a deployment file needs a sequence.
void split_lists(config::located_value& deployment, const compose::plan& plan) {
  for (auto& [name, component] : deployment.find("components")->value.entries) {
    for (const auto& spec : plan.find(name.text)->type->options) {
      auto* const option = component.find(spec.name);
      if (option == nullptr || !option->value.is_scalar() ||
          (spec.kind != sdk::option_kind::list_of_text && spec.kind != sdk::option_kind::ids))
        continue;
      std::vector<std::string> items;
      for (const auto item : split(option->value.text, ","))
        if (!trim_blanks(item).empty()) items.emplace_back(trim_blanks(item));
      option->value = zoo_cfg::list_of(items, option->value.where);
    }
  }
}

/// Fills `plan` and `stores`. The checks of a deployment read its files, so this translation names
/// passwords in memory and stores in a temporary directory.
result<configuration> check_in_scratch(const configuration_input& input,
                                       const std::string& contents, const surroundings& around) {
  const scratch_directory scratch;
  zoo_cfg::local_machine host{around.variables};
  zoo_cfg::diagnostics report;
  auto translated = translate_into(scratch.path(), input, contents, host, report);
  around.err << report.warnings_text();
  if (!translated) return failure{report.errors().text()};
  configuration checked;
  for (const auto& store : translated->stores) {
    auto converted = convert_store(store, around.variables);
    if (!converted) return converted.error();
    checked.stores.push_back({std::filesystem::path{store.target}.filename().string(), store.source,
                              std::move(*converted), store.target_password});
  }
  auto loaded = compose::load_tree(input.zoo_cfg.path, std::move(translated->deployment),
                                   report.errors(), {}, around.variables, around.types,
                                   input.zoo_cfg.plugin_path, compose::named_files::check);
  if (!loaded.value) return failure{loaded.errors};
  checked.plan = std::move(*loaded.value);
  return checked;
}

}  // namespace

result<configuration> prepare_configuration(const configuration_input& input,
                                            const surroundings& around) {
  const auto& path = input.zoo_cfg.path;
  zoo_cfg::local_machine host{around.variables, input.directory};
  const auto contents = host.read(path);
  if (!contents)
    return failure{formatted("troupe migrate: {}\n", harmless(contents.error().message))};
  if (!path.ends_with(".cfg") && !compose::is_zoo_cfg(*contents)) {
    return failure{
        formatted("troupe migrate: {} is not a zoo.cfg; name the file with ZooKeeper's dataDir\n",
                  harmless(path))};
  }
  auto prepared = check_in_scratch(input, *contents, around);
  if (!prepared) return prepared;

  zoo_cfg::diagnostics report;
  auto translated = translate_into(input.directory, input, *contents, host, report);
  if (!translated) return failure{report.errors().text()};
  split_lists(translated->deployment, prepared->plan);
  prepared->earlier_dir = translated->earlier_dir;
  prepared->krb5_config = around.variables("KRB5_CONFIG");
  if (const auto bad = plan_copies(input.directory, *prepared, translated->deployment))
    return failure{formatted("troupe migrate: {}\n", harmless(bad->message))};
  prepared->yaml = formatted(
      "# Written by `troupe migrate` from {}.\n# `troupe describe TYPE` explains the options.\n",
      harmless(host.absolute(path)));
  for (const auto& [old_id, new_id] : translated->renumbered_ids) {
    prepared->yaml += formatted("# ZooKeeper's server.{} has the id {} here.\n", old_id, new_id);
  }
  prepared->yaml += '\n' + zoo_cfg::to_yaml(translated->deployment);
  prepared->secrets = host.secrets();
  prepared->renumbered_ids = std::move(translated->renumbered_ids);
  return prepared;
}

}  // namespace troupe::cli::migrate
