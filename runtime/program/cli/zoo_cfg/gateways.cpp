#include "runtime/program/cli/zoo_cfg/gateways.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"
#include "runtime/program/cli/zoo_cfg/tls_stores.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

using endpoint = located<sdk::address>;

constexpr std::int64_t max_port = 65535;
constexpr std::int64_t max_java_int = std::numeric_limits<std::int32_t>::max();

bool is_wildcard(const std::string& host) {
  return host.find_first_not_of("0.:") == std::string::npos;
}

bool is_loopback_name(const std::string& host) {
  return host == "localhost" || host == "::1" || host.starts_with("127.");
}

class gateway_builder {
public:
  gateway_builder(settings& from, const membership& members, const logins& access,
                  std::vector<store_conversion>& stores, located_value& components)
      : from_(from), members_(members), access_(access), stores_(stores), components_(components) {}

  void build() {
    const auto* own = members_.own_line();
    const auto plain = client_endpoint("clientPort", own, &server_line::client);
    const auto secure = client_endpoint("secureClientPort", own, &server_line::secure_client);
    const auto* unified = from_.enabled("client.portUnification");
    if (secure || unified != nullptr)
      client_tls_ =
          tls_file_options(from_, "ssl.", secure ? secure->where : unified->where, stores_);
    check_required_schemes(access_, client_certificate_policy() != "none", from_.report());

    const auto shared = client_options();
    if (plain) add_client_port("clients", *plain, unified != nullptr ? "optional" : "", shared);
    if (secure) add_client_port(plain ? "secure_clients" : "clients", *secure, "required", shared);
    has_two_client_ports_ = plain && secure;
    if (!plain && !secure && !from_.report().has_errors()) {
      from_.report().error(from_.whole_file(), "clientPort is not set, or is 0",
                           "set clientPort=2181, or add ;2181 to this server's line");
    }
    if (from_.options().is_trial) {
      // ZooKeeper keeps these ports.
      from_.with_prefix("admin.");
      from_.with_prefix("metricsProvider.");
    } else {
      add_admin_server();
      add_prometheus_port();
    }
    const bool needs_login = access_.required_schemes.has_value() ||
                             (!plain && client_certificate_policy() == "required");
    if (const auto& main = plain ? plain : secure) add_own_gateways(main->value, needs_login);
  }

private:
  std::string host_setting(const std::string& key) {
    const auto* setting = from_.find(key);
    if (setting == nullptr) return "0.0.0.0";
    const auto& host = setting->value;
    const bool has_brackets = host.starts_with('[') && host.ends_with(']');
    const sdk::address address{has_brackets ? host.substr(1, host.size() - 2) : host, 1};
    if (!config::parse_address(sdk::to_string(address)).value) {
      from_.report().error(setting->where, formatted("{} cannot be {}", key, config::quoted(host)),
                           "write a host name or an IP address, without a port");
    }
    return address.host;
  }

  endpoint endpoint_of(const std::string& host_key, const located<std::int64_t>& port) {
    return {{host_setting(host_key), static_cast<std::uint16_t>(port.value)}, port.where};
  }

  /// Combines a port's own settings with the client part of this server's line.
  std::optional<endpoint> client_endpoint(const std::string& key, const located<server_line>* own,
                                          std::optional<sdk::address> server_line::* part) {
    std::optional<endpoint> configured;
    if (const auto port = from_.number(key, 0, max_port); port && port->value != 0)
      configured = endpoint_of(key + "Address", *port);
    if (own == nullptr) return configured;
    const auto& listed = own->value.*part;
    if (!listed) return configured;
    if (configured && (configured->value.port != listed->port ||
                       (!is_wildcard(configured->value.host) && !is_wildcard(listed->host) &&
                        configured->value.host != listed->host))) {
      from_.report().error(configured->where,
                           formatted("{} or its address differs from {} in this server's line", key,
                                     sdk::to_string(*listed)),
                           "use the same address and port in both places");
    }
    if (configured && is_wildcard(listed->host)) return configured;
    return endpoint{*listed, own->where};
  }

  /// The JVM binds a wildcard to IPv4 and IPv6.
  located_value listen_value(endpoint where) {
    used_ports_.insert(where.value.port);
    const bool has_ipv6_member = std::ranges::any_of(members_.servers, [](const auto& server) {
      return server.second.value.quorum.host.find(':') != std::string::npos;
    });
    if (from_.enabled("java.net.preferIPv4Stack") == nullptr && where.value.host == "0.0.0.0" &&
        (has_ipv6_member || from_.host().is_dual_stack()))
      where.value.host = "::";
    return scalar(sdk::to_string(where.value), where.where);
  }

  [[nodiscard]] std::string client_certificate_policy() const {
    const auto* policy = client_tls_ ? client_tls_->find("tls_client_certificates") : nullptr;
    return policy != nullptr ? policy->value.text : "none";
  }

  located_value allowed_words() {
    const std::set<std::string> known{"*",    "conf", "cons", "crst", "dirs", "dump", "envi",
                                      "gtmk", "hash", "isro", "mntr", "ruok", "srst", "srvr",
                                      "stat", "stmk", "wchc", "wchp", "wchs"};
    const auto* setting = from_.find("4lw.commands.whitelist");
    std::set<std::string> words{"srvr"};  // ZooKeeper always answers it.
    if (from_.enabled("readonlymode.enabled") != nullptr) words.insert("isro");
    if (setting == nullptr) return list_of({words.begin(), words.end()}, from_.whole_file());
    for (const auto part : split(setting->value, ",")) {
      const std::string word{trim(part)};
      if (known.contains(word)) {
        words.insert(word);
      } else if (!word.empty()) {
        from_.report().warning(
            setting->where,
            config::quoted(word) +
                " is not a known four-letter word, and is ignored; check its spelling");
      }
    }
    if (words.contains("*")) words = {"*"};
    return list_of({words.begin(), words.end()}, setting->where);
  }

  /// The options of every `gateway.zookeeper`.
  located_value client_options() {
    auto options = mapping(from_.whole_file());
    const auto per_address = from_.number("maxClientCnxns", -max_java_int - 1, max_java_int)
                                 .value_or(located<std::int64_t>{60, from_.whole_file()});
    // As in ZooKeeper, a negative limit is no limit.
    const auto connections = [](const located<std::int64_t>& limit) {
      return scalar(std::clamp<std::int64_t>(limit.value, 0, 1'000'000), limit.where);
    };
    put(options, "max_connections_per_address", connections(per_address));
    if (const auto total = from_.number("maxCnxns", -max_java_int - 1, max_java_int))
      put(options, "max_connections", connections(*total));
    add_packet_limit(options);
    if (const auto timeout = from_.number("nio.sessionlessCnxnTimeout", 1, max_java_int))
      put(options, "handshake_timeout", duration_scalar(timeout->value, timeout->where));
    if (const auto on = from_.boolean("clientTcpKeepAlive"))
      put(options, "tcp_keepalive", scalar(on->value ? "true" : "false", on->where));
    if (const auto* read_only = from_.enabled("readonlymode.enabled"))
      put(options, "read_only_mode", scalar("true", read_only->where));
    put(options, "four_letter_words", allowed_words());
    put_all(options, access_.sasl);
    put_all(options, access_.policy);
    return options;
  }

  /// ZooKeeper's manual writes this limit in hexadecimal.
  void add_packet_limit(located_value& options) {
    const auto* setting = from_.find("jute.maxbuffer");
    if (setting == nullptr) return;
    const auto text = lower_case(setting->value);
    const auto hex = text.starts_with("0x") && text.size() <= 10
                         ? parse_number<std::uint32_t>(text.substr(2), 16)
                         : std::nullopt;
    std::optional<located<std::int64_t>> limit;
    if (hex) limit = {std::int64_t{*hex}, setting->where};
    if (!hex) limit = from_.number(setting->key, 1, max_java_int);
    if (!limit) return;
    constexpr std::int64_t max_packet_bytes = 64 << 20;
    if (limit->value > max_packet_bytes)
      from_.report().warning(
          limit->where,
          "Troupe lowers jute.maxbuffer to its maximum of 64 MiB; set it to at most 67108864");
    const auto bytes = static_cast<std::uint64_t>(std::min(limit->value, max_packet_bytes));
    put(options, "max_packet_bytes", scalar(config::format_size(bytes), limit->where));
  }

  void add_client_port(const std::string& name, const endpoint& where, std::string_view tls,
                       const located_value& shared) {
    auto gateway = component("gateway.zookeeper", where.where);
    put(gateway, "listen", listen_value(where));
    if (!tls.empty() && client_tls_) {
      put(gateway, "tls", scalar(tls, where.where));
      put_all(gateway, *client_tls_);
    }
    put_all(gateway, shared);
    put(components_, name, std::move(gateway));
  }

  [[nodiscard]] located_value http_gateway(located_value listen) const {
    const auto where = listen.where;
    auto gateway = component("gateway.http", where);
    put(gateway, "listen", std::move(listen));
    if (has_two_client_ports_) {
      auto wires = mapping(where);
      put(wires, "admin", scalar("clients", where));
      put(gateway, "wires", std::move(wires));
    }
    return gateway;
  }

  /// ZooKeeper starts its AdminServer by default, but only if Jetty is installed. Troupe cannot
  /// know that, so it opens the port only if a setting mentions it.
  void add_admin_server() {
    const auto enabled = from_.boolean("admin.enableServer");
    const auto port = from_.number("admin.serverPort", 0, max_port);
    const auto* address = from_.find("admin.serverAddress");
    const auto* forced = from_.enabled("admin.forceHttps");
    const auto* tls = from_.enabled("admin.portUnification");
    const auto* client_auth = from_.enabled("admin.needClientAuth");
    if (forced != nullptr) tls = forced;
    if (enabled && !enabled->value) return;
    if (!enabled && !port && address == nullptr && tls == nullptr) {
      from_.report().warning(
          from_.whole_file(),
          "the AdminServer's default port 8080 stays closed; set "
          "admin.enableServer to true to open it, or to false to silence this warning");
      return;
    }
    const auto where = port ? port->where : enabled ? enabled->where : from_.whole_file();
    auto gateway = http_gateway(
        listen_value(endpoint_of("admin.serverAddress", {port ? port->value : 8080, where})));
    if (tls != nullptr) {
      put(gateway, "tls", scalar(forced != nullptr ? "required" : "optional", tls->where));
      put_all(gateway, admin_tls(tls->where, client_auth != nullptr));
    }
    // ZooKeeper applies 4lw.commands.whitelist only to its client port.
    put(gateway, "all_commands", scalar("true", where));
    put(gateway, "commands_for_any_host", scalar("true", where));
    put(components_, "admin", std::move(gateway));
  }

  /// The AdminServer uses the stores of the quorum.
  located_value admin_tls(place where, bool needs_client_certificates) {
    const auto* peers = components_.find("peers");
    auto options = peers != nullptr && peers->value.find("tls") != nullptr
                       ? peers->value
                       : tls_file_options(from_, "ssl.quorum.", where, stores_);
    const auto suites = cipher_suite_options(from_, "admin.ssl.");
    std::erase_if(options.entries, [&](const auto& entry) {
      return !entry.key.text.starts_with("tls_") || entry.key.text == "tls_client_certificates" ||
             suites.find(entry.key.text) != nullptr;
    });
    put_all(options, suites);
    put(options, "tls_client_certificates",
        scalar(needs_client_certificates ? "required" : "none", where));
    return options;
  }

  void add_metrics_gateway(const std::string& name, const located<std::int64_t>& port,
                           std::string_view tls) {
    auto gateway = http_gateway(listen_value(endpoint_of("metricsProvider.httpHost", port)));
    if (!tls.empty()) {
      put(gateway, "tls", scalar(tls, port.where));
      put_all(gateway, tls_file_options(from_, "metricsProvider.ssl.", port.where, stores_));
    }
    // ZooKeeper serves only metrics on this port.
    put(gateway, "admin_routes", scalar("false", port.where));
    put(components_, name, std::move(gateway));
  }

  void add_prometheus_port() {
    const auto* provider = from_.find("metricsProvider.className");
    if (provider == nullptr || provider->value.ends_with(".DefaultMetricsProvider")) return;
    if (!provider->value.ends_with(".PrometheusMetricsProvider")) {
      from_.report().warning(provider->where,
                             "Troupe cannot load this metrics provider; it supports only "
                             "PrometheusMetricsProvider, so name that class or remove this line");
      return;
    }
    auto plain = from_.number("metricsProvider.httpPort", -1, max_port);
    auto secure = from_.number("metricsProvider.httpsPort", -1, max_port);
    if (plain && plain->value == -1) plain.reset();
    if (secure && secure->value == -1) secure.reset();
    if (!plain && !secure) plain = located<std::int64_t>{7000, provider->where};
    if (plain && secure && plain->value == secure->value) {
      add_metrics_gateway("metrics", *secure, "optional");
    } else {
      if (plain) add_metrics_gateway("metrics", *plain, "");
      if (secure) add_metrics_gateway(plain ? "secure_metrics" : "metrics", *secure, "required");
    }
    from_.report().warning(provider->where, "/metrics has Troupe's metric names; scrape "
                                            "/metrics/zookeeper for ZooKeeper's");
  }

  [[nodiscard]] bool shares_machine() const {
    const auto* own = members_.own_line();
    if (own == nullptr) return false;
    const auto& host = own->value.quorum.host;
    return std::ranges::count_if(members_.servers, [&](const auto& server) {
             const auto& other = server.second.value.quorum.host;
             return other == host || (is_loopback_name(other) && is_loopback_name(host));
           }) > 1;
  }

  /// The ports of `native` and `http`: those of the shipped files where the client port shows that
  /// they are this server's alone, and otherwise any free port.
  [[nodiscard]] std::pair<int, int> own_ports(const sdk::address& clients) const {
    const bool shared = shares_machine();
    if (clients.port == 2181 && !shared) return {2190, 2180};
    const bool has_port_alone =
        is_wildcard(clients.host) || clients.host == "127.0.0.1" || clients.host == "localhost";
    if (clients.port < 2181 || clients.port > 2189 || !has_port_alone) return {0, 0};
    return {clients.port + 10, clients.port - 10};
  }

  [[nodiscard]] located_value loopback_value(int port) const {
    const bool is_taken =
        used_ports_.contains(port) || std::ranges::any_of(members_.servers, [&](const auto& entry) {
          const auto& line = entry.second.value;
          return line.quorum.port == port || (line.client && line.client->port == port);
        });
    return scalar("127.0.0.1:" + std::to_string(is_taken ? 0 : port), from_.whole_file());
  }

  /// @param needs_login ZooKeeper serves no anonymous client, so neither may these gateways.
  void add_own_gateways(const sdk::address& clients, bool needs_login) {
    const auto where = from_.whole_file();
    const auto [native_port, http_port] = own_ports(clients);
    auto native = component("gateway.rpc", where);
    put(native, "listen", loopback_value(native_port));
    if (needs_login && client_tls_) {
      put(native, "tls", scalar("optional", where));
      // Troupe's own clients may have none of the cipher suites of ZooKeeper's clients.
      for (const auto& entry : client_tls_->entries)
        if (entry.key.text != "tls_cipher_suites") put(native, entry.key.text, entry.value);
    }
    put_all(native, access_.policy);
    if (needs_login && !access_.required_schemes)
      put(native, "require_authentication", scalar("true", where));
    put(components_, "native", std::move(native));
    auto http = http_gateway(loopback_value(http_port));
    put(http, "api", scalar("true", where));
    put(components_, "http", std::move(http));
  }

  settings& from_;
  const membership& members_;
  const logins& access_;
  std::vector<store_conversion>& stores_;
  located_value& components_;
  std::optional<located_value> client_tls_;  ///< Set if a client port has TLS.
  std::set<int> used_ports_;                 ///< The ports of the gateways added so far.
  bool has_two_client_ports_ = false;
};

}  // namespace

void add_gateways(settings& from, const membership& members, const logins& access,
                  std::vector<store_conversion>& stores, located_value& components) {
  gateway_builder{from, members, access, stores, components}.build();
}

}  // namespace troupe::cli::zoo_cfg
