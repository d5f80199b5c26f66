#include "announcements.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/json_text.hpp"
#include "ownership.hpp"

namespace triggers {
namespace {

/// The default of `troupe trigger define`.
constexpr std::uint32_t announcement_attempts = 10;
/// The approximate memory of the znodes of a rule and of an event, without their data.
constexpr std::size_t announcement_overhead_bytes = 4096;

/// Returns the stored rule or a new one, with the action in `header`.
rule announcing_rule(sdk::txn& txn, std::string_view name, const nlohmann::json& header,
                     std::vector<troupe::identity> owner) {
  constexpr std::array<std::string_view, 5> kinds{"queue", "topic", "job", "webhook", "receiver"};
  const auto kind = text_field(header, "kind");
  const auto index = std::ranges::find(kinds, std::string_view{kind}) - kinds.begin();
  if (!name.starts_with(announcement_prefix) || index == std::ssize(kinds)) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     txn.mount().path() + " accepts only announcements; check the sender's mounts");
  }
  auto found = find_or_make_announcing_rule(txn, name);
  found.path = text_field(header, "path");
  found.kind = static_cast<action>(index);
  found.target = text_field(header, "target");
  set_owner(txn, found, std::move(owner));
  return found;
}

/// Has a znode for each announcing scheduler besides that of the option `tasks`.
sdk::znode other_schedulers(const sdk::txn& txn) { return txn.private_data() / "schedulers"; }

/// The rule's path is MOUNT/jobs/JOB.
std::string scheduler_of(const rule& announcing) {
  return announcing.path.substr(0, announcing.path.rfind("/jobs/"));
}

void note_scheduler(sdk::txn& txn, const settings& options, const rule& announcing) {
  const auto mount = scheduler_of(announcing);
  const auto node = other_schedulers(txn) / sdk::hashed_name(mount);
  if (mount != options.tasks && !txn.find(node)) txn.put(node, mount);
}

/// Whether the rule shows that its job's `on_failure` is paused.
bool shows_pause(sdk::txn& txn, const settings& options, const rule& announcing) {
  if (owner_objection(txn, options, announcing).empty()) return false;
  const auto job = announcing.path.substr(announcing.path.rfind('/') + 1);
  return read_failure_action(txn, scheduler_of(announcing), job).has_value();
}

/// The scheduler checks a job itself, because that job may be defined later.
void check_announcing_action(sdk::txn& txn, const settings& options, const rule& checked) {
  txn.require(sdk::znode{checked.path}, troupe::permission_read);
  if (checked.kind != action::job) check_action(txn, options, checked);
}

void add_announcement(sdk::txn& txn, const settings& options, const rule& of, std::string_view id,
                      std::string_view event) {
  // The answer does not matter, but the question turns the SDK's default check off. The dispatcher
  // checks the owner, so that an event can be delivered after a revoked token is replaced.
  static_cast<void>(txn.allows(sdk::znode{of.path}, troupe::permission_read, txn.caller()));
  const auto node = txn.mount() / of.name;
  const auto pending = pending_events(txn, of);
  sdk::txn::check_limit("max_pending", txn.child_count(pending) + 1, options.max_pending, node);
  if (!txn.has_room(event.size() + announcement_overhead_bytes)) {
    sdk::txn::refuse(
        troupe::error_code::not_read_only,
        troupe::formatted(
            "the mount {} or the tree is full; purge events and messages, or raise the limit",
            txn.mount().path()));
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
  const auto header = nlohmann::json::parse(message.data.substr(0, line_end), nullptr, false);
  auto announcing = announcing_rule(txn, message.target, header, caller_of(txn));
  if (!event.empty()) return add_announcement(txn, options, announcing, message.id, event);
  check_announcing_action(txn, options, announcing);
  if (message.check_only) return;
  note_scheduler(txn, options, announcing);
  begin_delegation(txn, announcing);
  if (!txn.find(announcements_parent(txn) / announcing.name)) return;
  announcing.retry_at_ms = 0;
  save_rule(txn, announcing);
}

bool remove_if_drained(sdk::txn& txn, const settings& options, const rule& candidate) {
  if (!candidate.announces || !candidate.paused.empty() ||
      txn.child_count(pending_events(txn, candidate)) > 0 ||
      txn.child_count(dead_letters(txn, candidate)) > 0 || shows_pause(txn, options, candidate))
    return false;
  txn.remove(pending_events(txn, candidate));
  txn.remove(dead_letters(txn, candidate));
  txn.remove(announcements_parent(txn) / candidate.name);
  // A purge may still be erasing a folder, and then removes the parent itself.
  for (const auto& parent : {events_parent(txn) / candidate.name, txn.mount() / candidate.name})
    if (txn.child_count(parent) == 0) txn.remove(parent);
  return true;
}

rule find_or_make_announcing_rule(sdk::txn& txn, std::string_view name) {
  if (txn.find(rules_parent(txn) / name)) {
    sdk::txn::refuse(troupe::error_code::node_exists,
                     troupe::formatted("the rule {} has a reserved name; delete it", name));
  }
  if (auto found = find_rule(txn, name)) return *std::move(found);
  rule made;
  made.name = name;
  made.announces = true;
  made.max_attempts = announcement_attempts;
  made.pending_folder = made.dead_folder = txn.id().value;
  return made;
}

std::set<std::string> announcing_schedulers(sdk::txn& txn, const settings& options) {
  std::set<std::string> mounts{options.tasks};
  for (const auto& name : txn.children(other_schedulers(txn), max_rules)) {
    const auto mount = txn.find(other_schedulers(txn) / name).value().data;
    if (troupe::is_valid_path(mount.view())) mounts.emplace(mount.view());
  }
  return mounts;
}

sdk::znode failure_actions(std::string_view scheduler) {
  return sdk::znode{
      troupe::private_znodes::child(scheduler, troupe::private_znodes::failure_actions)};
}

/// The scheduler reports a corrupt record, or a reserved name, when a run fails.
std::optional<rule> read_failure_action(sdk::txn& txn, const std::string& scheduler,
                                        const std::string& job) {
  try {
    const auto record = txn.find(failure_actions(scheduler) / job);
    if (!record) return std::nullopt;
    auto fields = nlohmann::json::parse(record->data.view());
    if (text_field(fields, "triggers") != txn.mount().path()) return std::nullopt;
    std::vector<troupe::identity> owner;
    for (const auto& subject : fields.at("owner"))
      owner.push_back({subject.at(0).get<std::string>(), subject.at(1).get<std::string>()});
    fields["path"] = scheduler + "/jobs/" + job;
    return announcing_rule(txn, text_field(fields, "rule"), fields, std::move(owner));
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  } catch (const troupe::decision_refused&) {
    return std::nullopt;
  }
}

}  // namespace triggers
