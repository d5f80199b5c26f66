/// Derives audit records from the messages that a gateway exchanges with the tree.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include <troupe/roles/audit.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/auditor.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/component_type.hpp>

namespace troupe::sdk {

/// Remembers the caller, operation and path of each request until the tree has answered it. A write
/// is therefore recorded even if its client has disconnected.
class gateway_auditor : public auditor {
public:
  /// Takes the connection number of a read, or the sequence number of a write.
  using protocol_lookup = std::function<audit_protocol(std::uint64_t)>;

  /// The optional wire that `create` uses, for the gateway's component type.
  static need wire() { return {"audit", {role::audit::name, role::audit::version}, true}; }
  /// Returns null if the deployment has no audit log.
  static std::shared_ptr<gateway_auditor> create(const component_context& context);

  /// Call before the messages of one turn are sent.
  virtual void on_sending(const role::tree::read& reads, const role::broadcast::submit& writes,
                          const role::tree::watchers_gone& gone,
                          const protocol_lookup& protocol_of) = 0;
  /// Call before the gateway moves the results out of the message.
  virtual void on(const role::tree::output& message) = 0;
  virtual void on(const role::recipe::mounted& message) = 0;
  /// Records the unanswered writes with an unknown outcome. Call when no reply will come.
  virtual void abandon_writes() = 0;
};

}  // namespace troupe::sdk
