/// Translates ZooKeeper's configuration into a deployment.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/config/located.hpp>

#include "runtime/program/cli/zoo_cfg/diagnostics.hpp"
#include "runtime/program/cli/zoo_cfg/machine.hpp"

namespace troupe::cli::zoo_cfg {

/// The JVM of a running ZooKeeper.
struct jvm_process {
  /// The whole command line, starting with the program. `@FILE` arguments are not expanded.
  std::vector<std::string> arguments;
  /// Nothing if it cannot be read. The arguments then add to the flags of the shell files.
  std::optional<std::map<std::string, std::string>> environment;
  /// The base of relative paths. If it is empty, the machine's working directory applies.
  std::string working_directory;
};

struct translate_options {
  /// Replaces the file `myid`. It is ZooKeeper's id, before any renumbering.
  std::optional<std::int64_t> id;
  /// If set, its flags replace those of the shell files and of the machine's environment.
  std::optional<jvm_process> process;
  /// If set, the translation is for a migration: it renumbers the servers whose ids are outside 1
  /// to 254, and accepts Java key stores, whose converted copies it names in this directory.
  std::optional<std::string> migration_dir;
  /// The deployment follows the running ensemble, and has no recipes. Its gateways still have
  /// ZooKeeper's addresses, which the caller must replace. Needs `migration_dir`.
  bool is_trial = false;
  /// The caller adds a secret to `peers`, which `trusted_network` would make optional.
  bool has_peer_secret = false;
};

/// Whether one of the assignments of `--set` gives `peers` a secret.
bool sets_peer_secret(const std::vector<std::string>& assignments);

/// A Java key store that the caller must convert to PKCS#12 before the deployment can be loaded.
struct store_conversion {
  std::string source;           ///< An absolute path.
  std::string type;             ///< `JKS` or `JCEKS`, as keytool's `-srcstoretype` takes it.
  std::string password;         ///< Of `source` and its keys. A trust store's may be empty.
  std::string target;           ///< The absolute path that the deployment names.
  std::string target_password;  ///< The password that the deployment expects; never empty.
};

/// The resources of ZooKeeper, which a trial must not take.
struct zookeeper_resources {
  std::set<int> ports;  ///< Of all members, as far as this zoo.cfg names them.
  std::string data_dir, log_dir;
  bool is_on_this_machine = false;  ///< The file `myid` exists.
  std::string host;                 ///< Of this server's line, or else of the first one.
};

struct translation {
  /// The place of each value is the setting that it comes from, so the checks of a deployment
  /// point into ZooKeeper's files.
  config::located_value deployment;
  /// Maps ZooKeeper's id to Troupe's, for the servers whose id changes. It depends only on the
  /// server lines, so it is the same on every member. Empty unless this is a migration.
  std::map<std::int64_t, std::int64_t> renumbered_ids;
  /// Empty unless this is a migration. No two entries have the same target.
  std::vector<store_conversion> stores;
  zookeeper_resources zookeeper = {};  ///< Empty unless this is a trial.
};

/// Returns nothing if `report` has errors.
/// @param bytes the contents of the zoo.cfg at `path`.
std::optional<translation> translate(const std::string& path, std::string_view bytes,
                                     const translate_options& options, machine& host,
                                     diagnostics& report);

}  // namespace troupe::cli::zoo_cfg
