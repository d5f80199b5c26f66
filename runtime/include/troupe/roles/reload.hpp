/// Reloads of the deployment file, for the gateways and the tree.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/reload_report.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::reload {

struct finished {
  std::uint64_t token = 0;
  reload_report report;
};
using asker = handle<finished>;

/// Requests one reload, and is answered once. The sender has checked the caller's permission.
struct request {
  reload::asker to;
  std::uint64_t token = 0;
  bool dry_run = false;
};

/// A reload has removed a recipe, or moved it to another mount. The recipe's actor has ended, and
/// no recipe of the same reload has started yet. The znodes stay.
struct mount_removed {
  std::string mount;
  std::string component;
};
using listener = handle<mount_removed>;

/// Asks for each `mount_removed` from now on.
struct subscribe {
  std::uint32_t component = 0;  ///< The sender's number. A restarted component subscribes again.
  reload::listener listener;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<request, subscribe>;

}  // namespace troupe::role::reload

TROUPE_MESSAGE(troupe::role::reload::finished)
TROUPE_MESSAGE(troupe::role::reload::request)
TROUPE_MESSAGE(troupe::role::reload::mount_removed)
TROUPE_MESSAGE(troupe::role::reload::subscribe)
