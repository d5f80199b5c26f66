/// The busiest clients and mounts of one server, for `troupe top`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/traffic_meter.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::usage {

/// A gateway sends this just before each status report. It replaces the gateway's last sample.
struct sample {
  std::uint32_t component = 0;
  std::string protocol;
  bool hides_addresses = false;  ///< Only privileged callers may see the clients' addresses.
  std::vector<traffic_rate> clients = {};
  std::vector<traffic_rate> mounts = {};
};

/// The JSON document of `GET /v1/top`, for privileged callers and for the others.
struct report {
  blob full;
  blob redacted;
};
using asker = handle<report>;

/// Asks for one `report` from fresh samples.
struct request {
  asker to;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<sample, request>;

}  // namespace troupe::role::usage

TROUPE_MESSAGE(troupe::role::usage::sample)
TROUPE_MESSAGE(troupe::role::usage::report)
TROUPE_MESSAGE(troupe::role::usage::request)
