#include "actors/gateway/zookeeper/component.hpp"

#include <algorithm>
#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/roles/admin.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/gateway_auditor.hpp>
#include <troupe/sdk/leader_wait.hpp>
#include <troupe/sdk/login_options.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "actors/gateway/sessions/super_digest.hpp"
#include "actors/gateway/zookeeper/gateway_actor.hpp"
#include "actors/gateway/zookeeper/sasl/sasl_options.hpp"
#include "actors/gateway/zookeeper/words/four_letter_word.hpp"

namespace troupe::zk {
namespace {

using namespace std::chrono_literals;
using sdk::option_spec;

constexpr std::int64_t kib = 1024;
constexpr std::int64_t mib = 1024 * kib;

std::vector<option_spec> limits() {
  return {
      option_spec::bytes("max_packet_bytes",
                         "Largest packet that a client may send; a larger one ends the connection. "
                         "ZooKeeper's jute.maxbuffer.")
          .must_agree()
          .by_default(0xfffff)
          .between(kib, 64 * mib),
      option_spec::integer("max_connections",
                           "Maximum number of connections; with 0, only the limit of open files "
                           "applies.")
          .counted_in("connections")
          .by_default(0)
          .between(0, 1'000'000)
          .reloadable(),
      option_spec::integer(
          "max_connections_per_address",
          "Maximum number of connections from one address; 0 for no limit. ZooKeeper's "
          "maxClientCnxns, whose default of 60 often locks out clients that share an address.")
          .counted_in("connections")
          .by_default(0)
          .between(0, 1'000'000)
          .reloadable(),
      option_spec::integer("max_outstanding_requests",
                           "Maximum number of unanswered requests per connection. At this limit, "
                           "the server stops reading from the connection.")
          .counted_in("requests")
          .by_default(1000)
          .between(2, 1'000'000)
          .reloadable(),
      option_spec::bytes(
          "max_outstanding_bytes",
          "Maximum total size of a connection's unanswered requests. At this limit, the server "
          "stops reading from the connection.")
          .by_default(16 * mib)
          .between(kib, 1024 * mib)
          .reloadable(),
      option_spec::bytes(
          "max_unsent_bytes",
          "Size of a connection's unsent output at which the server stops reading from the "
          "connection.")
          .by_default(4 * mib)
          .between(kib, 1024 * mib)
          .reloadable(),
      option_spec::bytes(
          "max_unsent_event_bytes",
          "Size limit for a connection's unsent output. Above it, the next watch event closes the "
          "connection.")
          .by_default(32 * mib)
          .between(kib, 4096 * mib)
          .reloadable(),
      option_spec::bytes(
          "max_held_bytes",
          "Memory limit for all connections together: unanswered requests, unsent replies and "
          "events, and incomplete packets. Above half of it, the limits at which the server stops "
          "reading from a connection drop to a sixteenth. Above the limit, the connections that "
          "hold the most are closed. If left out, a quarter of the available memory, from 32MiB "
          "to 512MiB.")
          .not_required()
          .for_example("512MiB")
          .between(mib, 1024 * 1024 * mib)
          .reloadable(),
      option_spec::duration("handshake_timeout",
                            "A connection without a session, or with an unanswered four-letter "
                            "word, is closed after this time.")
          .by_default(10s)
          .between(10ms, 1h),
      sdk::leader_wait::option()};
}

std::vector<option_spec> options() {
  std::vector<option_spec> all = {
      option_spec::address("listen", "Address and port for clients. The host 0.0.0.0 or [::] also "
                                     "serves other hosts, and port 0 takes any free port.")
          .by_default("127.0.0.1:2181")};
  sdk::tls_options::declare(all);
  for (auto& one : limits())
    all.push_back(std::move(one));
  all.push_back(option_spec::list(
                    "four_letter_words",
                    "Four-letter words that are enabled, or \"*\" for all. The default leaves out "
                    "those that name znodes, are expensive or change state: crst, dump, srst, "
                    "stmk, wchc, wchp. The same list applies to their equivalents under "
                    "/commands, unless gateway.http has `all_commands`.")
                    .by_default(default_four_letter_words));
  all.push_back(option_spec::text("super_digest", "Digest of the super user, who bypasses all "
                                                  "ACLs: super:BASE64(SHA1(\"super:password\")).")
                    .not_required()
                    .secret()
                    .for_example("super:D/InIHSb7yEEbrWz8b9l71RjZJU=")
                    .reloadable());
  sdk::add_login_options(all);
  add_sasl_options(all);
  all.push_back(option_spec::boolean("read_only_mode",
                                     "After max_leader_wait without a leader, the server may "
                                     "serve reads to clients that accept a read-only server. The "
                                     "data can be arbitrarily stale. ZooKeeper's "
                                     "readonlymode.enabled.")
                    .by_default(false));
  all.push_back(
      option_spec::boolean("keeper_extensions",
                           "Offer ClickHouse Keeper's extensions, such as multi-reads, to "
                           "clients that read /keeper/feature_flags, as ClickHouse does. "
                           "Other clients get ZooKeeper's replies.")
          .by_default(false));
  all.push_back(
      option_spec::boolean("tcp_keepalive", "Enable TCP keepalive probes on idle connections.")
          .by_default(true));
  return all;
}

std::vector<sdk::option_problem> check(const sdk::option_values& values) {
  std::vector<sdk::option_problem> problems;
  sdk::tls_options::check(values, problems);
  for (const auto& word : values.list("four_letter_words")) {
    const bool known = word == "*" || std::find(four_letter_words.begin(), four_letter_words.end(),
                                                word) != four_letter_words.end();
    if (!known) {
      problems.push_back({"four_letter_words",
                          formatted("\"{}\" is not a known four-letter word", word),
                          "use \"*\" for all, or words such as ruok, srvr, stat, mntr"});
    }
  }
  if (values.bytes("max_unsent_event_bytes") < values.bytes("max_unsent_bytes")) {
    problems.push_back({"max_unsent_event_bytes",
                        "max_unsent_event_bytes is smaller than max_unsent_bytes",
                        "raise max_unsent_event_bytes, or lower max_unsent_bytes"});
  }
  sdk::check_login_options(values, problems);
  check_sasl_options(values, problems);
  gateways::check_super_digest(values, problems);
  return problems;
}

sdk::declarations declare_port(const sdk::option_values& values, server_id /*self*/) {
  const bool anonymous =
      !values.boolean("require_authentication") && !sdk::tls_options::of(values).is_mutual();
  sdk::declarations declared{.ports = {{"listen", values.address("listen"), anonymous}}};
  gateways::warn_about_super_digest(values, declared);
  if (values.boolean("keeper_extensions")) {
    declared.conflicts.push_back(
        {sdk::trait::follows_zookeeper,
         {"keeper_extensions", "ZooKeeper decides the writes, and lacks Keeper's extensions",
          "remove keeper_extensions until the ensemble has migrated to Troupe"},
         sdk::severity::error});
  }
  return declared;
}

}  // namespace

sdk::component_type gateway_type() {
  sdk::component_type type;
  type.name = "gateway.zookeeper";
  type.summary = "ZooKeeper's client protocol, for existing ZooKeeper clients.";
  type.gives = {role::admin::name, role::admin::version};
  type.needs = {{"broadcast", {role::broadcast::name, role::broadcast::version}},
                {"tree", {role::tree::name, role::tree::version}},
                {"session", {role::session::name, role::session::version}}};
  type.needs.push_back(sdk::gateway_auditor::wire());
  type.options = options();
  type.on_failure = sdk::failure_policy::restart;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<gateway_actor>(context.unit, context)};
  };
  type.check = check;
  type.declare = declare_port;
  return type;
}

}  // namespace troupe::zk
