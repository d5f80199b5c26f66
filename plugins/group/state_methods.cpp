// The methods of `Groups` for the states and alarms of entities.
#include <algorithm>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/state_limits.hpp"
#include "methods.hpp"
#include "state_store.hpp"

namespace groups {
namespace {

using troupe::groups::key_limit;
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

state_change change_of(const group_reader& group, api::Groups::SaveStateParams::Reader params) {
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

void save_state(sdk::txn& txn, const settings& options, api::Groups::SaveStateParams::Reader params,
                api::Groups::SaveStateResults::Builder results) {
  const auto group = open_states(txn, params.getGroup(), troupe::permission_write);
  const auto change = change_of(group, params);
  const auto key = sdk::view_of(params.getKey());
  auto states = open_as_owner(txn, group, key, params.getToken());
  const auto stored = states.load(key);
  if (stored.version != params.getVersion())
    sdk::txn::refuse(
        troupe::error_code::bad_version,
        troupe::formatted("this key's state in the group {} has the version {}, not {}, because "
                          "another call has saved or deleted it; repeat the request, which starts "
                          "the entity again with the stored state",
                          group.name(), stored.version, params.getVersion()));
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

}  // namespace

void serve_state_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = api::Groups::Client;
  recipe.serve(&methods::loadStateRequest, load_state);
  recipe.serve(&methods::saveStateRequest, options, save_state);
  recipe.serve(&methods::takeAlarmsRequest, options, take_alarms);
  recipe.serve(&methods::listStatesRequest, list_states);
  recipe.serve(&methods::deleteStateRequest, delete_state);
}

}  // namespace groups
