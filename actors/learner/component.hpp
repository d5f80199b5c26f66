/// The component type `broadcast.zookeeper`.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace troupe::zk_learner {

sdk::component_type zookeeper_type();

}  // namespace troupe::zk_learner
