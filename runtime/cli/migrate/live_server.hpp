/// Asks a running ZooKeeper for its state.
#pragma once

#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::cli::migrate {

struct live_server {
  std::string mode;  ///< `standalone`, `leader`, `follower`, `observer` or `read-only`.
  zxid last;
};

/// Sends `srvr` without TLS to the port on which a server listens. Waits a few seconds at most.
result<live_server> query_server(sdk::address listen);

}  // namespace troupe::cli::migrate
