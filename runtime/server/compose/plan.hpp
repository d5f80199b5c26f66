#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/component_type.hpp>

#include "runtime/base/config/deployment_file.hpp"
#include "runtime/server/plugin/loader.hpp"

namespace troupe::compose {

/// One component, ready to be made.
struct planned_component {
  std::string name;
  const sdk::component_type* type = nullptr;  ///< Owned by the catalog, or by the plan's `types`.
  sdk::option_values options;                 ///< Complete and checked.
  std::map<std::string, std::string> wires;   ///< Wire name -> component name; resolved.
  std::size_t reactor = 0;                    ///< Below `plan::reactors`.
  /// By option, a hash of the contents of the file that it names. `hash_named_files` fills it.
  std::map<std::string, std::size_t> file_hashes = {};
  sdk::declarations declared = {};            ///< What its type declares for these options.
  /// The hashed contents, for reloadable options only. They may be secret.
  std::map<std::string, std::string> file_contents = {};

  [[nodiscard]] bool has_trait(std::string_view trait) const;
  /// Whether the server is ready without the component.
  [[nodiscard]] bool is_dispensable() const {
    return type->on_failure == sdk::failure_policy::dispensable;
  }
};

/// A finding that does not keep the deployment from starting.
struct plan_warning {
  std::string location;  ///< `FILE:LINE:COLUMN`, or `--set #N`.
  std::string component;
  std::string message;
  std::string hint;  ///< What to do.
};

/// A deployment that passed every check that needs no I/O but for loading plugins. The catalog that
/// it was made with must outlive it.
struct plan {
  std::string source;        ///< The file it was read from, for messages.
  std::uint8_t node_id = 0;  ///< 1..254.
  std::string data_dir;      ///< As written; relative to the working directory.
  /// ZooKeeper's `dataDir`, which the first `troupe run` imports; empty if there is none.
  std::string zookeeper_data_dir;
  std::string zookeeper_log_dir;  ///< ZooKeeper's `dataLogDir`; empty if it has none.
  /// The import accepts data whose transaction log seems to be missing.
  bool zookeeper_allow_missing_log = false;
  bool zookeeper_has_data = false;
  std::vector<std::uint32_t> local_admins;  ///< The user ids of `node.local_admins`, sorted.
  std::size_t reactors = 1;
  std::size_t io_threads = 0;  ///< For each reactor that runs a gateway.
  config::scheduling_mode scheduling = config::scheduling_mode::automatic;
  bool io_uring = true;  ///< Reactors may use it, where the kernel lets them.
  /// How long reactors look for a message before they sleep.
  std::chrono::nanoseconds busy_poll{0};
  std::optional<sdk::log::level> log_level;    ///< Nothing leaves the level of the process alone.
  std::vector<plugin::loaded_plugin> plugins;  ///< In file order.
  /// The catalog with the types of the plugins; null without plugins.
  std::shared_ptr<const sdk::catalog> types;
  /// In wiring order: every component stands after all it is wired to, and otherwise where the
  /// file has it. Start in this order, stop in reverse.
  std::vector<planned_component> components;
  std::vector<plan_warning> warnings;

  /// The component of this name, or null.
  const planned_component* find(std::string_view name) const;
  /// The first component of this type, or null.
  const planned_component* find_type(std::string_view type) const;
};

/// Checks the components of a deployment against the known types, wires them and orders them.
/// Every error is added to `errors`; the plan is usable only if `errors` is empty afterwards.
plan make_plan(const config::deployment_file& file, const sdk::catalog& types,
               config::report& errors);

}  // namespace troupe::compose
