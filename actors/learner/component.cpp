#include "actors/learner/component.hpp"

#include <chrono>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "actors/learner/observer_actor.hpp"

namespace troupe::zk_learner {
namespace {

std::vector<sdk::option_spec> observer_options() {
  using namespace std::chrono_literals;
  using spec = sdk::option_spec;
  constexpr std::int64_t mebibyte = 1024 * 1024;
  std::vector<spec> options{
      spec::list("members", "The quorum addresses of ZooKeeper's voters: the host and the first "
                            "port of each server.N. The leader's list of members is added.")
          .for_example("[zk-1:2888, zk-2:2888, zk-3:2888]"),
      spec::duration("init_limit", "How long the leader may be silent until the copy is verified. "
                                   "Use ZooKeeper's tickTime times initLimit.")
          .by_default(20s)
          .between(10ms, 24h),
      spec::duration(
          "sync_limit",
          "The server stops serving when the leader has answered no sync "
          "for this long. It disconnects each client after a third of its session timeout. "
          "Use ZooKeeper's tickTime times syncLimit.")
          .by_default(10s)
          .between(10ms, 24h),
      spec::duration("snapshot_backoff", "The pause before the leader is asked for a further "
                                         "snapshot. It doubles with each one, up to 64 times.")
          .by_default(5s)
          .between(10ms, 1h),
      spec::bytes("max_buffer_bytes", "Memory limit for transactions that wait for the tree, and "
                                      "for those that wait for the disk.")
          .by_default(256 * mebibyte)
          .between(1024, 65'536 * mebibyte),
      spec::bytes("max_packet_bytes", "ZooKeeper's jute.maxbuffer. A larger request is refused, "
                                      "because ZooKeeper's followers could not read it.")
          .by_default(mebibyte - 1)
          .between(1024, 2048 * mebibyte),
      spec::text("sasl_user", "The user of a DIGEST-MD5 login at the leader, as in the JAAS "
                              "section QuorumLearner. Kerberos is not supported.")
          .not_required()
          .for_example("learner"),
      spec::text("sasl_password", "The password of sasl_user.")
          .not_required()
          .for_example("change-me")
          .secret(),
      spec::text("sasl_password_file", "A file whose first line is the password of sasl_user. A "
                                       "relative path starts at node.data_dir.")
          .not_required()
          .for_example("/etc/troupe/quorum-password")};
  sdk::tls_options::declare(options);
  return options;
}

std::vector<sdk::option_problem> check_observer(const sdk::option_values& options) {
  std::vector<sdk::option_problem> problems;
  if (options.list("members").empty())
    problems.push_back({"members", "the list is empty", "name ZooKeeper's voters as HOST:PORT"});
  for (const auto& member : options.list("members")) {
    if (host_of_member(member)) continue;
    problems.push_back({"members", formatted("'{}' is no address with a port", member),
                        "write the host and the first port of server.N, such as zk-1:2888"});
  }
  const int passwords = int{options.has("sasl_password")} + int{options.has("sasl_password_file")};
  if (passwords != int{options.has("sasl_user")}) {
    problems.push_back({"sasl_user", "a SASL login needs a user and exactly one password",
                        "set sasl_user, and either sasl_password or sasl_password_file"});
  }
  sdk::tls_options::check(options, problems);
  if (sdk::tls_options::of(options).mode != sdk::tls_mode::off && !options.has("tls_ca")) {
    problems.push_back({"tls", "without tls_ca, the leader's certificate cannot be verified",
                        "set tls_ca to the members' trust store"});
  }
  return problems;
}

}  // namespace

sdk::component_type zookeeper_type() {
  sdk::component_type type;
  type.name = "broadcast.zookeeper";
  type.summary = "Follows a running ZooKeeper ensemble as an observer, verifies each transaction, "
                 "and forwards writes and sessions to its leader.";
  type.gives = {role::broadcast::name, role::broadcast::version};
  type.needs = {{"storage", {role::storage::name, role::storage::version}},
                {"tree", {role::tree::name, role::tree::version}}};
  type.options = observer_options();
  type.check = check_observer;
  type.check_for_server = [](const sdk::option_values&, server_id self) {
    std::vector<sdk::option_problem> problems;
    // Clients and ZooKeeper's TTL znodes need session ids that are positive.
    if (self.value > 127) {
      problems.push_back({{},
                          "node.id is above 127, but it becomes the first byte of session ids",
                          "choose an id from 1 to 127 that no ZooKeeper server has"});
    }
    return problems;
  };
  type.declare = [](const sdk::option_values&, server_id) {
    return sdk::declarations{.traits = {sdk::trait::follows_zookeeper},
                             .exclusive_wires = {{"tree"}, {"storage"}}};
  };
  type.on_failure = sdk::failure_policy::stop_node;
  type.factory = [](sdk::component_context& context) {
    const auto& options = context.options;
    const observer_settings settings{.self = context.deployment.server,
                                     .members = options.list("members"),
                                     .init_limit = options.duration("init_limit"),
                                     .sync_limit = options.duration("sync_limit"),
                                     .snapshot_backoff = options.duration("snapshot_backoff"),
                                     .max_buffer_bytes = options.bytes("max_buffer_bytes"),
                                     .max_request_bytes = options.bytes("max_packet_bytes")};
    return sdk::component_instance{
        sdk::spawn_pinned<observer_actor>(context.unit, context, settings)};
  };
  return type;
}

}  // namespace troupe::zk_learner
