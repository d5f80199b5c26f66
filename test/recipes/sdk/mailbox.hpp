/// A recipe that uses each facility of the typed SDK.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace mailbox {

/// `recipe.mailbox`. Messages are below `boxes/BOX`, and counters below `counters`. The counter
/// `ended` counts attended sessions that have ended. Each change below `inbox` is copied to the box
/// `changes`.
void register_types(troupe::sdk::catalog& types);

}  // namespace mailbox
