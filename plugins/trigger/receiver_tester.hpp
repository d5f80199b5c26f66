/// `troupe trigger test-receiver`.
#pragma once

#include "rule.hpp"

namespace triggers {

/// Serves `testReceiver`. A handler cannot use the network, so it leaves an empty znode for the
/// receiver. A task of the leader posts the sample, and writes the answer into that znode.
void serve_receiver_tests(sdk::recipe& recipe, const shared_settings& options);

}  // namespace triggers
