/// What the program returns.
#pragma once

namespace troupe::cli {

inline constexpr int exit_ok = 0;
inline constexpr int exit_failure = 1;      ///< Something went wrong while running.
inline constexpr int exit_usage = 2;        ///< The command line or the deployment is wrong.
inline constexpr int exit_refused = 3;      ///< The server refused the operation.
inline constexpr int exit_unreachable = 4;  ///< No server answered, or the session was lost.
/// A new server's client port belongs to another server. A service manager must not retry.
inline constexpr int exit_port_conflict = 5;

}  // namespace troupe::cli
