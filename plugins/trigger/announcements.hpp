/// Events that another recipe hands over for delivery, such as the scheduler's failed runs.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "rule.hpp"

namespace triggers {

/// Handles a message whose target is a rule's name, and whose data is a line of JSON with the
/// rule's `path`, `kind` and `target`, followed by an event. The sender becomes the rule's owner.
/// Without an event, it checks the action, and updates the rule if that exists.
void receive_announcement(sdk::txn& txn, const settings& options,
                          const troupe::recipe_message& message);

/// Deletes an announcing rule that is not paused and has no events. Returns whether it has.
bool remove_if_drained(sdk::txn& txn, const settings& options, const rule& candidate);

/// A new rule has no action and no owner yet, and is not stored.
[[nodiscard]] rule find_or_make_announcing_rule(sdk::txn& txn, std::string_view name);

/// Returns the mounts of the schedulers whose jobs may have an `on_failure` here.
[[nodiscard]] std::set<std::string> announcing_schedulers(sdk::txn& txn, const settings& options);
/// Has the scheduler's record of each `on_failure` (docs/internals/formats.md).
[[nodiscard]] sdk::znode failure_actions(std::string_view scheduler);
/// Returns the rule that would announce the job's next failure, unless the record is corrupt or
/// names another mount.
[[nodiscard]] std::optional<rule> read_failure_action(sdk::txn& txn, const std::string& scheduler,
                                                      const std::string& job);

}  // namespace triggers
