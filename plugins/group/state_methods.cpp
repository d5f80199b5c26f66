// The methods of `Groups` for the states, alarms and messages of entities.
#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/state_limits.hpp"
#include "mailbox_store.hpp"
#include "member_reports.hpp"
#include "methods.hpp"
#include "state_store.hpp"

namespace groups {
namespace {

using troupe::groups::key_limit;
using troupe::groups::sent_count_limit;
using troupe::groups::sent_limit;
using troupe::groups::state_limit;

constexpr std::size_t max_grants = 4096;

group_reader open_states(sdk::txn& txn, capnp::Text::Reader name, troupe::permission wanted) {
  group_reader group{txn, sdk::view_of(name)};
  txn.require(group.root(), wanted);
  return group;
}

/// Refuses the call unless the group is durable, and `token` owns the partition of `key`.
state_store open_as_owner(sdk::txn& txn, const group_reader& group, std::string_view key,
                          std::uint64_t token) {
  const auto [layout, is_owner] = group.ownership_of(key, token);
  if (!is_owner)
    sdk::txn::refuse(
        troupe::error_code::fenced,
        troupe::formatted(
            "the token {} does not own this key's partition of the group {}; stop the key's entity",
            token, group.name()));
  if (!layout.is_durable)
    sdk::txn::refuse(
        troupe::error_code::bad_arguments,
        troupe::formatted(
            "the group {} is not durable; stop its members, and start them with `durable`",
            group.name()));
  return {txn, group.name(), layout.partitions};
}

/// For callers that are no members.
state_store open_existing(sdk::txn& txn, const group_reader& group) {
  require_exists(txn, group);
  return {txn, group.name(), group.stored_layout().partitions};
}

void load_state(sdk::txn& txn, api::Groups::LoadStateParams::Reader params,
                api::Groups::LoadStateResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_read);
  const auto key = sdk::view_of(params.getKey());
  const auto states = params.getToken() == 0 ? open_existing(txn, group)
                                             : open_as_owner(txn, group, key, params.getToken());
  const auto stored = states.load(key);
  results.setState(sdk::data_of(stored.state));
  results.setVersion(stored.version);
  results.setAlarm(stored.alarm);
}

template <class Params>
state_change change_of(const group_reader& group, Params params) {
  const auto state = sdk::view_of(params.getState());
  sdk::txn::check_limit(state_limit.name, state.size(), state_limit.max_bytes, group.root());
  sdk::txn::check_limit(key_limit.name, params.getKey().size(), key_limit.max_bytes, group.root());
  if (params.getWakeAfterMs() < -1)
    sdk::txn::refuse(troupe::error_code::bad_arguments, "wake_after_ms cannot be negative");
  state_change change;
  if (params.getSetsState() || !state.empty()) change.state = state;
  if (params.getWakeAfterMs() >= 0) change.wake_after_ms = params.getWakeAfterMs();
  change.ends_alarm = params.getEndsAlarm();
  return change;
}

void require_version(const group_reader& group, const key_state& stored, std::uint64_t version) {
  if (stored.version == version) return;
  sdk::txn::refuse(
      troupe::error_code::bad_version,
      troupe::formatted("this key's state in the group {} has the version {}, not {}, because "
                        "another call has saved or deleted it; repeat the request, which starts "
                        "the entity again with the stored state",
                        group.name(), stored.version, version));
}

void save_state(sdk::txn& txn, const settings& options, api::Groups::SaveStateParams::Reader params,
                api::Groups::SaveStateResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_write);
  const auto change = change_of(group, params);
  const auto key = sdk::view_of(params.getKey());
  auto states = open_as_owner(txn, group, key, params.getToken());
  const auto stored = states.load(key);
  require_version(group, stored, params.getVersion());
  const auto saved = states.save(stored, change);
  results.setVersion(saved.version);
  results.setAlarm(saved.alarm);
  txn.count(options.saved);
}

void take_alarms(sdk::txn& txn, const settings& options,
                 api::Groups::TakeAlarmsParams::Reader params,
                 api::Groups::TakeAlarmsResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_write);
  txn.require(group.root(), troupe::permission_read);
  sdk::txn::check_limit("the maximum number of grants", params.getGrants().size(), max_grants,
                        group.root());
  state_store states{txn, group.name(), group.stored_layout().partitions};
  const auto fired = states.fire(group.owned_among(params.getGrants()), params.getLimit());
  auto alarms = results.initAlarms(static_cast<unsigned>(fired.alarms.size()));
  for (unsigned i = 0; i < alarms.size(); ++i) {
    alarms[i].setKey(sdk::data_of(fired.alarms[i].key));
    alarms[i].setAlarm(fired.alarms[i].alarm);
  }
  results.setNextMs(fired.next_ms);
  txn.count(options.fired, fired.alarms.size());
}

void list_states(sdk::txn& txn, api::Groups::ListStatesParams::Reader params,
                 api::Groups::ListStatesResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_read);
  std::vector<key_state> page;
  results.setNext(open_existing(txn, group).list(sdk::view_of(params.getAfter()), page));
  auto summaries = results.initStates(static_cast<unsigned>(page.size()));
  for (unsigned i = 0; i < summaries.size(); ++i) {
    const auto& stored = page[i];
    summaries[i].setKey(sdk::data_of(stored.key));
    summaries[i].setVersion(stored.version);
    summaries[i].setBytes(static_cast<std::uint32_t>(stored.state.size()));
    summaries[i].setFirings(stored.firings);
    if (stored.alarm != 0)
      summaries[i].setWakeInMs(std::max<std::int64_t>(stored.due_ms - txn.elapsed().ms, 0));
  }
}

void delete_state(sdk::txn& txn, api::Groups::DeleteStateParams::Reader params,
                  api::Groups::DeleteStateResults::Builder /*results*/) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_delete);
  auto states = open_existing(txn, group);
  if (!states.reindex_some()) return txn.run_again();
  if (!states.erase(sdk::view_of(params.getKey())))
    sdk::txn::refuse(
        troupe::error_code::no_node,
        troupe::formatted("the group {} stores nothing for this key; see `troupe group states {}`",
                          group.name(), group.name()));
}

// ---------------------------------------------------------------- messages

using send_params = api::Groups::SaveAndSendParams::Reader;

template <class Results>
void write_deliveries(std::span<const waiting_message> messages, Results results) {
  auto deliveries = results.initDeliveries(static_cast<unsigned>(messages.size()));
  for (unsigned i = 0; i < deliveries.size(); ++i) {
    deliveries[i].setKey(sdk::data_of(messages[i].key));
    deliveries[i].setId(messages[i].id);
    deliveries[i].setSender(messages[i].sender);
    deliveries[i].setContent(sdk::data_of(messages[i].content));
  }
}

/// Returns the number of the call's messages and writes.
std::size_t check_sent(const group_reader& group, send_params params) {
  const auto count = std::size_t{params.getMessages().size()} + params.getWrites().size();
  sdk::txn::check_limit(sent_count_limit.name, count, sent_count_limit.max_bytes, group.root());
  std::size_t bytes = 0;
  for (const auto message : params.getMessages())
    bytes += message.getKey().size() + message.getContent().size();
  for (const auto write : params.getWrites())
    bytes += write.getKey().size() + write.getData().size();
  sdk::txn::check_limit(sent_limit.name, bytes, sent_limit.max_bytes, group.root());
  return count;
}

void post_messages(sdk::txn& txn, const group_reader& group, send_params params) {
  if (params.getMessages().size() == 0) return;
  txn.require_room();
  const auto sender = group.name() + "/" + printable_prefix(sdk::view_of(params.getKey()));
  for (const auto message : params.getMessages()) {
    const auto name = message.getGroup().size() == 0 ? params.getGroup() : message.getGroup();
    const auto receiver = open_states(txn, name, troupe::permission_write);
    const auto layout = receiver.stored_layout();
    if (!layout.is_durable || layout.is_purging || layout.partitions == 0)
      sdk::txn::refuse(troupe::error_code::bad_arguments,
                       troupe::formatted("the group {} takes no messages, because it is missing or "
                                         "not durable; check its name, or start a durable host",
                                         receiver.name()));
    mailbox_store{txn, receiver.name(), layout.partitions}.post(
        sdk::view_of(message.getKey()), sender, sdk::view_of(message.getContent()));
  }
}

void send_writes(sdk::txn& txn, send_params params) {
  std::size_t index = 0;
  for (const auto write : params.getWrites()) {
    // Other recipes may trust their senders, as the triggers trust the scheduler.
    const auto type = sdk::view_of(write.getType());
    if (type != "recipe.queue" && type != "recipe.topic" && type != "recipe.scheduler")
      sdk::txn::refuse(troupe::error_code::bad_arguments,
                       "a write's type must be recipe.queue, recipe.topic or recipe.scheduler");
    std::string id{sdk::view_of(write.getKey())};
    if (id.empty()) id = troupe::formatted("entity-{}-{}", txn.id().value, index++);
    txn.send({.mount = sdk::view_of(write.getRecipe()),
              .target = sdk::view_of(write.getTarget()),
              .id = id,
              .data = sdk::view_of(write.getData()),
              .sender = txn.caller(),
              .type = type});
  }
}

/// Returns the key's next message.
std::optional<waiting_message> remove_handled(sdk::txn& txn, const group_reader& group,
                                              std::string_view key, std::uint64_t id) {
  txn.require(group.root(), troupe::permission_read);
  mailbox_store messages{txn, group.name(), group.stored_layout().partitions};
  const auto first = messages.first(key);
  if (!first || first->id != id)
    sdk::txn::refuse(troupe::error_code::bad_version,
                     troupe::formatted("the message {} is not this key's first in the group {}, "
                                       "because another call has removed it; discard its changes",
                                       id, group.name()));
  return messages.remove_and_take(*first);
}

void save_and_send(sdk::txn& txn, const settings& options, send_params params,
                   api::Groups::SaveAndSendResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_write);
  txn.require_level(troupe::feature_level::v0_9, "an entity's `send` or `commit`");
  auto change = change_of(group, params);
  const bool sends = check_sent(group, params) > 0;
  const auto key = sdk::view_of(params.getKey());
  auto states = open_as_owner(txn, group, key, params.getToken());
  const auto stored = states.load(key);
  require_version(group, stored, params.getVersion());
  // The new version refuses a late copy of this call.
  if (sends && !change.state) change.state = stored.state;
  // A full quota must not keep the messages that fill it from being handled.
  change.needs_room = sends || params.getHandled() == 0;
  const auto saved = states.save(stored, change);
  // The messages come first, so that one to this key gets a greater id than the removed one.
  post_messages(txn, group, params);
  send_writes(txn, params);
  if (params.getHandled() != 0) {
    if (const auto next = remove_handled(txn, group, key, params.getHandled()))
      write_deliveries(std::span<const waiting_message>{&*next, std::size_t{1}}, results);
  }
  results.setVersion(saved.version);
  results.setAlarm(saved.alarm);
  txn.count(options.saved);
}

void take_messages(sdk::txn& txn, api::Groups::TakeMessagesParams::Reader params,
                   api::Groups::TakeMessagesResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_write);
  txn.require(group.root(), troupe::permission_read);
  sdk::txn::check_limit("the maximum number of grants", params.getGrants().size(), max_grants,
                        group.root());
  mailbox_store messages{txn, group.name(), group.stored_layout().partitions};
  const auto due = count_mailboxes(txn, group.name()) == 0
                       ? due_messages{}
                       : messages.take(group.owned_among(params.getGrants()), params.getLimit());
  write_deliveries(due.messages, results);
  results.setNextMs(due.next_ms);
  if (due.messages.empty() && due.next_ms != 0) txn.wait_for(messages.bell());
}

void drop_message(sdk::txn& txn, api::Groups::DropMessageParams::Reader params,
                  api::Groups::DropMessageResults::Builder results) {
  const bool is_host = params.getToken() != 0;
  const auto group = open_states(txn, params.getGroup(),
                                 is_host ? troupe::permission_write : troupe::permission_delete);
  const auto key = sdk::view_of(params.getKey());
  if (is_host) open_as_owner(txn, group, key, params.getToken());
  require_exists(txn, group);
  mailbox_store messages{txn, group.name(), group.stored_layout().partitions};
  if (!messages.reindex_some()) return txn.run_again();
  const auto first = messages.first(key);
  if (!first || (params.getId() != 0 && first->id != params.getId()))
    sdk::txn::refuse(troupe::error_code::no_node,
                     troupe::formatted("the group {} has no such message for this key; `troupe "
                                       "doctor` names a key whose message repeats",
                                       group.name()));
  // A finding outlasts the drop of its message, so an operator may repeat the command.
  if (!is_host && params.getId() == 0 && messages.is_in_first_delivery(key))
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     troupe::formatted("this key's first message in the group {} is in its first "
                                       "delivery, so it stays; drop it only if a host repeats it",
                                       group.name()));
  messages.remove(*first);
  results.setId(first->id);
  if (txn.allows(group.root(), troupe::permission_read, txn.caller()))
    results.setSender(first->sender);
}

}  // namespace

void serve_state_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = api::Groups::Client;
  recipe.serve(&methods::loadStateRequest, load_state);
  recipe.serve(&methods::saveStateRequest, options, save_state);
  recipe.serve(&methods::takeAlarmsRequest, options, take_alarms);
  recipe.serve(&methods::listStatesRequest, list_states);
  recipe.serve(&methods::deleteStateRequest, delete_state);
  recipe.serve(&methods::saveAndSendRequest, options, save_and_send);
  recipe.serve(&methods::takeMessagesRequest, take_messages);
  recipe.serve(&methods::dropMessageRequest, drop_message);
}

}  // namespace groups
