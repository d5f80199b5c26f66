/// The load and the memory of a server, for `troupe top` and `troupe du`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/error_code.hpp>
#include <troupe/base/path_sampler.hpp>
#include <troupe/base/subtree_usage.hpp>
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
  sampled_seconds paths = {};
};

/// The JSON document of `GET /v1/top`, for privileged callers and for the others.
struct report {
  blob full;
  blob redacted = {};
  bool of_all_members = false;  ///< `full` is the document of `GET /v1/members/top` instead.
};
using asker = handle<report>;

/// Asks for one `report` from fresh samples.
struct request {
  asker to;
  bool of_all_members = false;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<sample, request>;

struct du_report {
  std::uint64_t number = 0;
  error_code error = error_code::ok;
  std::string reason = {};  ///< May be empty.
  subtree_usage usage = {};
};
using du_asker = handle<du_report>;

/// Asks a tree for one `du_report`. The tree checks no permission.
struct du_request {
  du_asker to;
  std::uint64_t number = 0;
  std::string path;
  std::uint32_t limit = subtree_usage::default_limit;  ///< Not zero.
};

/// The base of a tree's actor that handles `du_request`, which a tree from a plugin need not know.
class measurable_tree {
public:
  virtual ~measurable_tree() = default;
};

/// Returns an empty handle unless the component is a `measurable_tree`.
inline handle<du_request> du_receiver(const caf::strong_actor_ptr& tree) {
  if (!tree || dynamic_cast<measurable_tree*>(tree->get()) == nullptr) return {};
  return handle<du_request>{tree};
}

}  // namespace troupe::role::usage

TROUPE_MESSAGE(troupe::role::usage::sample)
TROUPE_MESSAGE(troupe::role::usage::report)
TROUPE_MESSAGE(troupe::role::usage::request)
TROUPE_MESSAGE(troupe::role::usage::du_report)
TROUPE_MESSAGE(troupe::role::usage::du_request)
