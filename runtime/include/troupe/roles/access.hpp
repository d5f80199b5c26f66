/// How a gateway without a lane of the tree, such as `gateway.http`, learns the access policy from
/// a gateway that has one.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/login_policy.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::access {

/// Answers `follow`, and then reports each change.
struct changed {
  std::shared_ptr<const access_policy> policy = access_policy::none();
  /// The sender's options, which decide which callers are super users.
  login_policy logins = {};
  std::string super_digest = {};
};
/// Answers `sync`, after the `changed` that shows the leader's policy.
struct synced {
  std::uint64_t number = 0;
  bool succeeded = false;
};
using follower = handle<changed, synced>;

struct follow {
  std::uint32_t component = 0;  ///< A restarted component replaces its earlier handle.
  follower to;
};
/// Asks the gateway to catch up with the leader.
struct sync {
  follower to;
  std::uint64_t number = 0;
};
using source = handle<follow, sync>;

/// The base of an actor that handles the messages of `source`. They belong to no component role, so
/// a gateway from a plugin need not know them.
class provider {
public:
  virtual ~provider() = default;
};

/// Returns an empty handle if the component is no `provider`.
inline source source_of(const caf::strong_actor_ptr& component) {
  if (!component || dynamic_cast<provider*>(component->get()) == nullptr) return {};
  return source{component};
}

}  // namespace troupe::role::access

TROUPE_MESSAGE(troupe::role::access::changed)
TROUPE_MESSAGE(troupe::role::access::synced)
TROUPE_MESSAGE(troupe::role::access::follow)
TROUPE_MESSAGE(troupe::role::access::sync)
