/// Names a recipe's guard while it runs on the tree's thread, and enforces its quarantine.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/handler_scope.hpp>

#include "runtime/sdk/quarantine/recipe_gate.hpp"

namespace troupe::sdk::faults {

/// A guard that may exist only to check tokens. Its quarantine then stops no client's write.
class selective_guard : public mount_guard {
public:
  [[nodiscard]] virtual bool checks_writes() const noexcept = 0;
};

/// Returns a guard that runs each function of `inner` in a `handler_scope`, unless the gate
/// denies it. If `elsewhere` throws, the guard refuses creates and updates, as in a quarantine.
std::shared_ptr<const mount_guard> with_scopes(std::shared_ptr<const mount_guard> inner,
                                               std::shared_ptr<const handler_owner> owner,
                                               std::shared_ptr<const quarantine::recipe_gate> gate,
                                               bool checks_senders, bool has_restore_hook);

/// Adds a finding to a recipe's status if its guard, which may be null, has failed in that way.
void add_guard_finding(const mount_guard* guard,
                       std::vector<std::pair<std::string, std::string>>& facts);

}  // namespace troupe::sdk::faults
