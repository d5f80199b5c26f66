#include "component.hpp"

#include <memory>
#include <optional>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/plugin.hpp>

#include "alarm_findings.hpp"
#include "member_reports.hpp"
#include "methods.hpp"
#include "state_store.hpp"
#include "view_history.hpp"

namespace groups {
namespace {

/// Its key is the last group that the scan has refreshed.
constexpr const char* scan_batch = "scan";
constexpr std::chrono::hours min_idle{24};

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  return {option_spec::integer("max_groups", "Maximum number of groups in this mount.")
              .must_agree()
              .by_default(1000)
              .between(1, 10'000),
          option_spec::integer("max_members", "Maximum number of members of one group.")
              .must_agree()
              .by_default(500)
              .between(1, 500),
          option_spec::integer("max_partitions", "Maximum number of partitions of one group.")
              .must_agree()
              .by_default(1024)
              .between(1, 4096),
          option_spec::integer("max_views", "Number of recent views that each group keeps.")
              .must_agree()
              .by_default(100)
              .between(1, 1000),
          sdk::idle_policy_option("a group without members, watchers and settings", min_idle)};
}

shared_settings settings_of(sdk::recipe& recipe) {
  const auto number = [&](const char* name) {
    return static_cast<std::uint64_t>(recipe.options().integer(name));
  };
  const auto events = [&](const char* event) {
    return recipe.metrics().counter("group_events_total",
                                    "New views, joins, departures, partition grants, saved states "
                                    "and fired alarms, by event.",
                                    {{"event", event}});
  };
  return std::make_shared<const settings>(
      settings{.max_groups = number("max_groups"),
               .max_members = number("max_members"),
               .max_partitions = number("max_partitions"),
               .max_views = number("max_views"),
               .views = events("view"),
               .joined = events("joined"),
               .granted = events("granted"),
               .saved = events("saved"),
               .fired = events("fired"),
               .departed = {{api::State::LEFT, events("left")},
                            {api::State::FAILED, events("failed")},
                            {api::State::REMOVED, events("removed")},
                            {api::State::GONE, events("gone")}}});
}

void refresh_group(sdk::txn& txn, const settings& options, std::string_view name) {
  if (is_usable_name(name)) group_store{txn, options, name}.refresh();
}

/// Refreshes one group in each transaction.
void scan_groups(sdk::txn& txn, const settings& options, const std::string& after) {
  const auto names = group_names(txn, 2, after);
  if (!names.empty()) refresh_group(txn, options, names.front());
  if (names.size() > 1) txn.start_batch(scan_batch, names.front());
}

/// Handles a few groups, whose records can be large, and returns the name of the last one.
std::string renew_group_tokens(sdk::txn& txn, const settings& options, const std::string& after) {
  const auto names = txn.children(group_headers(txn), 3, after);
  for (const auto& name : names)
    if (is_usable_name(name)) group_store{txn, options, name}.renew_tokens();
  return names.empty() ? std::string{} : names.back();
}

/// ZooKeeper clients and the end of a session change the members' znodes without a call.
void follow_members(sdk::recipe& recipe, const shared_settings& options) {
  recipe.on_change(
      [options](sdk::txn& txn, const sdk::change& change) {
        if (change.what != sdk::change::kind::created && change.what != sdk::change::kind::deleted)
          return;
        const auto parent = troupe::parent_path(change.path);
        if (troupe::parent_path(parent) == txn.mount().path())
          refresh_group(txn, *options, troupe::base_name(parent));
      },
      [options](sdk::txn& txn) { scan_groups(txn, *options, {}); });
  recipe.on_timer(scan_batch, [options](sdk::txn& txn, const std::string& after) {
    scan_groups(txn, *options, after);
  });
}

void define_gauges(sdk::recipe& recipe, const shared_settings& options) {
  auto& metrics = recipe.metrics();
  const auto partitions = [&](const char* state) {
    return metrics.gauge("group_partitions", "Partitions of all groups, by state.",
                         {{"state", state}});
  };
  const auto excluded =
      metrics.gauge("group_members_excluded",
                    "Member znodes that a limit or an invalid name keeps out of views.");
  recipe.measure(
      {metrics.gauge("group_members", "Members in the current views of all groups."), excluded,
       partitions("owned"), partitions("revoked"), partitions("unowned"),
       metrics.gauge("group_states", "Keys of all groups that have a state or an alarm.")},
      [options](sdk::txn& txn, const std::string& name, std::span<double> values) {
        const group_store group{txn, *options, name};
        values[0] += static_cast<double>(group.members().size());
        values[1] += static_cast<double>(group.excluded());
        values[5] += static_cast<double>(count_states(txn, name));
        for (const auto& partition : group.partitions()) {
          if (partition.owner == no_member)
            ++values[4];
          else
            ++values[partition.is_revoked() ? 3 : 2];
        }
      });
}

/// Follows the revoked partition with the oldest grant, so that later views do not hide it.
std::optional<sdk::object_trouble> unreleased_partition(const group_store& group,
                                                        const std::string& name) {
  const group_partition* oldest = nullptr;
  for (const auto& partition : group.partitions()) {
    if (partition.is_revoked() && (oldest == nullptr || partition.token < oldest->token))
      oldest = &partition;
  }
  if (oldest == nullptr) return std::nullopt;
  const auto number = std::to_string(oldest - group.partitions().data());
  const auto& owner = group.members().at(static_cast<std::size_t>(oldest->owner));
  return sdk::object_trouble{
      .note = troupe::formatted("{} holds partition {}", owner.name, number),
      .grace = std::chrono::minutes{5},
      .state = number + "/" + std::to_string(oldest->token),
      .sentence = troupe::formatted("The member {} of the group {} has not released partition {}.",
                                    owner.name, name, number)};
}

std::optional<sdk::object_trouble> excluded_members(const group_store& group,
                                                    const std::string& name) {
  const std::uint64_t count = group.excluded();
  if (count == 0) return std::nullopt;
  return sdk::object_trouble{.count = count,
                             .sentence =
                                 troupe::formatted("The group {} excludes {}.", name,
                                                   troupe::health::quantity(count, "member"))};
}

/// A watcher would miss the removed views, so a watched group stays.
std::optional<troupe::reclaimable> inspect_group(sdk::txn& txn, const settings& options,
                                                 const sdk::znode& root, sdk::idle_clock& idle) {
  if (!sdk::may_expire(txn, root, idle)) return std::nullopt;
  const auto stat = txn.find(root).value().stat;
  if (stat.num_children > 0 || stat.version != 0 || has_entity_data(txn, root.name()))
    return std::nullopt;
  const group_store group{txn, options, root.name()};
  if (!group.exists() || !group.partitions().empty() || group.settle_ms() != 0 ||
      txn.find(group.header()).value().stat.czxid != stat.czxid)
    return std::nullopt;
  const auto views = txn.find(group.views());
  if (!views || !views->data.view().empty() || !idle.is_idle(txn, group.views()))
    return std::nullopt;
  if (!options.watched->was_read_after(group.name(), views->stat.mzxid))
    return sdk::measure_object(txn, {root, group.header(), group.views()});
  if (idle.period().count() == 0) return std::nullopt;
  // The write starts another idle period, and wakes the waiting calls, which then register again.
  txn.put(group.views(), {});
  return std::nullopt;
}

void bound_groups(sdk::recipe& recipe, const shared_settings& options) {
  sdk::report_limits(recipe, "reached max_groups",
                     [options](sdk::txn& txn) { return std::vector{group_limit(txn, *options)}; });
  const auto inspect = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock& idle) {
    return inspect_group(txn, *options, root, idle);
  };
  const auto remove = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock&) {
    group_store group{txn, *options, root.name()};
    return group.erase() ? group.view() + 1 : 0;  // A later pass continues with a long history.
  };
  sdk::remove_idle_objects(
      recipe, sdk::idle_policy_of(recipe.options(), min_idle).when_full_after(),
      {inspect, remove, [options](sdk::txn& txn) { return group_limit(txn, *options); }});
}

void watch_entities(sdk::recipe& recipe, const shared_settings& options) {
  recipe.guard_children([](sdk::txn& txn, const std::string& name) -> std::optional<std::string> {
    if (!has_entity_data(txn, name)) return std::nullopt;
    return "this znode holds the ACL of a group with states; use `troupe group delete`";
  });
  sdk::warn_of_objects(
      recipe,
      {"group_members_unreachable", "groups in which a member cannot reach another",
       "run `troupe group show`. Check that member's address, its port and the network, or stop "
       "it"},
      [options](sdk::txn& txn, const std::string& name) {
        return unreachable_member(txn, {txn, *options, name});
      });
  sdk::report_objects(recipe,
                      {"group_keys_stuck", "groups in which an entity does not stop",
                       "run `troupe group show`. Restart that member, and find what blocks the "
                       "entity"},
                      [options](sdk::txn& txn, const std::string& name) {
                        return stuck_key(txn, {txn, *options, name});
                      });
}

void define(sdk::recipe& recipe) {
  const auto options = settings_of(recipe);
  recipe.support_quotas({{troupe::private_znodes::relative_data("*")}});
  serve_methods(recipe, options);
  serve_state_methods(recipe, options);
  watch_entities(recipe, options);
  report_alarms(recipe, options);
  follow_members(recipe, options);
  bound_groups(recipe, options);
  recipe.on_restore(
      [options](sdk::txn& txn, const troupe::restore_info& restore, const std::string& after) {
        if (after.empty()) raise_view_floor(txn, restore.epoch);
        return renew_group_tokens(txn, *options, after);
      });
  recipe.on_timer(settle_timer, [options](sdk::txn& txn, const std::string& name) {
    if (group_store group{txn, *options, name}; group.exists()) group.end_settle_period();
  });
  recipe.check_tokens(is_holder);
  define_gauges(recipe, options);
  sdk::report_objects(recipe,
                      {"group_partitions_unreleased",
                       "groups in which a member keeps a revoked partition",
                       "run `troupe group show`. Restart that member, or remove it from the group"},
                      [options](sdk::txn& txn, const std::string& name) {
                        return unreleased_partition({txn, *options, name}, name);
                      });
  sdk::report_objects(recipe,
                      {"group_members_excluded", "members that their groups exclude",
                       "run `troupe group show`. Correct the member's name, or raise the limit"},
                      [options](sdk::txn& txn, const std::string& name) {
                        return excluded_members({txn, *options, name}, name);
                      });
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type({.name = "recipe.group",
                              .summary = "Group membership with views and fenced partitions.",
                              .options = option_specs(),
                              .define = define}));
}

}  // namespace groups

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Group membership", groups::register_types)
