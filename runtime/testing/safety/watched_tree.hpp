/// Puts the watch of an ensemble in front of a tree.
#pragma once

#include <troupe/sdk/component_type.hpp>

#include "runtime/testing/safety/ensemble_watch.hpp"

namespace troupe::test::inline safety {

/// Returns `type` with a tree that reports each message to `watch`, and passes it on.
/// `watch` outlives the servers.
sdk::component_type watched_type(sdk::component_type type, ensemble_watch& watch);

}  // namespace troupe::test::inline safety
