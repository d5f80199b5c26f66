/// A call in JSON to any recipe of a simulated ensemble that has a host.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/testing/sim_ensemble.hpp>

namespace troupe::testing {

struct json_call {
  std::string component;
  std::string method;
  std::string params;
  session_id session;
  identities caller;
  std::uint64_t request_id = 0;  ///< Not zero.
};

/// Runs the ensemble until a leader has answered, and returns the results.
/// @throws std::runtime_error if the call fails.
std::string call_in_json(sim_ensemble& ensemble, const json_call& call);

}  // namespace troupe::testing
