#include "actors/broadcast/component.hpp"

#include <chrono>
#include <string>
#include <vector>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/election.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/fault_board.hpp>

#include "actors/broadcast/codec/txn_origin.hpp"
#include "actors/broadcast/level_start.hpp"
#include "actors/broadcast/local_actor.hpp"
#include "actors/broadcast/zab_actor.hpp"

namespace troupe::broadcast {

using namespace std::chrono_literals;

namespace {

sdk::option_spec max_level_option() {
  return sdk::option_spec::integer(
             "max_level",
             "Holds the feature level during an upgrade: at its lowest value, the previous "
             "release can still open the data and join. It does not lower a level that has been "
             "reached. Without this option, the level rises as soon as all members are upgraded.")
      .not_required()
      .for_example("8")
      .between(static_cast<std::int64_t>(min_level), static_cast<std::int64_t>(program_level));
}

sdk::declarations declare_local(const sdk::option_values& options, server_id /*self*/) {
  // Both options say that this one member is meant to run alone.
  const bool leaves = options.boolean("leave_ensemble") || options.has("supersede");
  return {.traits = {sdk::trait::unreplicated},
          .conflicts = {{sdk::trait::ensemble,
                         {{},
                          "broadcast.local replicates nothing, so each member would lead alone, "
                          "and two clients could hold one lock",
                          "for one server, remove the peer component; for an ensemble, use "
                          "broadcast.zab with election.fast, as configs/ensemble-3.yaml does, and "
                          "read docs/operate/ensembles.md first if the members have data"},
                         leaves ? sdk::severity::warning : sdk::severity::error}},
          .exclusive_wires = {{"tree"}, {"storage"}}};
}

sdk::declarations declare_zab(const sdk::option_values& options, server_id /*self*/) {
  std::vector<sdk::required_role> roles{
      {role::election::name,
       {{},
        "without it, a member does not report why it has no leader",
        "use an election component that provides it, or add it to the plugin as "
        "docs/extend/core-roles.md describes"},
       role::election::obstacles_trait}};
  if (options.boolean("reconfig")) {
    roles.push_back({role::peer::name,
                     {"reconfig", "without it, the members cannot change",
                      "use a peer component that provides it, or add it to the plugin as "
                      "docs/extend/core-roles.md describes"},
                     role::peer::reconfig_trait});
  }
  return {.roles = std::move(roles),
          .conflicts = {{sdk::trait::volatile_storage,
                         {{},
                          "a member that restarts loses the writes that it has acknowledged, so "
                          "the ensemble stops or loses its data when a majority restarts",
                          "use a durable storage component, such as storage.wal, unless the "
                          "data may be lost"}}},
          .exclusive_wires = {{"tree"}, {"storage"}, {"election"}, {"peer"}}};
}

}  // namespace

sdk::component_type local_type() {
  sdk::component_type type;
  type.name = "broadcast.local";
  type.summary = "Orders the writes of a single server, and commits each one when it is durable.";
  type.gives = {role::broadcast::name, role::broadcast::version};
  type.needs = {{"storage", {role::storage::name, role::storage::version}},
                {"tree", {role::tree::name, role::tree::version}}};
  type.options = {
      sdk::option_spec::integer("epoch_transactions",
                                "A new epoch begins after about this many transactions, so that "
                                "the counter in a zxid never overflows.")
          .counted_in("transactions")
          .by_default(std::int64_t{0xfff00000})
          .between(16, 0xfff00000),
      sdk::option_spec::boolean(
          "leave_ensemble",
          "Lets the data directory of an ensemble member run alone. It can then found "
          "a new ensemble, but never rejoin the old one. Set it for one start only.")
          .by_default(false),
      sdk::option_spec::text(
          "supersede",
          "The id of the ensemble that this server's data replaces; `troupe run --supersede` sets "
          "it. Implies leave_ensemble. Members of that ensemble stop when they reach this server "
          "later, if the peers are authenticated. Set it for one start only.")
          .not_required()
          .for_example("5f0c2a9e4b7d1c36"),
      // ZooKeeper clients compare zxids as signed numbers, so epochs must stay below 2^31.
      sdk::option_spec::integer(
          "min_epoch",
          "The server starts in this epoch or a later one. If that skips epochs, the start "
          "restores the data directory from itself, as `troupe backup restore` does.")
          .by_default(1)
          .between(1, 2'000'000'000),
      max_level_option()};
  type.check = [](const sdk::option_values& options) -> std::vector<sdk::option_problem> {
    if (!options.has("supersede") || parse_ensemble_id(options.text("supersede"))) return {};
    return {{"supersede", "an ensemble id has 16 hexadecimal digits, not all of them 0",
             "copy it from the file `ensemble` in a member's data directory"}};
  };
  type.declare = declare_local;
  type.on_failure = sdk::failure_policy::stop_node;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<local_actor>(context.unit, context)};
  };
  return type;
}

namespace {

std::vector<sdk::option_spec> zab_options() {
  using spec = sdk::option_spec;
  return {
      spec::duration("init_limit", "How long the synchronisation of a quorum may make no progress. "
                                   "Each stored or loaded chunk restarts this time.")
          .by_default(10s)
          .between(10ms, 1h),
      spec::duration("sync_limit", "How long a leader and a follower or observer wait for each "
                                   "other's messages before they disconnect. A leader without a "
                                   "quorum for this long steps down. A member may take no "
                                   "requests while round trips take half of this time or more.")
          .must_agree()
          .by_default(2s)
          .between(10ms, 1h),
      spec::duration("ping_interval", "How often the leader pings its followers and observers. It "
                                      "pings at least four times in each sync_limit.")
          .by_default(200ms)
          .between(1ms, 1min),
      spec::duration(
          "lease",
          "Duration of the leader's lease; 0s for none. For almost this long after a quorum has "
          "confirmed the leader, it answers syncs and rejected writes without another round trip. "
          "A new leader waits until the lease has expired. Use the same value on all members; "
          "see docs/operate/ensembles.md.")
          .must_agree()
          .by_default(0s)
          .between(0s, 1h),
      spec::duration("commit_delay",
                     "Maximum time that a leader delays writes to form a larger batch. It waits "
                     "for clients that write again as soon as they are answered. 0s turns the wait "
                     "off.")
          .by_default(10ms)
          .between(0s, 1s),
      spec::boolean("reconfig",
                    "Allows `troupe member` and ZooKeeper's reconfig to change the members while "
                    "they run.")
          .must_agree()
          .by_default(false),
      spec::bytes("keep_bytes", "Memory limit for recent committed transactions, which a "
                                "returning member needs to catch up. Older ones come from the log "
                                "or a snapshot.")
          .by_default(std::int64_t{256} * 1024)
          .between(0, std::int64_t{4} * 1024 * 1024 * 1024),
      spec::bytes("max_unlogged_bytes",
                  "Memory limit for transactions that cannot be logged because the disk is full "
                  "or hangs. Meanwhile the member serves, but does not count towards the "
                  "quorum. Above this limit plus keep_bytes, the member stops.")
          .by_default(std::int64_t{256} * 1024 * 1024)
          .between(1024, std::int64_t{64} * 1024 * 1024 * 1024),
      max_level_option(),
  };
}

zab::settings settings_of(const sdk::component_context& context) {
  zab::settings settings;
  settings.self = context.deployment.server;
  settings.members_in = codec::members_in;
  settings.init_limit = context.options.duration("init_limit");
  settings.sync_limit = context.options.duration("sync_limit");
  settings.ping_interval = context.options.duration("ping_interval");
  // The notice of a slow handler must reach the followers before they give up their leader.
  if (const auto& faults = context.deployment.faults)
    faults->limit_stalls((settings.sync_limit - settings.ping_interval) / 3);
  settings.lease = context.options.duration("lease");
  // A few hundred transactions of usual size are worth a message and a sync of their own.
  settings.most_gathered = 512;
  settings.commit_delay = context.options.duration("commit_delay");
  settings.keep_bytes = context.options.bytes("keep_bytes");
  settings.offer = own_level_offer(context.options);
  return settings;
}

/// A lease that is not renewed in time is never held; one that outlives the patience of those who
/// wait for its end keeps every new leader from being established.
std::vector<sdk::option_problem> check_zab(const sdk::option_values& options) {
  std::vector<sdk::option_problem> problems;
  if (options.duration("ping_interval") >= options.duration("sync_limit"))
    problems.push_back({"ping_interval", "members would time out between two pings",
                        "make ping_interval shorter than sync_limit; a tenth of that is usual"});
  const auto lease = options.duration("lease");
  if (lease == 0s) return problems;
  if (zab::usable(lease) < 2 * options.duration("ping_interval"))
    problems.push_back({"lease",
                        "the lease, minus a tenth for clock drift, is shorter than two ping "
                        "intervals",
                        "make it at least 2.3 times ping_interval, or 0s for none"});
  for (const auto* const limit : {"sync_limit", "init_limit"}) {
    if (lease > zab::usable(options.duration(limit)))
      problems.push_back(
          {"lease", formatted("the lease is longer than {} minus a tenth for clock drift", limit),
           formatted("make it at most nine tenths of {}, or 0s for none", limit)});
  }
  return problems;
}

}  // namespace

sdk::component_type zab_type() {
  sdk::component_type type;
  type.name = "broadcast.zab";
  type.summary = "Orders the writes of an ensemble with ZAB, and commits each one when a quorum "
                 "has it on disk.";
  type.gives = {role::broadcast::name, role::broadcast::version};
  type.needs = {{"storage", {role::storage::name, role::storage::version}},
                {"tree", {role::tree::name, role::tree::version}},
                {"election", {role::election::name, role::election::version}},
                {"peer", {role::peer::name, role::peer::version}}};
  type.options = zab_options();
  type.check = check_zab;
  type.declare = declare_zab;
  type.on_failure = sdk::failure_policy::stop_node;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{
        sdk::spawn_pinned<zab_actor>(context.unit, context, settings_of(context))};
  };
  return type;
}

}  // namespace troupe::broadcast
