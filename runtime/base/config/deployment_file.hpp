#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/config/located.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::config {

/// Version of the deployment format that this program reads.
inline constexpr std::int64_t deployment_format = 1;

inline constexpr std::int64_t max_io_threads = 64;
/// Most reactors, and most components, of one server.
inline constexpr std::int64_t max_reactors = 256;
inline constexpr std::size_t max_components = 1000;

/// Most plugins of one server.
inline constexpr std::size_t max_plugins = 100;

/// The account of the packaged backup service, and the default of `node.local_admins`.
inline constexpr const char* backup_user = "troupe-backup";

/// A plugin as the file names it: `lock`, or `{ path: ./libmine.so }`.
struct plugin_entry {
  located_text what;
  bool is_path = false;
};

/// One component as the file names it; its options are still unchecked text.
struct component_entry {
  located_text name;
  located_text type;  ///< Empty when it is missing (which is reported).
  std::int64_t reactor = 0;
  std::vector<std::pair<located_text, located_text>> wires;  ///< Wire and component.
  bool wires_broken = false;  ///< A wire could not be read (which is reported).
  located_value options;      ///< A mapping: all other keys.
};

/// When reactors that serve many clients stop preempting other threads (`SCHED_BATCH`).
enum class scheduling_mode {
  automatic,  ///< While many clients on this machine are active.
  normal,     ///< Never.
  batch,      ///< While many clients are active, wherever they run.
};

/// The values of `runtime.log_level`, in the order of `sdk::log::level`.
inline constexpr const char* log_level_names[] = {"debug", "info", "warning", "error"};

/// A deployment file whose frame is checked: everything that needs no component types.
struct deployment_file {
  std::int64_t node_id = 0;
  std::string data_dir;
  std::string zookeeper_data_dir;  ///< Empty if there is nothing to import.
  std::string zookeeper_log_dir;   ///< Empty if the logs are in `zookeeper_data_dir`.
  bool zookeeper_allow_missing_log = false;
  bool zookeeper_has_data = false;
  std::vector<located_text> local_admins{{backup_user, {}}};  ///< Users' names or ids.
  std::int64_t reactors = 1;
  place reactors_at;  ///< Where the file sets `reactors`.
  std::int64_t io_threads = 0;
  scheduling_mode scheduling = scheduling_mode::automatic;
  bool io_uring = true;                   ///< `runtime.io_uring`
  std::chrono::nanoseconds busy_poll{0};  ///< `runtime.busy_poll`
  /// `runtime.log_level`, if the file sets it.
  std::optional<sdk::log::level> log_level;
  std::vector<plugin_entry> plugins;
  /// A plugin could not be read or loaded (which is reported): types may be missing because of it.
  bool plugins_broken = false;
  std::vector<component_entry> components;  ///< In file order.
};

/// Checks the frame of a deployment and reports every error in it. What could be read is returned
/// in any case, so that the components can be checked in the same run. When the format version is
/// wrong only that is reported, because the rest would be judged by the wrong rules.
deployment_file read_deployment(const located_value& root, report& errors);

}  // namespace troupe::config
