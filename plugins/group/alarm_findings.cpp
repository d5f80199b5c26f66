#include "alarm_findings.hpp"

#include <algorithm>
#include <optional>
#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/findings.hpp>

#include "member_reports.hpp"
#include "state_store.hpp"

namespace groups {
namespace {

/// This outlasts the session of a failed host, whose alarms wait for their next owner.
constexpr std::int64_t max_alarm_delay_ms = 60'000;

std::optional<sdk::object_trouble> overdue_alarms(sdk::txn& txn, const settings& options,
                                                  const std::string& name) {
  if (count_states(txn, name) == 0) return std::nullopt;
  const group_store group{txn, options, name};
  if (!state_store{txn, name, group.partitions().size()}.has_alarm_before(txn.elapsed().ms -
                                                                          max_alarm_delay_ms))
    return std::nullopt;
  const bool has_host = std::ranges::any_of(group.members(), [](const group_member& member) {
    return member.state == api::State::ALIVE && member.weight > 0;
  });
  return sdk::object_trouble{
      .note = has_host ? "" : "no host",
      .sentence = troupe::formatted("An alarm of the group {} is more than a minute late{}", name,
                                    has_host ? "." : ", because the group has no host.")};
}

std::optional<sdk::object_trouble> failing_alarms(sdk::txn& txn, const std::string& name) {
  if (count_states(txn, name) == 0) return std::nullopt;
  const state_store states{txn, name, group_reader{txn, name}.stored_layout().partitions};
  const auto failing = states.failing_alarm();
  if (!failing) return std::nullopt;
  const auto key = printable_prefix(failing->key);
  return sdk::object_trouble{
      .note = key,
      .sentence = troupe::formatted("The alarm of the key {} of the group {} repeats, because its "
                                    "entity fails or does not answer.",
                                    key, name)};
}

std::optional<sdk::object_trouble> stuck_messages(sdk::txn& txn, const std::string& name) {
  if (count_mailboxes(txn, name) == 0) return std::nullopt;
  const state_store mailboxes{txn, name, group_reader{txn, name}.stored_layout().partitions,
                              entity_mailboxes};
  if (const auto failing = mailboxes.failing_alarm()) {
    const auto key = printable_prefix(failing->key);
    return sdk::object_trouble{
        .note = key,
        .sentence = troupe::formatted("A message to the key {} of the group {} repeats, and holds "
                                      "back that key's later messages.",
                                      key, name)};
  }
  if (!mailboxes.has_alarm_before(txn.elapsed().ms - max_alarm_delay_ms)) return std::nullopt;
  return sdk::object_trouble{
      .sentence = troupe::formatted("A message to the group {} has waited a minute for a host of "
                                    "release 0.9.0 or later.",
                                    name)};
}

}  // namespace

void report_alarms(sdk::recipe& recipe, const shared_settings& options) {
  sdk::report_objects(recipe,
                      {"group_alarms_overdue", "groups with overdue alarms",
                       "run `troupe group show`. Start a host, or add hosts if they are busy"},
                      [options](sdk::txn& txn, const std::string& name) {
                        return overdue_alarms(txn, *options, name);
                      });
  sdk::report_objects(recipe,
                      {"group_alarms_failing", "groups with alarms that fail repeatedly",
                       "run `troupe group states` for all such keys, and read the hosts' logs. "
                       "Correct the entity's handler of `groups::wake`, or delete the key's state"},
                      failing_alarms);
  sdk::report_objects(recipe,
                      {"group_messages_stuck", "groups with messages that are not handled",
                       "start or upgrade the hosts, and read their logs. Correct the handler, or "
                       "run `troupe group drop-message GROUP KEY`"},
                      stuck_messages);
}

}  // namespace groups
