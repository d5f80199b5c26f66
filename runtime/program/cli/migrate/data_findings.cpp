#include "runtime/program/cli/migrate/data_findings.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "runtime/server/offline/tree_limit.hpp"

namespace troupe::cli::migrate {
namespace {

using offline::zookeeper::data_statistics;
using offline::zookeeper::znode_group;

constexpr std::uint64_t bytes_per_mib = std::uint64_t{1} << 20U;

std::uint64_t whole_mib(std::uint64_t bytes) { return (bytes + bytes_per_mib - 1) / bytes_per_mib; }

std::string describe_group(const znode_group& group) {
  if (group.count == 1) return formatted("the znode {} has", group.example);
  return formatted("{} znodes, such as {}, have", group.count, group.example);
}

bool is_client_port(const compose::planned_component& component) {
  return component.type->name == "gateway.zookeeper";
}

void compare_size(const data_statistics& data, const compose::planned_component& gateway,
                  std::vector<finding>& findings) {
  // A setData request has an xid, an opcode, two lengths and a version.
  const auto packet = data.largest_bytes + data.largest_path.size() + 20;
  const auto limit = gateway.options.bytes("max_packet_bytes");
  if (packet <= limit) return;
  const auto needed = whole_mib(packet);
  findings.push_back(
      {severity::error, "znode_too_large",
       formatted("the znode {} holds {} bytes, but the component {} limits a whole request to {} "
                 "bytes, so a client that writes this value again is disconnected",
                 data.largest_path, data.largest_bytes, gateway.name, limit),
       needed > 64 ? "Troupe accepts at most 64 MiB; make the application store less in one znode"
                   : formatted("set jute.maxbuffer={} in zoo.cfg, or {}.max_packet_bytes to {}MiB",
                               needed * bytes_per_mib, gateway.name, needed)});
}

void compare_ttl(const data_statistics& data, const compose::planned_component& tree,
                 std::vector<finding>& findings) {
  if (data.ttl.count == 0 || tree.options.boolean("extended_types")) return;
  findings.push_back(
      {severity::error, "ttl_disabled",
       describe_group(data.ttl) + " a TTL, but the settings let no client create such a znode",
       formatted("set extendedTypesEnabled=true in zoo.cfg, or {}.extended_types to true",
                 tree.name)});
}

/// Whether a client of the ZooKeeper protocol can obtain an identity with this scheme.
bool offers_login(const compose::plan& deployment, const std::string& scheme) {
  if (scheme == "digest" || scheme == "ip") return true;
  return std::ranges::any_of(deployment.components, [&](const auto& component) {
    if (!is_client_port(component)) return false;
    const auto& options = component.options;
    if (scheme == "sasl") return options.has("sasl_users_file") || options.has("sasl_keytab");
    return scheme == "x509" &&
           sdk::tls_options::of(options).client_certificates != tls::client_certificates::none;
  });
}

std::string login_advice(const std::string& scheme) {
  if (scheme == "sasl")
    return "add --set clients.sasl_users_file=FILE or --set clients.sasl_keytab=FILE; or, if no "
           "ZooKeeper process was found, pass its -Djava.security.auth.login.config=FILE in "
           "SERVER_JVMFLAGS";
  if (scheme == "x509")
    return "set secureClientPort, the ssl.* stores and ssl.clientAuth=want in zoo.cfg";
  return "replace those ACL entries with entries that use digest, ip, sasl or x509";
}

void compare_schemes(const data_statistics& data, const compose::planned_component& tree,
                     const compose::plan& deployment, bool has_all_logins,
                     std::vector<finding>& findings) {
  for (const auto& [scheme, group] : data.acl_schemes) {
    if (scheme == "world") continue;
    const auto subject =
        formatted("{} an ACL with the scheme {}", describe_group(group), config::quoted(scheme));
    if (!offers_login(deployment, scheme)) {
      findings.push_back({has_all_logins ? severity::warning : severity::error, "acl_without_login",
                          formatted("{}, but no client can log in with it{}", subject,
                                    has_all_logins ? ", as on the running ZooKeeper" : ""),
                          login_advice(scheme)});
    } else if (std::ranges::count(tree.options.list("acl_schemes"), scheme) == 0) {
      findings.push_back({severity::error, "acl_scheme_disabled",
                          subject + ", but the settings let no client set such an ACL",
                          formatted("add {} to {}.acl_schemes", scheme, tree.name)});
    }
  }
}

void compare_memory(std::uint64_t size, const compose::planned_component& tree,
                    std::vector<finding>& findings) {
  const auto limit = offline::tree_limit(tree.options);
  if (limit == 0 || size < limit / 10 * 8) return;
  const bool is_full = size >= limit;
  const auto option = tree.name + ".max_bytes";
  findings.push_back(
      {is_full ? severity::error : severity::warning, is_full ? "tree_full" : "tree_nearly_full",
       formatted("the tree takes {} bytes, and beyond {} ({}) the server refuses client writes "
                 "that make it grow",
                 size, limit, option),
       (tree.options.has("max_bytes")
            ? formatted("raise {} to {}MiB", option, whole_mib(size + size / 2))
            : formatted("give the server {} MiB of memory", whole_mib(3 * size) + 64)) +
           ", or have the applications remove znodes that they no longer need"});
}

}  // namespace

std::vector<finding> compare_data(const data_statistics& data, std::uint64_t znodes,
                                  const compose::plan& deployment, bool has_all_logins) {
  std::vector<finding> findings;
  for (const auto& component : deployment.components) {
    if (is_client_port(component)) compare_size(data, component, findings);
    if (component.type->name != "tree.znode") continue;
    compare_ttl(data, component, findings);
    compare_schemes(data, component, deployment, has_all_logins, findings);
    compare_memory(offline::tree_size(znodes, data.total_bytes), component, findings);
  }
  return findings;
}

}  // namespace troupe::cli::migrate
