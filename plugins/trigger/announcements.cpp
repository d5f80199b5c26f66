#include "announcements.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

namespace triggers {
namespace {

/// The default of `troupe trigger define`.
constexpr std::uint32_t announcement_attempts = 10;
/// The approximate memory of the znodes of a rule and of an event, without their data.
constexpr std::size_t announcement_overhead_bytes = 4096;

std::string header_field(const nlohmann::json& header, const char* key) {
  const auto found = header.find(key);
  return found != header.end() && found->is_string() ? found->get<std::string>() : std::string{};
}

/// Returns the stored rule or a new one, with the action in `header_line` and the sender as owner.
rule announcing_rule(sdk::txn& txn, std::string_view name, std::string_view header_line) {
  constexpr std::array<std::string_view, 4> kinds{"queue", "topic", "job", "webhook"};
  const auto header = nlohmann::json::parse(header_line, nullptr, false);
  const auto kind = header_field(header, "kind");
  const auto index = std::ranges::find(kinds, std::string_view{kind}) - kinds.begin();
  if (!name.starts_with(announcement_prefix) || index == std::ssize(kinds)) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     txn.mount().path() + " accepts only announcements; check the sender's mounts");
  }
  if (txn.find(rules_parent(txn) / name)) {
    sdk::txn::refuse(troupe::error_code::node_exists,
                     "the rule " + std::string{name} + " has a reserved name; delete it");
  }
  auto found = find_rule(txn, name);
  if (!found) {
    found.emplace().name = name;
    found->announces = true;
    found->max_attempts = announcement_attempts;
    found->pending_folder = found->dead_folder = txn.id().value;
  }
  found->path = header_field(header, "path");
  found->kind = static_cast<action>(index);
  found->target = header_field(header, "target");
  found->owner = txn.caller() ? *txn.caller() : std::vector<troupe::identity>{};
  return *std::move(found);
}

/// The scheduler checks a job itself, because that job may be defined later.
void check_announcing_action(sdk::txn& txn, const settings& options, const rule& checked) {
  txn.require(sdk::znode{checked.path}, troupe::permission_read);
  if (checked.kind != action::job) check_action(txn, options, checked);
}

void add_announcement(sdk::txn& txn, const settings& options, const rule& of, std::string_view id,
                      std::string_view event) {
  // The answer does not matter, but the question turns the SDK's default check off. The dispatcher
  // checks the owner, so that an event can be redriven after a token has expired.
  static_cast<void>(txn.allows(sdk::znode{of.path}, troupe::permission_read, txn.caller()));
  const auto node = txn.mount() / of.name;
  const auto pending = pending_events(txn, of);
  sdk::txn::check_limit("max_pending", txn.child_count(pending) + 1, options.max_pending, node);
  if (!txn.has_room(event.size() + announcement_overhead_bytes)) {
    sdk::txn::refuse(troupe::error_code::not_read_only,
                     "the mount " + txn.mount().path() +
                         " or the tree is full; purge events and messages, or raise the limit");
  }
  txn.ensure(node);
  save_rule(txn, of);
  txn.put(pending / id, event);
}

}  // namespace

void receive_announcement(sdk::txn& txn, const settings& options,
                          const troupe::recipe_message& message) {
  const auto line_end = std::min(message.data.find('\n'), message.data.size());
  const auto event = message.data.substr(std::min(line_end + 1, message.data.size()));
  auto announcing = announcing_rule(txn, message.target, message.data.substr(0, line_end));
  if (!event.empty()) return add_announcement(txn, options, announcing, message.id, event);
  check_announcing_action(txn, options, announcing);
  if (message.check_only || !txn.find(announcements_parent(txn) / announcing.name)) return;
  announcing.retry_at_ms = 0;
  save_rule(txn, announcing);
}

bool remove_if_drained(sdk::txn& txn, const rule& candidate) {
  if (!candidate.announces || !candidate.paused.empty() ||
      txn.child_count(pending_events(txn, candidate)) > 0 ||
      txn.child_count(dead_letters(txn, candidate)) > 0)
    return false;
  txn.remove(pending_events(txn, candidate));
  txn.remove(dead_letters(txn, candidate));
  txn.remove(announcements_parent(txn) / candidate.name);
  // A purge may still be erasing a folder, and then removes the parent itself.
  for (const auto& parent : {events_parent(txn) / candidate.name, txn.mount() / candidate.name})
    if (txn.child_count(parent) == 0) txn.remove(parent);
  return true;
}

}  // namespace triggers
