#include "runtime/server/compose/composition.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/roles/backup.hpp>
#include <troupe/roles/recipe.hpp>

#include "runtime/server/compose/findings.hpp"
#include "runtime/server/compose/open_ports.hpp"

namespace troupe::compose {
namespace {

using config::quoted;
using sdk::severity;

/// Returns the subtree that a recipe owns, or null for another component.
const std::string* mount_option(const planned_component& component) {
  if (component.type == nullptr || component.type->gives.name != role::recipe::name ||
      !component.options.has("mount"))
    return nullptr;
  return &component.options.text("mount");
}

std::string name_and_type(const planned_component& component) {
  return formatted("{} ({})", quoted(component.name), component.type->name);
}

/// Whether these are two components with one role.
bool share_role(const planned_component& first, const planned_component& second) {
  return &first != &second && first.type->gives.name == second.type->gives.name;
}

enum class port_overlap : std::uint8_t { none, possible, certain };

/// Resolves no name. Whether `::` includes IPv4 depends on the kernel's settings.
port_overlap overlap_of(const sdk::address& first, const sdk::address& second) {
  if (first.port == 0 || first.port != second.port) return port_overlap::none;
  if (first.host == second.host) return port_overlap::certain;
  for (const auto& [wide, other] : {std::pair{first, second}, std::pair{second, first}}) {
    const bool is_v4 = other.host.find_first_not_of("0123456789.") == std::string::npos;
    const bool is_v6 = other.host.find(':') != std::string::npos;
    if (wide.host == "0.0.0.0" && !is_v6)
      return is_v4 ? port_overlap::certain : port_overlap::possible;
    if (wide.host == "::") return is_v6 ? port_overlap::certain : port_overlap::possible;
    if (wide.host == "localhost" && (other.host == "127.0.0.1" || other.host == "::1"))
      return port_overlap::possible;
  }
  return port_overlap::none;
}

/// Checks one component after the other, in file order. A clash between two components is
/// reported at the later one.
class composition_checker {
public:
  composition_checker(plan& made, const config::deployment_file& file, config::report& errors)
      : plan_(made), errors_(errors), found_(file, errors, made.warnings) {
    for (const auto& entry : file.components)
      if (const auto* component = made.find(entry.name.text)) all_.push_back(component);
  }

  void run() {
    check_reactors();
    for (std::size_t i = 0; i < all_.size(); ++i) {
      const auto& component = *all_[i];
      const auto& declared = component.declared;
      for (const auto* earlier : std::span{all_}.first(i)) {
        check_mount_overlap(component, *earlier);
        check_shared_targets(component, *earlier);
        check_shared_peer(component, *earlier);
      }
      for (const auto& port : declared.ports)
        check_port(component, port);
      check_hosted_recipes(component);
      for (const auto& reference : declared.mounts)
        check_mount_reference(component, reference);
      for (const auto& required : declared.roles)
        check_role(component, required);
      for (const auto& conflict : declared.conflicts)
        check_conflict(i, conflict);
      for (const auto& exclusive : declared.exclusive_wires)
        check_users(component, exclusive);
      for (const auto& warning : declared.warnings)
        found_.add(severity::warning, component, warning.problem);
    }
    // After an error, the host may be a component whose type is misspelt.
    if (errors_.empty()) check_missing_host();
  }

private:
  struct claimed_port {
    const planned_component* component;
    sdk::address where;
  };

  /// Calls would reach only one of two such recipes, and each would misread the other's znodes.
  void check_mount_overlap(const planned_component& component, const planned_component& earlier) {
    const auto* path = mount_option(component);
    const auto* taken = mount_option(earlier);
    if (path == nullptr || taken == nullptr) return;
    if (!is_at_or_below(*path, *taken) && !is_at_or_below(*taken, *path)) return;
    const auto message =
        *path == *taken ? formatted("{} is already the mount of {}", quoted(*path), earlier.name)
                        : formatted("{} overlaps the mount of {}, {}", quoted(*path), earlier.name,
                                    quoted(*taken));
    found_.add(severity::error, component,
               {"mount", message, "give each recipe its own mount, outside of all others"});
  }

  void check_port(const planned_component& component, const sdk::port_use& port) {
    const auto listens =
        formatted("{} listens on {}", quoted(component.name), sdk::to_string(port.where));
    for (const auto& claimed : ports_) {
      const auto overlap = overlap_of(port.where, claimed.where);
      if (overlap == port_overlap::none) continue;
      // The server can start without a dispensable component.
      const bool is_fatal = overlap == port_overlap::certain && !component.is_dispensable() &&
                            !claimed.component->is_dispensable();
      found_.add(is_fatal ? severity::error : severity::warning, component,
                 {port.option,
                  formatted("{}, and {} on {}; overlapping addresses cannot share a port", listens,
                            quoted(claimed.component->name), sdk::to_string(claimed.where)),
                  "give one of them another port"});
      break;
    }
    ports_.push_back({&component, port.where});
    if (!is_open(plan_, component, port)) return;
    found_.add(severity::warning, component,
               {port.option, listens + ", which other hosts can use without authentication",
                "listen on 127.0.0.1, or require client certificates, or create logins and then "
                "set require_authentication (for gateway.http: set admins there, and "
                "require_authentication on gateway.rpc)"});
  }

  /// A host's port serves only the recipes that are wired to that host.
  void check_hosted_recipes(const planned_component& host) {
    if (host.declared.ports.empty() || host.type->gives.name != role::recipe::host_name) return;
    for (const auto* other : all_) {
      if (!share_role(host, *other)) continue;
      std::vector<std::string> recipes;
      for (const auto* user : all_)
        if (mount_option(*user) != nullptr && uses(*user, *other))
          recipes.push_back(quoted(user->name));
      if (recipes.empty()) continue;
      found_.add(severity::warning, host,
                 {{},
                  formatted("the port of {} does not serve {}; only {} does", quoted(host.name),
                            config::one_of(recipes), quoted(other->name)),
                  "connect the clients of each recipe to the gateway in its `wires.host`, or use "
                  "one gateway"});
    }
  }

  [[nodiscard]] bool hosts_recipes(const planned_component& host) const {
    return host.type->gives.name == role::recipe::host_name &&
           std::ranges::any_of(all_, [&host](const planned_component* user) {
             return mount_option(*user) != nullptr && uses(*user, host);
           });
  }

  /// Clients reach a recipe only through its host, also in the same process.
  void check_missing_host() {
    const auto lacks_host = [](const planned_component* component) {
      return mount_option(*component) != nullptr && !component->wires.contains("host") &&
             std::ranges::contains(component->type->needs, std::string{"host"}, &sdk::need::wire);
    };
    const auto first = std::ranges::find_if(all_, lacks_host);
    if (first == all_.end()) return;
    found_.add(severity::warning, **first,
               {{},
                formatted("no client can call {}, because the deployment has no gateway.rpc",
                          name_and_type(**first)),
                "add `host: { type: gateway.rpc }` to the components; with `accept_connections: "
                "false`, it opens no port"});
  }

  /// The peers have one channel for recipes, so only one host could forward calls to the leader.
  void check_shared_peer(const planned_component& host, const planned_component& earlier) {
    const auto* peer = target_of(host, "peer");
    if (peer == nullptr || peer != target_of(earlier, "peer")) return;
    if (!hosts_recipes(host) || !hosts_recipes(earlier)) return;
    found_.add(severity::error, host,
               {{},
                formatted("{} and {} both host recipes, but {} forwards the calls of only one",
                          quoted(host.name), quoted(earlier.name), quoted(peer->name)),
                "name the same gateway in the `wires.host` of all recipes"});
  }

  void check_mount_reference(const planned_component& component,
                             const sdk::mount_reference& reference) {
    if (!component.options.has(reference.option)) return;
    const auto& path = component.options.text(reference.option);
    std::vector<std::string> candidates;
    std::string actual;
    for (const auto* other : all_) {
      const auto* mount = mount_option(*other);
      if (mount == nullptr) continue;
      const bool has_type = other->type->name == reference.type;
      if (has_type && *mount == path) return;
      if (has_type) candidates.push_back(quoted(*mount));
      if (*mount == path) actual = ", but of " + name_and_type(*other);
    }
    if (reference.optional && candidates.empty() && !found_.is_set(component, reference.option))
      return;
    found_.add(
        severity::warning, component,
        {reference.option,
         formatted("{}.{} is {}, which is not the mount of a {}{}", component.name,
                   reference.option, quoted(path), reference.type, actual),
         candidates.empty()
             ? formatted("add a component of type {}, and name its mount here", reference.type)
             : formatted("set {} to {}", reference.option, config::one_of(candidates))});
  }

  void check_role(const planned_component& component, const sdk::required_role& required) {
    const bool is_given = std::ranges::any_of(all_, [&](const auto* other) {
      return other->type->gives.name == required.role &&
             (required.trait.empty() || other->has_trait(required.trait));
    });
    if (!is_given && required.level == severity::error)
      return found_.add(severity::error, component, required.problem);
    if (!required.trait.empty() && check_wired_trait(component, required)) return;
    if (!is_given) found_.add(severity::warning, component, required.problem);
  }

  /// A trait counts only at the wire's target, because a proxy may not pass an optional part on.
  /// Returns false if the component has no wire for the role.
  bool check_wired_trait(const planned_component& component, const sdk::required_role& required) {
    bool is_wired = false;
    for (const auto& [wire, name] : component.wires) {
      const auto* target = plan_.find(name);
      if (target->type->gives.name != required.role) continue;
      is_wired = true;
      const bool has_no_files = required.trait == role::backup::trait &&
                                behind_proxies(target)->has_trait(sdk::trait::volatile_storage);
      if (target->has_trait(required.trait) || has_no_files) continue;
      auto problem = required.problem;
      problem.message =
          formatted("{} does not declare {}, a part of the role {}: {}", name_and_type(*target),
                    quoted(required.trait), required.role, problem.message);
      found_.add(severity::warning, component, std::move(problem));
    }
    return is_wired;
  }

  void check_conflict(std::size_t index, const sdk::trait_conflict& conflict) {
    const auto& component = *all_[index];
    // Components that conflict with a trait of their own would report each other.
    const auto count = component.has_trait(conflict.trait) ? index : all_.size();
    for (const auto* other : std::span{all_}.first(count)) {
      if (!other->has_trait(conflict.trait)) continue;
      // A process may hold two independent trees, each with its own storage and broadcast.
      const auto is_other_owner = [&](const auto* candidate) {
        return share_role(*candidate, component) && owns(*candidate, *other);
      };
      if (std::ranges::any_of(all_, is_other_owner)) continue;
      auto problem = conflict.problem;
      problem.message = formatted("{} conflicts with {}: {}", name_and_type(component),
                                  name_and_type(*other), problem.message);
      found_.add(conflict.level, component, std::move(problem));
      return;
    }
  }

  [[nodiscard]] const planned_component* target_of(const planned_component& component,
                                                   const std::string& wire) const {
    const auto found = component.wires.find(wire);
    return found == component.wires.end() ? nullptr : plan_.find(found->second);
  }

  static bool uses(const planned_component& user, const planned_component& target) {
    return std::ranges::any_of(user.wires,
                               [&](const auto& wire) { return wire.second == target.name; });
  }

  [[nodiscard]] bool owns(const planned_component& user, const planned_component& target) const {
    return std::ranges::any_of(user.declared.exclusive_wires, [&](const auto& exclusive) {
      return target_of(user, exclusive.wire) == &target;
    });
  }

  /// A component that gives the role of one of its own targets is a proxy. Returns the component
  /// behind all such proxies.
  [[nodiscard]] const planned_component* behind_proxies(const planned_component* component) const {
    for (const auto& [wire, name] : component->wires) {
      const auto* target = plan_.find(name);
      if (share_role(*component, *target)) return behind_proxies(target);
    }
    return component;
  }

  void check_shared_targets(const planned_component& component, const planned_component& earlier) {
    for (const auto& exclusive : component.declared.exclusive_wires) {
      const auto* target = target_of(component, exclusive.wire);
      const auto& role = component.type->gives.name;
      if (target == nullptr || !share_role(component, earlier) || !owns(earlier, *target)) continue;
      found_.add(
          exclusive.level, component,
          {{},
           formatted("{} and {} both use {}, which serves only one {} component",
                     name_and_type(component), name_and_type(earlier), quoted(target->name), role),
           "remove one of the two"});
      return;
    }
  }

  /// A gateway that writes through one tree's broadcast, and reads another tree, gets no replies.
  void check_users(const planned_component& component, const sdk::exclusive_wire& exclusive) {
    const auto* target = target_of(component, exclusive.wire);
    if (target == nullptr) return;
    for (const auto* user : all_) {
      if (!uses(*user, component) || uses(*user, *target)) continue;
      for (const auto& [wire, name] : user->wires) {
        const auto* used = plan_.find(name);
        if (!share_role(*used, *target) || behind_proxies(used) == behind_proxies(target)) continue;
        found_.add(exclusive.level, *user,
                   {{},
                    formatted("{} uses {} and {}, but {} uses {}", quoted(user->name), quoted(name),
                              quoted(component.name), quoted(component.name), quoted(target->name)),
                    formatted("wire {} and {} to the same {} component", quoted(user->name),
                              quoted(component.name), target->type->gives.name)});
      }
    }
  }

  void check_reactors() {
    std::set<std::size_t> used{0};  // The supervisor runs on the first one.
    for (const auto* component : all_)
      used.insert(component->reactor);
    if (used.size() >= plan_.reactors) return;
    found_.warn_of_reactors(
        formatted("no component runs on {} of the {} reactors", plan_.reactors - used.size(),
                  plan_.reactors),
        "to serve clients with more cores, set runtime.io_threads instead; a reactor runs only the "
        "components that name it, as in `on: 1`");
  }

  const plan& plan_;
  const config::report& errors_;
  findings found_;
  std::vector<const planned_component*> all_;  ///< In file order.
  std::vector<claimed_port> ports_;            ///< Of the components checked so far.
};

}  // namespace

void check_composition(plan& made, const config::deployment_file& file, config::report& errors) {
  if (errors.empty()) {
    for (auto& component : made.components) {
      if (component.type->declare)
        component.declared = component.type->declare(component.options, server_id{made.node_id});
    }
  }
  composition_checker{made, file, errors}.run();
}

}  // namespace troupe::compose
