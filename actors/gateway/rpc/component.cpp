#include "actors/gateway/rpc/component.hpp"

#include <chrono>

#include <troupe/roles/backup.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/gateway_auditor.hpp>
#include <troupe/sdk/leader_wait.hpp>
#include <troupe/sdk/login_options.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "actors/gateway/rpc/gateway_actor.hpp"
#include "actors/gateway/sessions/super_digest.hpp"

namespace troupe::rpc {
namespace {

using namespace std::chrono_literals;
using sdk::option_spec;

constexpr std::int64_t kib = 1024;
constexpr std::int64_t mib = 1024 * kib;

/// What a client is refused with a typed error.
std::vector<option_spec> refusals() {
  return {option_spec::bytes(
              "max_message_bytes",
              "Largest message that a client may send; a larger one ends the connection.")
              .by_default(4 * mib)
              .between(64 * kib, 64 * mib),
          option_spec::integer("max_batch_operations",
                               "Maximum number of operations in one request or multi. It also "
                               "limits the size of a page of children.")
              .counted_in("operations")
              .by_default(4096)
              .between(1, 1'000'000)
              .reloadable(),
          option_spec::bytes("max_data_bytes",
                             "Maximum size of a znode's data that this gateway accepts. ZooKeeper "
                             "clients cannot read more than their own limit, usually 1 MiB.")
              .must_agree()
              .by_default(0xfffff)
              .between(kib, 32 * mib)
              .reloadable(),
          option_spec::bytes("max_reply_bytes",
                             "Maximum size of the read results in a reply, and of the initial "
                             "contents of a stream. For replies it is capped at 60MiB, so that "
                             "Cap'n Proto clients can read them.")
              .by_default(16 * mib)
              .between(64 * kib, 256 * mib),
          option_spec::integer("max_sessions_per_connection",
                               "Maximum number of sessions of one connection.")
              .counted_in("sessions")
              .by_default(64)
              .between(1, 100'000)
              .reloadable(),
          option_spec::integer("max_streams_per_connection",
                               "Maximum number of change streams of one connection.")
              .counted_in("streams")
              .by_default(64)
              .between(1, 100'000)
              .reloadable()};
}

/// What holds a client up, or ends its connection.
std::vector<option_spec> bounds() {
  return {
      option_spec::integer("max_connections",
                           "Maximum number of connections. With 0, only the limit on open files "
                           "applies.")
          .counted_in("connections")
          .by_default(0)
          .between(0, 1'000'000)
          .reloadable(),
      option_spec::integer("max_connections_per_address",
                           "Maximum number of connections from one address; 0 for no limit.")
          .counted_in("connections")
          .by_default(0)
          .between(0, 1'000'000)
          .reloadable(),
      option_spec::integer("max_open_calls", "Maximum number of unanswered or unfinished calls of "
                                             "one connection. A connection with more is closed.")
          .counted_in("calls")
          .by_default(4096)
          .between(16, 1'000'000)
          .reloadable(),
      option_spec::integer("max_outstanding_operations",
                           "The server stops reading from a connection with this many unanswered "
                           "operations, and resumes at half of them.")
          .counted_in("operations")
          .by_default(16384)
          .between(2, 10'000'000)
          .reloadable(),
      option_spec::bytes(
          "max_outstanding_bytes",
          "The server stops reading from a connection whose unanswered calls have this size.")
          .by_default(16 * mib)
          .between(kib, 1024 * mib)
          .reloadable(),
      option_spec::bytes("max_unsent_bytes", "The server stops reading from and answering a "
                                             "connection that has this much unsent output.")
          .by_default(4 * mib)
          .between(kib, 1024 * mib)
          .reloadable(),
      option_spec::bytes("max_unsent_event_bytes",
                         "A connection whose unsent events reach this size is closed.")
          .by_default(32 * mib)
          .between(kib, 4096 * mib)
          .reloadable(),
      option_spec::bytes("max_untaken_stream_bytes",
                         "A stream pauses when its unacknowledged changes reach this size. The "
                         "tree keeps later changes within its change_window.")
          .by_default(mib)
          .between(kib, 1024 * mib),
      option_spec::bytes(
          "max_held_bytes",
          "Memory limit for all connections together. Above half of it, each connection's "
          "max_outstanding_operations, max_outstanding_bytes and max_unsent_bytes drop to a "
          "sixteenth. At the limit, the connection that holds the most is closed. If left out, a "
          "quarter of the available memory, from 32MiB to 512MiB.")
          .not_required()
          .for_example("512MiB")
          .between(mib, 1024 * 1024 * mib)
          .reloadable(),
      option_spec::duration("handshake_timeout",
                            "A connection without a session is closed after this time.")
          .by_default(10s)
          .between(10ms, 1h),
      sdk::leader_wait::option()};
}

std::vector<option_spec> options() {
  std::vector<option_spec> all = {
      option_spec::address("listen", "Address and port for clients. The host 0.0.0.0 or [::] also "
                                     "serves other hosts, and port 0 takes any free port.")
          .by_default("127.0.0.1:2190")};
  sdk::tls_options::declare(all);
  for (auto& one : refusals())
    all.push_back(std::move(one));
  for (auto& one : bounds())
    all.push_back(std::move(one));
  all.push_back(option_spec::text("super_digest", "Digest of the super user, who bypasses all "
                                                  "ACLs: super:BASE64(SHA1(\"super:password\")).")
                    .not_required()
                    .secret()
                    .for_example("super:D/InIHSb7yEEbrWz8b9l71RjZJU=")
                    .reloadable());
  sdk::add_login_options(all);
  all.push_back(
      option_spec::boolean("tcp_keepalive", "Enable TCP keepalive probes on idle connections.")
          .by_default(true));
  all.push_back(option_spec::boolean("accept_connections",
                                     "Listen for clients. If false, the gateway opens no port, "
                                     "but still hosts recipes and serves the HTTP API.")
                    .by_default(true));
  return all;
}

std::vector<sdk::option_problem> check(const sdk::option_values& values) {
  std::vector<sdk::option_problem> problems;
  sdk::tls_options::check(values, problems);
  if (values.bytes("max_data_bytes") >= values.bytes("max_message_bytes")) {
    problems.push_back(
        {"max_data_bytes", "max_data_bytes must be smaller than max_message_bytes",
         "lower max_data_bytes or raise max_message_bytes, so that a znode fits into a message"});
  }
  if (values.bytes("max_data_bytes") >= values.bytes("max_reply_bytes")) {
    problems.push_back(
        {"max_data_bytes", "max_data_bytes must be smaller than max_reply_bytes",
         "lower max_data_bytes or raise max_reply_bytes, so that a znode fits into a reply"});
  }
  sdk::check_login_options(values, problems);
  gateways::check_super_digest(values, problems);
  return problems;
}

sdk::declarations declare_host(const sdk::option_values& values, server_id /*self*/) {
  sdk::declarations declared;
  declared.roles.push_back({role::tree::name,
                            {{},
                             "without it, backups, `troupe changes` and `troupe undo` fail",
                             "use a tree component that provides it, or add it to the plugin as "
                             "docs/extend/core-roles.md describes"},
                            role::backup::trait});
  const bool requires_login = values.boolean("require_authentication");
  if (requires_login) declared.traits.emplace_back(sdk::trait::authentication);
  if (values.boolean("accept_connections")) {
    declared.ports.push_back({"listen", values.address("listen"),
                              !requires_login && !sdk::tls_options::of(values).is_mutual()});
  }
  gateways::warn_about_super_digest(values, declared);
  return declared;
}

}  // namespace

sdk::component_type gateway_type() {
  sdk::component_type type;
  type.name = "gateway.rpc";
  type.summary = "Troupe's own protocol for clients, on Cap'n Proto RPC.";
  type.gives = {role::recipe::host_name, role::recipe::host_version};
  type.needs = {{"broadcast", {role::broadcast::name, role::broadcast::version}},
                {"tree", {role::tree::name, role::tree::version}},
                {"session", {role::session::name, role::session::version}},
                {"peer", {role::peer::name, role::peer::version}, true}};
  type.needs.push_back(sdk::gateway_auditor::wire());
  type.options = options();
  type.on_failure = sdk::failure_policy::restart;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<gateway_actor>(context.unit, context)};
  };
  type.check = check;
  type.declare = declare_host;
  return type;
}

}  // namespace troupe::rpc
