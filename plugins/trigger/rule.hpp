/// A stored rule, and the znodes of its events.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/trigger.capnp.h"
#include "settings.hpp"

namespace triggers {

namespace api = troupe::api::triggers;

/// One change can fire every rule, and all their events must fit into one transaction.
inline constexpr std::size_t max_rules = 100;
/// Stray znodes beside the rules' records must not hide a rule.
inline constexpr std::size_t max_rule_znodes = 10 * max_rules;
inline constexpr std::size_t max_event_bytes = std::size_t{32} << 10U;
/// Its key is a rule's name, a slash, and the name of a folder of events.
inline constexpr const char* erase_batch = "erase";
/// The names of announcing rules begin with it.
inline constexpr std::string_view announcement_prefix = "on_failure:";

enum class action : std::uint8_t { queue, topic, job, webhook, receiver };

constexpr bool is_posted(action kind) {
  return kind == action::webhook || kind == action::receiver;
}

/// The values of `rule::paused` that have nothing to do with the owner's access.
inline constexpr std::string_view paused_by_request = "by request";
inline constexpr std::string_view paused_as_loop = "more than max_per_minute";

struct rule {
  std::string name, path;
  std::vector<api::Change> on;
  action kind = action::queue;
  std::string target;  ///< The name of the queue, topic, job or receiver, or the URL.
  std::uint32_t max_attempts = 0, max_per_minute = 0;
  std::vector<troupe::identity> owner;  ///< As stored. Change it with `set_owner`.
  troupe::identities acting;            ///< What the owner reads and acts with now.

  std::uint64_t since = 0;  ///< Only changes behind this zxid fire the rule.
  /// The names of the parents of the events. A purge replaces one, and erases it in the background.
  std::uint64_t pending_folder = 0, dead_folder = 0;
  std::string paused, last_error;
  std::int64_t done = 0, dropped = 0, gaps = 0;
  std::uint32_t attempts = 0;  ///< Failed actions for the first pending event.
  std::int64_t retry_at_ms = 0;
  std::int64_t minute_start_ms = 0;
  std::uint32_t actions_in_minute = 0;
  /// While the rule catches up, the events that its minute began with, and otherwise zero.
  std::uint32_t backlog = 0;
  bool is_stored = false;  ///< It was read from a valid record.
  /// Another recipe adds the events, which are about the job at `path`. Such a rule watches no
  /// znode, does not count for `max_rules`, and exists only while it has events or is paused.
  bool announces = false;

  /// Copies the fields that a caller defines. Refuses the call unless there is exactly one action.
  void take_definition(api::Rule::Reader given);
  /// Leaves out the numbers of pending events and dead letters.
  void write_status(api::Status::Builder status) const;
  /// Not for webhooks and receivers.
  [[nodiscard]] troupe::recipe_message message(const settings& options) const;
};

/// Refuses the call unless the rule's owner may take its action.
void check_action(sdk::txn& txn, const settings& options, const rule& of);

[[nodiscard]] sdk::znode rules_parent(sdk::txn& txn);
[[nodiscard]] sdk::shared_limit rule_limit(sdk::txn& txn);
/// Has the records of the announcing rules.
[[nodiscard]] sdk::znode announcements_parent(sdk::txn& txn);
/// Returns the znode of a rule's record, below one of those parents. It need not exist.
[[nodiscard]] sdk::znode rule_record(sdk::txn& txn, std::string_view name);
/// Returns nothing if the rule is missing or its record is corrupt.
[[nodiscard]] std::optional<rule> find_rule(sdk::txn& txn, std::string_view name);
/// Leaves out the corrupt and the announcing ones.
[[nodiscard]] std::vector<rule> all_rules(sdk::txn& txn);
void save_rule(sdk::txn& txn, const rule& changed);
/// Pauses the rule and logs the reason. The caller saves the rule.
void pause_for(sdk::txn& txn, rule& stopped, std::string reason);

/// Ids sort in the order of the transactions.
[[nodiscard]] std::string make_event_id(troupe::zxid at, std::uint64_t number);
/// Has a child for each rule, and below it the rule's folders.
[[nodiscard]] sdk::znode events_parent(sdk::txn& txn);
/// An event's znode is named by its id, and holds its JSON. The parent holds the last gap's id.
[[nodiscard]] sdk::znode pending_events(sdk::txn& txn, const rule& of);
/// A dead letter's znode holds the event's JSON, a line break, and the error.
[[nodiscard]] sdk::znode dead_letters(sdk::txn& txn, const rule& of);

}  // namespace triggers
