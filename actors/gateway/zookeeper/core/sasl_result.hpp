#pragma once

#include <optional>
#include <string>

namespace troupe::zk {

/// The outcome of one step of a SASL login. If `user` and `error` are empty, more steps follow.
struct sasl_result {
  std::optional<std::string> token = {};  ///< For the client; without a value, a null buffer.
  std::string user = {};                  ///< The login is complete: the ID of the `sasl` identity.
  std::string error = {};                 ///< The login has failed: the reason, for the log only.
};

}  // namespace troupe::zk
