/// The plugin `unstable`. Version 1.0.0 commits the faults that it is asked for; 1.0.1 does not.
#pragma once

#include <string_view>

#include <troupe/sdk/component_type.hpp>

namespace unstable {

/// Crashes, hangs or stalls as `fault` says. Any other text does nothing.
void commit(std::string_view fault);

/// Adds `recipe.unstable`. Beside the calls, creating MOUNT/hook-FAULT commits the fault in the
/// change hook and at each catch-up, and deleting MOUNT/guard-FAULT commits it in the guard. A call
/// of `other` with end-FAULT commits it in `on_session_end`. Each new task commits "task".
void register_types(troupe::sdk::catalog& types);

}  // namespace unstable
