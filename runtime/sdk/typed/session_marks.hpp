/// Notices the end of watched sessions. Each has a persistent znode below `.sdk/sessions` and an
/// ephemeral one below `.sdk/alive`. A persistent znode without its twin is an end to be handled.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

/// The timer whose handler is the recipe's `on_session_end`. Its key is the session id in decimal.
inline constexpr const char* session_end_timer = "sdk.session_end";
/// The name of that handler in reports of faults.
inline constexpr std::string_view session_end_hook = "on_session_end";

/// Watches the caller's session.
void mark_session(txn& in);
/// Starts the handler for the session `name` if that has ended.
void check_session(txn& in, std::string_view name);
/// Checks one page of sessions behind `after`. Returns where the next page begins, if there is one.
std::optional<std::string> check_sessions(txn& in, std::string_view after);

}  // namespace troupe::sdk::typed
