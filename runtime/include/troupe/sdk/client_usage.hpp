/// Makes the clients of a gateway visible in `troupe top` and in the metrics.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <string>
#include <vector>

#include <troupe/roles/tree.hpp>
#include <troupe/roles/usage.hpp>
#include <troupe/sdk/component_context.hpp>

namespace troupe::sdk {

class client_usage {
public:
  /// See `role::usage::sample` for the last two arguments.
  client_usage(const component_context& context, std::string protocol,
               bool hides_addresses = false);

  /// The name of a source is the client's address.
  [[nodiscard]] traffic_meter& clients() noexcept { return clients_; }
  /// Call this with the requests of each turn, before they are sent.
  void sample_paths(const std::vector<role::tree::read_request>& reads,
                    const std::vector<write_request>& writes);
  /// Call this just before sending a status report.
  /// @param mounts the traffic of recipe calls, if the gateway hosts recipes.
  void publish(traffic_meter* mounts = nullptr);

private:
  const role::usage::actor board_;
  const role::usage::sample empty_sample_;
  const clock& clock_;
  const gauge max_requests_, max_bytes_;
  traffic_meter clients_;
  path_sampler paths_;
};

}  // namespace troupe::sdk
