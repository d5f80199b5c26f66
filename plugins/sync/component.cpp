#include "component.hpp"

#include <array>
#include <map>
#include <memory>
#include <optional>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/plugin.hpp>

#include "double_barrier.hpp"
#include "methods.hpp"

namespace synchronization {

namespace private_znodes = troupe::private_znodes;

namespace {

constexpr std::array kinds{barriers_znode, double_barriers_znode, latches_znode, counters_znode,
                           rate_limits_znode};

constexpr std::chrono::hours min_idle{24};

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  return {option_spec::integer("max_objects",
                               "Maximum number of objects of each kind, such as counters. "
                               "ZooKeeper clients are not limited.")
              .must_agree()
              .by_default(10'000)
              .between(1, 1'000'000),
          option_spec::integer("max_parties", "Maximum number of parties that a call may specify "
                                              "for a double barrier.")
              .must_agree()
              .by_default(500)
              .between(1, std::int64_t{double_barrier::max_members / 2}),
          sdk::idle_policy_option("a double barrier without members", min_idle)};
}

shared_settings settings_of(sdk::recipe& recipe) {
  const auto events = [&](const char* event) {
    return recipe.metrics().counter(
        "sync_events_total", "Events of barriers, latches, counters and rate limits, by kind.",
        {{"event", event}});
  };
  return std::make_shared<const settings>(
      settings{.max_objects = static_cast<std::uint64_t>(recipe.options().integer("max_objects")),
               .max_parties = static_cast<std::uint64_t>(recipe.options().integer("max_parties")),
               .barrier_removed = events("barrier_removed"),
               .generation_started = events("generation_started"),
               .generation_broken = events("generation_broken"),
               .latch_opened = events("latch_opened"),
               .counter_changed = events("counter_changed"),
               .rate_granted = events("rate_granted"),
               .rate_denied = events("rate_denied")});
}

void define_gauges(sdk::recipe& recipe) {
  std::vector<sdk::gauge> gauges;
  gauges.reserve(kinds.size());
  for (const auto kind : kinds)
    gauges.push_back(recipe.metrics().gauge("sync_objects",
                                            "Barriers, latches, counters and rate limits, by kind.",
                                            {{"kind", std::string{kind}}}));
  recipe.measure(std::move(gauges),
                 [](sdk::txn& txn, const std::string& child, std::span<double> values) {
                   for (std::size_t i = 0; i < kinds.size(); ++i)
                     if (kinds[i] == child)
                       values[i] += static_cast<double>(txn.child_count(txn.mount() / child));
                 });
}

void report_held_counters(sdk::recipe& recipe) {
  sdk::report_objects(
      recipe,
      {"sync_counters_held", "counters that a restore holds",
       "raise those that give out ids with `troupe counter set`, and then run `troupe counter "
       "release`"},
      [](sdk::txn& txn, const std::string& kind) -> std::optional<sdk::object_trouble> {
        if (kind != counters_znode || restore_holding_counters(txn) == 0) return std::nullopt;
        const auto counters = txn.child_count(txn.mount() / kind);
        if (counters == 0) return std::nullopt;
        return sdk::object_trouble{
            .count = counters, .sentence = "A restore holds each counter that was not set since."};
      });
}

/// By the kind of object.
using orphan_removers = std::map<std::string_view, orphan_remover>;

/// Finds the deletions that were missed during a leader change. A step ends at the first change,
/// to stay within a transaction's budget.
void patrol_orphans(sdk::recipe& recipe, std::string_view kind, const orphan_remover& remove) {
  recipe.patrol(std::chrono::minutes{1}, [kind, remove](sdk::txn& txn, const std::string& after) {
    std::string last;
    for (const auto& name : txn.children(txn.private_data() / kind, 100, after)) {
      remove(txn, name);
      last = name;
      if (txn.has_changes()) break;
    }
    return last;
  });
}

/// Follows what ZooKeeper clients and the ends of sessions do to the recipe's znodes.
void follow_change(sdk::txn& txn, const settings& options, const orphan_removers& removers,
                   const sdk::change& change) {
  const bool deleted = change.what == sdk::change::kind::deleted;
  if (!deleted && change.what != sdk::change::kind::created) return;
  if (change.path == txn.mount().path()) return;
  const auto name = troupe::base_name(change.path);
  const auto parent = troupe::parent_path(change.path);
  if (parent == txn.mount().path()) return;
  if (deleted && parent == (txn.mount() / counters_znode).path())
    return forget_deleted_counter(txn, name);
  for (const auto& [kind, remove] : removers)
    if (deleted && parent == (txn.mount() / kind).path()) return remove(txn, name);
  if (troupe::parent_path(parent) != (txn.mount() / double_barriers_znode).path()) return;
  double_barrier barrier{txn, options, sdk::znode{std::string{parent}}};
  if (deleted) return barrier.settle();
  if (name == double_barrier::ready_name) barrier.follow_ready(change.zxid);
}

void bound_objects(sdk::recipe& recipe, const shared_settings& options) {
  sdk::report_limits(recipe, "reached max_objects", [options](sdk::txn& txn) {
    std::vector<sdk::shared_limit> limits;
    for (const auto kind : kinds) {
      const bool has_records = kind == double_barriers_znode || kind == rate_limits_znode;
      limits.push_back(
          object_limit(txn, *options, (has_records ? txn.private_data() : txn.mount()) / kind));
    }
    return limits;
  });
  const auto inspect = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock& idle) {
    return sdk::may_expire(txn, root, idle) ? double_barrier{txn, *options, root}.measure_unused()
                                            : std::nullopt;
  };
  const auto remove = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock&) {
    double_barrier barrier{txn, *options, root};
    barrier.erase();
    return barrier.generation() + 1;
  };
  const auto limit = [options](sdk::txn& txn) {
    return object_limit(txn, *options, txn.private_data() / double_barriers_znode);
  };
  const auto parent = [](sdk::txn& txn) { return txn.mount() / double_barriers_znode; };
  sdk::remove_idle_objects(recipe,
                           sdk::idle_policy_of(recipe.options(), min_idle).when_full_after(),
                           {inspect, remove, limit, sdk::list_children(parent)});
}

void define(sdk::recipe& recipe) {
  const auto options = settings_of(recipe);
  recipe.declare_object_kinds(std::vector<std::string>(kinds.begin(), kinds.end()));
  recipe.support_quotas({{private_znodes::relative_data("counters"), "counters"},
                         {private_znodes::relative_data("rate-limits"), "rate-limits"},
                         {private_znodes::relative_data("double-barriers"), "double-barriers"},
                         {private_znodes::relative_data("rosters"), "double-barriers"}});
  serve_barriers(recipe, options);
  serve_counters(recipe, options);
  const auto remove_barrier = [options](sdk::txn& txn, std::string_view name) {
    double_barrier{txn, *options, listed_child(txn.mount() / double_barriers_znode, name)}
        .erase_if_orphaned(min_idle);
  };
  const orphan_removers removers{{rate_limits_znode, serve_rate_limits(recipe, options)},
                                 {double_barriers_znode, remove_barrier}};
  for (const auto& [kind, remove] : removers)
    patrol_orphans(recipe, kind, remove);
  // There is no catch-up, because each call of a double barrier settles it first.
  recipe.on_change(
      [options, removers](sdk::txn& txn, const sdk::change& change) {
        follow_change(txn, *options, removers, change);
      },
      [](sdk::txn& /*txn*/) {});
  define_gauges(recipe);
  report_held_counters(recipe);
  bound_objects(recipe, options);
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type({.name = "recipe.sync",
                              .summary = "Barriers, latches, counters and rate limits.",
                              .options = option_specs(),
                              .define = define}));
}

}  // namespace synchronization

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION,
              "Barriers, latches, counters and rate limits", synchronization::register_types)
