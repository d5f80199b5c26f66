/// What differs between the io modules of CAF 0.17 and 1.1. It is outside troupe/adapter, because
/// libtroupe does not link that module.
#pragma once

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>
#include <caf/config.hpp>
#include <caf/io/middleman.hpp>

#if CAF_MAJOR_VERSION == 0
#include <caf/io/basp_broker.hpp>
#endif

namespace troupe::groups {

/// Returns the actor that owns the connections to other CAF nodes.
inline caf::actor broker_of(caf::actor_system& system) {
#if CAF_MAJOR_VERSION == 0
  return system.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP"));
#else
  return system.middleman().get_named_broker("BASP");
#endif
}

}  // namespace troupe::groups
