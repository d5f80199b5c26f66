#include "actors/tree/component.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/roles/backup.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>

#include "actors/tree/tree_actor.hpp"

namespace troupe::tree {
namespace {

using namespace std::chrono_literals;

std::vector<sdk::option_spec> options() {
  return {
      sdk::option_spec::boolean("extended_types",
                                "Allow TTL znodes, as ZooKeeper's extendedTypesEnabled does.")
          .must_agree()
          .by_default(false),
      sdk::option_spec::bytes("max_bytes",
                              "Maximum memory for znodes and ACLs. At this limit, clients' writes "
                              "that make the tree grow are refused; recipes may exceed it by a "
                              "tenth. If left out, under half of the memory that the process may "
                              "use; 0 for no limit.")
          .not_required()
          .between(0, std::int64_t{1} << 44)
          .for_example("4GiB")
          .reloadable(),
      sdk::option_spec::boolean("enforce_quota",
                                "Enforce the hard quotas of single paths, as ZooKeeper's "
                                "enforceQuota does. The quotas of teams and patterns are always "
                                "enforced.")
          .must_agree()
          .by_default(true)
          .reloadable(),
      sdk::option_spec::boolean("initial_access_control",
                                "Turn access control on in the first transaction, unless the tree "
                                "already has users, roles or a mode. Name the first administrator "
                                "in admins of gateway.http, or as a super user.")
          .must_agree()
          .by_default(false),
      sdk::option_spec::boolean("skip_acl",
                                "Store ACLs, but do not enforce them, as ZooKeeper's skipACL "
                                "does: they restrict no client. Use the same value on all "
                                "members.")
          .must_agree()
          .by_default(false),
      sdk::option_spec::list("acl_schemes",
                             "Schemes that access control lists may use besides world, auth and "
                             "user: digest, ip, x509, sasl.")
          .must_agree()
          .by_default(std::vector<std::string>{"digest", "ip", "x509", "sasl"}),
      sdk::option_spec::duration(
          "reap_interval",
          "How often the leader looks for empty containers and expired TTL znodes.")
          .by_default(60s)
          .between(1ms, 24h),
      sdk::option_spec::integer(
          "reap_max_per_minute",
          "Maximum number of containers and TTL znodes that are deleted per minute, but at least "
          "one per reap_interval. Without it, each round deletes all that are due.")
          .counted_in("nodes")
          .not_required()
          .for_example("10000")
          .between(1, 100'000'000),
      sdk::option_spec::duration(
          "container_never_used",
          "Delete a container znode that never had a child once its data has not changed for this "
          "long; 0s means never.")
          .must_agree()
          .by_default(0s)
          .between(0s, 8760h),
      sdk::option_spec::integer(
          "decision_accesses",
          "Maximum number of tree reads and writes in one recipe decision or one native script.")
          .must_agree()
          .counted_in("accesses")
          .by_default(20'000)
          .between(1, 100'000'000)
          .reloadable(),
      sdk::option_spec::bytes("change_window",
                              "Maximum memory for the recent changes from which a watch or a "
                              "trigger rule catches up. The limit applies to each mount and "
                              "watched subtree.")
          .by_default(std::int64_t{3} << 20)
          .between(0, std::int64_t{1} << 30),
      sdk::option_spec::duration("retry_window",
                                 "Minimum time for which a successful write is not executed again "
                                 "when it is repeated with the same idempotency key.")
          .must_agree()
          .by_default(2min)
          .between(1s, 168h),
      sdk::option_spec::bytes("max_retry_bytes",
                              "Soft memory limit for the records that detect repeated requests. "
                              "At this limit, the callers with the most records lose their oldest "
                              "results, and are throttled once they mostly have keys left. "
                              "If left out, an eighth of max_bytes, and at least 8MiB; 256MiB if "
                              "the tree has no limit.")
          .not_required()
          .between(std::int64_t{64} << 10, std::int64_t{1} << 40)
          .for_example("256MiB")
          .reloadable(),
      sdk::option_spec::bytes("max_watch_bytes",
                              "Maximum memory for the watches of this server's clients. Near this "
                              "limit, the clients with the most watches get no more. If left out, "
                              "an eighth of the memory that the process may use; 0 for no limit.")
          .not_required()
          .between(0, std::int64_t{1} << 40)
          .for_example("256MiB")
          .reloadable(),
      sdk::option_spec::duration("decision_watchdog",
                                 "Time limit for one recipe decision. If it is exceeded, the "
                                 "server logs the decision and exits, so that another server can "
                                 "lead; 0s turns the watchdog off.")
          .by_default(10s)
          .between(0s, 1h),
  };
}

std::vector<sdk::option_problem> check(const sdk::option_values& values) {
  std::vector<sdk::option_problem> problems;
  const std::vector<std::string> known{"digest", "ip", "x509", "sasl"};
  for (const auto& scheme : values.list("acl_schemes"))
    if (std::find(known.begin(), known.end(), scheme) == known.end())
      problems.push_back(
          {"acl_schemes", formatted("unknown scheme '{}'", scheme),
           "choose from digest, ip, x509 and sasl; world, auth and user are always enabled"});
  return problems;
}

sdk::declarations declare_tree(const sdk::option_values& values, server_id /*self*/) {
  sdk::declarations declared{.traits = {role::backup::trait}, .exclusive_wires = {{"storage"}}};
  declared.roles.push_back({role::storage::name,
                            {{},
                             "without it, backups, `troupe changes` and `troupe undo` fail",
                             "use a storage component that provides it, or add it to the plugin as "
                             "docs/extend/core-roles.md describes"},
                            role::backup::trait});
  if (values.boolean("skip_acl")) {
    declared.warnings.push_back(
        {.problem = {"skip_acl", "skip_acl is true, so ACLs restrict no client",
                     "give the clients the identities that the ACLs name, then remove skip_acl"}});
  }
  return declared;
}

}  // namespace

sdk::component_type znode_type() {
  sdk::component_type type;
  type.name = "tree.znode";
  type.summary = "The tree of znodes, with sessions, watches, access control and quotas.";
  type.gives = {role::tree::name, role::tree::version};
  type.needs = {{"storage", {role::storage::name, role::storage::version}}};
  type.options = options();
  type.on_failure = sdk::failure_policy::stop_node;
  type.check = check;
  type.declare = declare_tree;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<tree_actor>(context.unit, context)};
  };
  return type;
}

}  // namespace troupe::tree
