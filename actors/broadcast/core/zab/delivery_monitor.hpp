/// Asserts the invariants that concern what the tree receives.
#pragma once

#include "actors/broadcast/core/zab/effects.hpp"
#include "actors/broadcast/core/zab/history.hpp"

namespace troupe::broadcast::zab {

/// Follows the effects of all roles of one member, and ends the process if one would corrupt the
/// tree. It keeps its own position, so it does not share a mistake of a role or of the history.
class delivery_monitor {
public:
  /// The tree has applied everything up to `applied`.
  explicit delivery_monitor(zxid applied) noexcept : applied_(applied) {}

  /// `log` is the history after the step that produced the effect.
  void observe(const any_effect& next, const history& log);

private:
  zxid applied_;
};

}  // namespace troupe::broadcast::zab
