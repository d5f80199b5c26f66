/// The findings of the whole ensemble.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/roles/overview.hpp>

namespace troupe::role::findings {

struct report {
  overview::report own;                       ///< This server's overview, with the request's token.
  std::vector<health::ensemble_finding> all;  ///< The most severe first.
};
using asker = handle<report>;

/// Asks for one `report`. A member that hangs delays it by less than half a second.
struct request {
  asker to;
  std::uint64_t token = 0;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<request>;

}  // namespace troupe::role::findings

TROUPE_MESSAGE(troupe::role::findings::report)
TROUPE_MESSAGE(troupe::role::findings::request)
