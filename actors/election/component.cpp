#include "actors/election/component.hpp"

#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/roles/election.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/sdk/component_context.hpp>

#include "actors/election/fast_actor.hpp"
#include "actors/election/fixed_actor.hpp"

namespace troupe::election {

using namespace std::chrono_literals;

sdk::component_type fast_type() {
  using sdk::option_spec;
  sdk::component_type type;
  type.name = "election.fast";
  type.summary = "Fast leader election: a quorum elects the member with the newest history.";
  type.gives = {role::election::name, role::election::version};
  type.needs = {{"peer", {role::peer::name, role::peer::version}}};
  type.options = {
      option_spec::duration("finalize_wait",
                            "How long an agreeing quorum waits for a better vote from a reachable "
                            "server that has not voted. Use about ten round trips between the "
                            "servers, or 200ms if they are far apart.")
          .by_default(20ms)
          .between(1ms, 1min),
      option_spec::duration(
          "repeat.first",
          "A server without a leader repeats its vote after this time. The interval then doubles.")
          .by_default(50ms)
          .between(1ms, 1min),
      option_spec::duration("repeat.most", "Maximum interval between two repetitions of a vote.")
          .by_default(1s)
          .between(1ms, 10min)};
  type.check = [](const sdk::option_values& options) {
    std::vector<sdk::option_problem> problems;
    if (options.duration("repeat.first") > options.duration("repeat.most"))
      problems.push_back({"repeat.first", "repeat.first is longer than repeat.most",
                          "lower repeat.first, or raise repeat.most"});
    return problems;
  };
  type.declare = [](const sdk::option_values&, server_id) {
    return sdk::declarations{.traits = {role::election::obstacles_trait},
                             .exclusive_wires = {{"peer"}}};
  };
  type.on_failure = sdk::failure_policy::stop_node;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<fast_actor>(context.unit, context)};
  };
  return type;
}

sdk::component_type fixed_type() {
  using sdk::option_spec;
  sdk::component_type type;
  type.name = "election.fixed";
  type.summary =
      "A fixed leader, for tests and for applications that choose the leader themselves.";
  type.gives = {role::election::name, role::election::version};
  type.options = {
      option_spec::integer("leader", "Id of the server that leads, the same on all servers.")
          .must_agree()
          .between(1, 254)
          .for_example("1"),
      option_spec::duration("retry", "Minimum time between two attempts to follow the leader.")
          .by_default(50ms)
          .between(1ms, 1min)};
  type.declare = [](const sdk::option_values& options, server_id) {
    const auto leader = options.integer("leader");
    return sdk::declarations{
        .traits = {role::election::obstacles_trait},
        .roles = {
            {role::peer::name,
             {"leader",
              formatted("server {} is not a voting member, so the ensemble would have no leader",
                        leader),
              "name the same voter on all members, or use election.fast"},
             sdk::trait::voter(leader)}}};
  };
  type.on_failure = sdk::failure_policy::stop_node;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<fixed_actor>(context.unit, context)};
  };
  return type;
}

}  // namespace troupe::election
