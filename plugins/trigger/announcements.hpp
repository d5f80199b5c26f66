/// Events that another recipe hands over for delivery, such as the scheduler's failed runs.
#pragma once

#include "rule.hpp"

namespace triggers {

/// Handles a message whose target is a rule's name, and whose data is a line of JSON with the
/// rule's `path`, `kind` and `target`, followed by an event. The sender becomes the rule's owner.
/// Without an event, it checks the action, and updates the rule if that exists.
void receive_announcement(sdk::txn& txn, const settings& options,
                          const troupe::recipe_message& message);

/// Deletes an announcing rule that is not paused and has no events. Returns whether it has.
bool remove_if_drained(sdk::txn& txn, const rule& candidate);

}  // namespace triggers
