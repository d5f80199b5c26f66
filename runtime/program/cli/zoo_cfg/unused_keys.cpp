#include "runtime/program/cli/zoo_cfg/unused_keys.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_type.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

using config::quoted;

/// Keys that are safe to ignore. A key that ends in `*` is a prefix.
struct ignorable_keys {
  const char* keys;  ///< Separated by spaces.
  const char* reason;
};

constexpr const char* client_keys = "client.secure clientCnxnSocket sasl.client sasl.client.* "
                                    "sasl.clientconfig request.timeout disableAutoWatchReset "
                                    "ssl.client.keyStore.* shuffleDnsResponse hostProvider.*";

constexpr ignorable_keys ignorable[] = {
    {"forceSync syncEnabled observer.syncEnabled", "Troupe syncs every write to disk"},
    {"autopurge.purgeInterval", "Troupe always removes its old snapshots and logs"},
    {"localSessionsEnabled localSessionsUpgradingEnabled", "every session is global"},
    {"nio.numSelectorThreads nio.numWorkerThreads",
     "Troupe's threads for sockets are set with --set runtime.io_threads=N"},
    {"leaderServes", "the leader always serves clients"},
    {"observerMasterPort observerMaster.*", "observers connect to the leader"},
    {"allowSaslFailedClients", "Troupe closes a connection whose login fails"},
    {"admin.commandURL", "the commands are always at /commands"},
    {"emulate353TTLNodes", "Troupe has only the TTL encoding of ZooKeeper 3.5.4 and later"},
    {"sslQuorumReloadCertFiles client.certReload", "Troupe has no switch for reloading TLS files"},
    {"ssl.allowReverseDnsLookup", "Troupe does not compare a client's certificate with its host"},
    {"ssl.quorum.allowReverseDnsLookup",
     "Troupe compares a member's certificate only with the host in its server line"},
    {"ssl.quorum.client.keyStore.* ssl.quorum.server.trustStore.*",
     "a member uses ssl.quorum.keyStore and ssl.quorum.trustStore in both directions"},
    {"multiRead.maxOps multiRead.maxResponseBytes",
     "Troupe limits the reply of a multiRead to 64 MiB, whatever the number of its operations"},
    {"ssl.sslProvider ssl.quorum.sslProvider", "Troupe always uses OpenSSL"},
    {"admin.ssl.protocol admin.ssl.enabledProtocols admin.ssl.ciphersuites",
     "the AdminServer has no TLS without admin.forceHttps or admin.portUnification"},
    {"IPAuthenticationProvider.usexforwardedfor",
     "an ip identity is always the address of the connection"},
    {"log.* root.logger console.threshold tracelog.* jmx.* audit.impl.class",
     "Troupe uses neither Java logging nor JMX"},
    {client_keys, "it is a setting for clients"},
    {"requireClientAuthScheme",
     "ZooKeeper ignores it too (to require a login, add sessionRequireClientSASLAuth=true)"},
    {"java.security.properties", "Troupe does not read Java's security properties, such as a JAAS "
                                 "file's name or TLS restrictions"},
    {"initLimit syncLimit quorumListenOnAllIPs sslQuorum portUnification reconfigEnabled "
     "quorum.auth.enableSasl quorum.auth.serverRequireSasl quorum.auth.learnerRequireSasl "
     "group.* weight.*",
     "it applies only to an ensemble, and there are too few valid server lines for one"},
    {"clientPortAddress secureClientPortAddress metricsProvider.httpPort metricsProvider.httpHost "
     "metricsProvider.httpsPort",
     "the setting that it belongs to (clientPort, secureClientPort or metricsProvider.className) "
     "opens no port"},
    {"metricsProvider.ssl.need.client.auth metricsProvider.ssl.want.client.auth",
     "the metrics port has no TLS without metricsProvider.httpsPort"},
    {"quorum.auth.learner.saslLoginContext quorum.auth.server.saslLoginContext "
     "quorum.auth.kerberos.servicePrincipal security.auth_to_local java.security.krb5.conf "
     "kerberos.removeHostFromPrincipal kerberos.removeRealmFromPrincipal "
     "kerberos.canonicalizeHostNames SASLAuthenticationProvider.superPassword",
     "the kind of SASL login that it configures is not enabled"},
    {"electionAlg serverCnxnFactory preAllocSize globalOutstandingLimit commitLogCount "
     "snapshotSizeFactor txnLogSizeLimitInKb flushDelay maxBatchSize maxWriteQueuePollTime "
     "cnxTimeout quorumCnxnTimeoutMs quorum.cnxn.threads.size connectToLearnerMasterLimit "
     "electionPortBindRetry tcpKeepAlive clientPortListenBacklog digest.enabled snapshot.* "
     "closeSessionTxn.enabled serializeLastProcessedZxid.enabled datadir.autocreate db.autocreate "
     "multiAddress.* fastleader.* leader.* learner.* follower.* observer.* commitProcessor.* nio.* "
     "netty.* jvm.pause.* pathStats.* messageTracker.* connection_throttle_* request_throttle* "
     "request_stale_* throttled_op_wait_time largeRequestThreshold largeRequestMaxBytes "
     "maxResponseCacheSize maxGetChildrenResponseCacheSize watchManagerName watcherClean* "
     "enableEagerACLCheck jaasLoginRenew kinit admin.idleTimeout admin.httpVersion "
     "admin.rateLimiterIntervalInMS admin.snapshot.enabled admin.restore.enabled "
     "metricsProvider.exportJvmInfo ssl.handshakeDetectionTimeoutMillis "
     "ssl.quorum.handshakeDetectionTimeoutMillis maxInProcessingDeadWatchers bitHashCacheSize "
     "connectionMaxTokens connectionTokenFill* connectionFreezeTime connectionDrop* "
     "connectionDecreaseRatio requestThrottle* requestStale* advancedFlowControlEnabled "
     "maxConcurrentSnapSyncs maxConcurrentDiffSyncs outstandingHandshake.limit throttledOpWaitTime "
     "forward_learner_requests_to_commit_processor_disabled maxTimeToWaitForEpoch "
     "jute.maxbuffer.extrasize metricsProvider.numWorkerThreads metricsProvider.maxQueueSize "
     "metricsProvider.workerShutdownTimeoutMs metricsProvider.httpVersion "
     "metricsProvider.prometheusMetricsSummaryRotateIntervalSeconds kerberos.shutdownTimeoutMs",
     "it is specific to ZooKeeper's implementation"},
};

/// Security settings that Troupe cannot apply, and that are off while they are empty.
constexpr const char* keys_without_default =
    "ensembleAuthName ssl.context.supplier.class ssl.quorum.context.supplier.class";

/// The suffixes after `ssl.` or `ssl.quorum.` of keys that are used only if TLS is on.
constexpr const char* tls_suffixes =
    "keyStore.location keyStore.password keyStore.passwordPath keyStore.type trustStore.location "
    "trustStore.password trustStore.passwordPath trustStore.type protocol enabledProtocols "
    "ciphersuites clientAuth crl ocsp hostnameVerification clientHostnameVerification "
    "server.trustStore.location server.trustStore.password server.trustStore.passwordPath "
    "server.trustStore.type";

bool matches_any(std::string_view key, std::string_view patterns) {
  return std::ranges::any_of(split(patterns, " "), [&](std::string_view pattern) {
    return pattern.ends_with('*') ? key.starts_with(pattern.substr(0, pattern.size() - 1))
                                  : key == pattern;
  });
}

const char* reason_to_ignore(std::string_view key) {
  // A client's system property is often copied into zoo.cfg with its prefix.
  if (constexpr std::string_view prefix = "zookeeper.";
      key.starts_with(prefix) && matches_any(key.substr(prefix.size()), client_keys))
    key.remove_prefix(prefix.size());
  for (const auto& [keys, reason] : ignorable)
    if (matches_any(key, keys)) return reason;
  for (const std::string_view prefix : {"ssl.", "ssl.quorum."})
    if (key.starts_with(prefix) && matches_any(key.substr(prefix.size()), tls_suffixes))
      return prefix == "ssl."
                 ? "no client port has TLS, because secureClientPort is not set or is 0"
                 : "TLS between members needs an ensemble with sslQuorum=true";
  return nullptr;
}

bool concerns_security(std::string_view key) {
  const auto lower = lower_case(key);
  return std::ranges::any_of(
      split("ssl tls sasl auth acl secur krb kerberos jaas x509 cert passw super audit fips https "
            "keystore truststore unification whitelist",
            " "),
      [&](std::string_view part) { return lower.find(part) != std::string::npos; });
}

std::vector<std::string> known_keys(const settings& from) {
  std::vector<std::string> keys{from.requested_keys().begin(), from.requested_keys().end()};
  for (const auto& group : ignorable)
    for (const auto key : split(group.keys, " "))
      if (!key.ends_with('*')) keys.emplace_back(key);
  for (const std::string prefix : {"ssl.", "ssl.quorum."})
    for (const auto suffix : split(tls_suffixes, " "))
      keys.push_back(prefix + std::string{suffix});
  return keys;
}

std::string intended_key(const std::string& key, const std::vector<std::string>& known) {
  std::string_view bare = key;
  for (const std::string_view prefix : {"-D", "zookeeper."})
    if (bare.starts_with(prefix)) bare.remove_prefix(prefix.size());
  for (const auto& candidate : known)
    if (lower_case(candidate) == lower_case(bare)) return candidate;
  return sdk::nearest(bare, known);
}

/// An ignored key with one of these meanings would lose data or open a port to more hosts.
bool is_essential(const std::string& key) {
  return matches_any(key, "dataLogDir dynamicConfigFile server.* group.* weight.* "
                          "clientPortAddress admin.serverAddress metricsProvider.httpHost");
}

void report_unknown_key(const property& setting, const std::vector<std::string>& known,
                        diagnostics& report) {
  const auto name = quoted(setting.key);
  if (setting.key == "oraclePath") {
    report.error(setting.where, "Troupe has no oracle quorum",
                 "remove this setting, and use at least three voting members");
    return;
  }
  const auto intended = intended_key(setting.key, known);
  const auto suggestion = intended.empty() ? "" : formatted("did you mean {}?", quoted(intended));
  if (concerns_security(setting.key) || concerns_security(intended)) {
    report.error(setting.where, "Troupe cannot apply the security setting " + name,
                 intended.empty() ? "remove it if the server may run without it" : suggestion);
  } else if (is_essential(intended)) {
    report.error(setting.where, "unknown key " + name, suggestion);
  } else {
    report.warning(setting.where,
                   formatted("the unknown key {} has no effect{}", name,
                             intended.empty() ? "; correct or remove it" : "; " + suggestion));
  }
}

/// Applying such a flag could open the server, and ignoring it could too.
void report_stray_flag(const jvm_flag& flag, diagnostics& report) {
  const auto& key = flag.definition.key;
  const auto where = flag.definition.where;
  const auto subject = formatted("{} in {}", quoted(key), flag.stray_in);
  if (flag.stray_in == "CLIENT_JVMFLAGS" || matches_any(key, client_keys)) {
    report.warning(where,
                   subject + " has no effect on the server; only clients read it, so it can stay");
  } else if (concerns_security(key) || is_essential(key)) {
    report.error(where, "Troupe cannot tell whether ZooKeeper receives the setting " + subject,
                 "if ZooKeeper does, set it to the same value in zoo.cfg; if not, remove it from " +
                     flag.stray_in);
  } else {
    report.warning(where, subject + " has no effect; for Troupe to read it, set it in zoo.cfg");
  }
}

}  // namespace

void report_unused_keys(const settings& from) {
  constexpr std::size_t max_unused_keys = 1000;
  const auto unused = from.unused();
  const auto stray = from.stray_flags();
  if (unused.size() + stray.size() > max_unused_keys) {
    from.report().error(from.whole_file(), "the file has more than 1,000 unknown keys",
                        "check that this is ZooKeeper's zoo.cfg");
    return;
  }
  for (const auto* flag : stray)
    report_stray_flag(*flag, from.report());
  const auto known = known_keys(from);
  for (const auto* setting : unused) {
    // Sample files have these two lines even for a standalone server.
    if (setting->key == "initLimit" || setting->key == "syncLimit") continue;
    if (setting->value.empty() && matches_any(setting->key, keys_without_default)) continue;
    if (const auto* reason = reason_to_ignore(setting->key)) {
      if (from.options().is_trial) continue;  // ZooKeeper still uses the setting.
      from.report().warning(
          setting->where, formatted("{} has no effect: {}. Remove this setting after the migration",
                                    quoted(setting->key), reason));
    } else {
      report_unknown_key(*setting, known, from.report());
    }
  }
}

}  // namespace troupe::cli::zoo_cfg
