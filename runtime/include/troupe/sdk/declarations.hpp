/// What a component requires of the rest of its deployment, and what it refers to. `troupe check`,
/// `troupe run` and an embedded server judge the declarations of all components together:
///
///     type.declare = [](const sdk::option_values& options, server_id) {
///       return sdk::declarations{.ports = {{"listen", options.address("listen")}},
///                                .mounts = {{"queues", "recipe.queue"}}};
///     };
///
/// Two declarations are implicit. A recipe owns the subtree of its option `mount`, and a text
/// option whose name ends in `_file` names a file that the component reads.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::sdk {

enum class severity : std::uint8_t {
  warning,  ///< The server starts, and logs the finding.
  error,    ///< The deployment is refused. Only for one that is unsafe or cannot start.
};

/// The traits of the built-in components. A plugin may use further names.
namespace trait {
/// The component links this server to other members.
inline constexpr const char* ensemble = "ensemble";
/// The component commits transactions without replicating them.
inline constexpr const char* unreplicated = "unreplicated";
/// The component loses its data when the server stops.
inline constexpr const char* volatile_storage = "volatile_storage";
/// The component serves only authenticated callers.
inline constexpr const char* authentication = "authentication";
/// The component copies the history of a ZooKeeper ensemble, and never leads.
inline constexpr const char* follows_zookeeper = "follows_zookeeper";
/// The component counts this member as a voter.
inline std::string voter(std::int64_t id) { return formatted("voter {}", id); }
}  // namespace trait

/// A TCP port on which the component listens.
struct port_use {
  std::string option;  ///< The option that sets the port.
  address where;
  /// Clients need no authentication. That is a warning unless `where` is a loopback address.
  bool anonymous = false;
  /// A wire to which the port passes requests, or empty. The port is also anonymous if the wire's
  /// target lacks `trait::authentication`.
  std::string forwards_to = {};
  /// For a port between members: the host for which its TLS certificate must be valid.
  std::string member_host = {};
};

/// A text option that holds the mount of another recipe. Any other path is a warning.
struct mount_reference {
  std::string option;
  std::string type;  ///< Such as "recipe.queue".
  /// The component also works without that recipe, so a deployment that neither sets the option
  /// nor has a component of that type gets no warning.
  bool optional = false;
};

/// A role that some component of the deployment must give. A role that is needed with all options
/// belongs in `component_type::needs`. If a wire has the role, its target must have the trait.
struct required_role {
  std::string role;
  option_problem problem;  ///< Reported if no such component exists.
  std::string trait = {};  ///< If not empty, the component must also have this trait.
  severity level = severity::warning;
};

/// A trait that no other component of the deployment may have. A component that requires
/// replication, for example, conflicts with `trait::unreplicated`. A component does not count if
/// it is the target of an `exclusive_wire` of another component with the declaring one's role.
struct trait_conflict {
  std::string trait;
  option_problem problem;  ///< Its message is printed after the names of both components.
  severity level = severity::warning;
};

/// A wire whose target serves only one component of this component's role. A component that uses
/// this component, and has a wire for the target's role too, must use the same target.
struct exclusive_wire {
  std::string wire;
  severity level = severity::error;
};

/// A valid but risky setting of the component's own options.
struct option_warning {
  option_problem problem;
};

struct declarations {
  std::vector<std::string> traits = {};  ///< What other components may require or conflict with.
  std::vector<port_use> ports = {};
  std::vector<mount_reference> mounts = {};
  std::vector<required_role> roles = {};
  std::vector<trait_conflict> conflicts = {};
  std::vector<exclusive_wire> exclusive_wires = {};
  std::vector<option_warning> warnings = {};
};

/// Runs once the options of all components are valid. It must touch neither files nor sockets.
using declare_function = std::function<declarations(const option_values&, server_id self)>;

}  // namespace troupe::sdk
