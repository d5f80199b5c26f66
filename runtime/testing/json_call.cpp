#include "runtime/testing/json_call.hpp"

#include <stdexcept>

#include <troupe/base/text.hpp>

namespace troupe::testing {

std::string call_in_json(sim_ensemble& ensemble, const json_call& call) {
  const auto error = [&](const std::string& reason) {
    return std::runtime_error{formatted("{} {}: {}", call.component, call.method, reason)};
  };
  const auto value_of = [&](auto outcome) {
    if (!outcome) throw error(outcome.error().message);
    return *std::move(outcome);
  };
  const auto& host = ensemble.host();
  std::uint32_t leader = 0;
  std::string mount;
  const auto is_mounted = [&] {
    leader = ensemble.leader().value_or(0);
    mount = host.mount_of(leader, call.component);
    return !mount.empty();
  };
  if (!ensemble.run_until(is_mounted))
    throw error("no leader has a recipe with this name; add it to the other components");
  const auto schema = value_of(host.schema(leader, mount));
  const auto& method = *value_of(schema.find(call.method));
  const auto params = value_of(schema.encode(method, call.params, call.request_id));
  const auto answer = ensemble.call({.mount = mount,
                                     .method = {method.interface_id, method.ordinal, method.name},
                                     .params = params.message,
                                     .session = call.session,
                                     .who = call.caller,
                                     .request_id = call.request_id});
  if (!answer) throw error("the call gets no answer");
  if (answer->error != error_code::ok)
    throw error(formatted("{} ({})", to_string(answer->error), answer->why));
  return value_of(schema.decode(method, answer->results));
}

}  // namespace troupe::testing
