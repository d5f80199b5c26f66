#include "runtime/program/cli/zoo_cfg/tls_stores.hpp"

#include <optional>
#include <utility>

#include <openssl/pem.h>

#include <troupe/base/text.hpp>

#include "runtime/base/tls/cipher_suites.hpp"
#include "runtime/base/tls/decode.hpp"
#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

constexpr std::string_view quorum_tls_prefix = "ssl.quorum.";

/// A key store or a trust store.
struct store {
  std::string key;  ///< Such as `ssl.keyStore`.
  located<std::string> path;
  std::string bytes;
  std::optional<located<std::string>> password;
  std::string password_file;  ///< From `passwordPath`; empty if the password is in a setting.
};

/// Java ignores the file's name here, and so does this function: a `.jks` file is often PKCS#12.
std::string java_store_type(const store& file) {
  if (file.bytes.starts_with("\xFE\xED\xFE\xED")) return "JKS";
  return file.bytes.starts_with("\xCE\xCE\xCE\xCE") ? "JCEKS" : "";
}

/// In a migration, replaces a Java store by the PKCS#12 file that it will be converted to.
void convert_java_store(settings& from, store& file, const std::string& target_password,
                        std::vector<store_conversion>& stores) {
  const auto type = java_store_type(file);
  if (type.empty()) return;
  file.bytes.clear();
  const auto& directory = from.options().migration_dir;
  if (!directory) {
    from.report().error(file.path.where, formatted("Troupe cannot read a {} store", type),
                        "run `troupe migrate ZOO_CFG --out DIR`, which converts it with keytool");
  } else if (target_password.empty()) {
    from.report().error(file.path.where, formatted("a {} key store needs a password", type),
                        formatted("set {}.password", file.key));
  } else {
    const auto target = from.host().absolute(*directory + '/' + file.key + ".p12");
    stores.push_back({file.path.value, type, file.password ? file.password->value : "", target,
                      target_password});
    file.path.value = target;
  }
}

/// @param key such as `ssl.keyStore`.
std::optional<store> read_store(settings& from, const std::string& key) {
  from.find(key + ".type");  // The contents show the type.
  const auto path = from.path(key + ".location");
  const auto* password = from.find(key + ".password");
  const auto password_path = from.path(key + ".passwordPath");
  if (!path) return std::nullopt;
  const auto read = [&](const located<std::string>& file) {
    const auto bytes = from.host().read(file.value);
    if (!bytes) from.report().error(file.where, bytes.error().message);
    return bytes ? *bytes : std::string{};
  };
  store file{key, *path, read(*path), {}, {}};
  if (password_path) {
    file.password = {tls::decode_password(read(*password_path)), password_path->where};
    file.password_file = password_path->value;
  } else if (password != nullptr && !password->value.empty()) {
    file.password = {password->value, password->where};
  }
  return file;
}

/// Prefers the store that ZooKeeper 3.10 can have for one direction of a connection.
/// @param direction `client.`, `server.` or empty.
/// @param kind `keyStore` or `trustStore`.
std::optional<store> read_store_for(settings& from, const std::string& prefix,
                                    const char* direction, const char* kind) {
  const auto own = prefix + direction + kind;
  const auto* location = from.find(own + ".location");
  if (location == nullptr || location->value.empty()) return read_store(from, prefix + kind);
  // The shared store then serves only the other direction.
  if (own != prefix + kind) from.with_prefix(prefix + kind + '.');
  return read_store(from, own);
}

std::string to_pem(const tls::certificate_bundle& bundle) {
  const tls::owner<BIO, BIO_free> memory{BIO_new(BIO_s_mem())};
  for (const auto& certificate : bundle.certificates)
    TROUPE_CHECK(memory && PEM_write_bio_X509(memory.get(), certificate.get()) == 1,
                 "OpenSSL can encode a certificate that it has decoded");
  char* data = nullptr;
  const auto size = BIO_get_mem_data(memory.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

/// Troupe has one password for both stores, so it needs a PEM copy of a trust store with another.
std::string trust_store_path(settings& from, const std::string& prefix, const store& keys,
                             const store& trusted) {
  const auto password_of = [](const store& file) {
    return file.password ? tls::optional_password{file.password->value} : std::nullopt;
  };
  if (trusted.bytes.empty() || tls::decode_certificates(trusted.bytes, password_of(keys)))
    return trusted.path.value;
  const auto bundle = tls::decode_certificates(trusted.bytes, password_of(trusted));
  if (bundle) return from.host().add_secret_file(prefix + "ca.pem", to_pem(*bundle));
  from.report().error(trusted.path.where, "the trust store " + bundle.error().message,
                      formatted("its password, if any, comes from {}.password, or from the file "
                                "that {}.passwordPath names",
                                trusted.key, trusted.key));
  return trusted.path.value;
}

/// Refuses each restriction that Troupe cannot apply.
void check_tls_policy(settings& from, const std::string& prefix) {
  auto& report = from.report();
  for (const auto* name : {"crl", "ocsp"}) {
    if (const auto* setting = from.enabled(prefix + name)) {
      report.error(setting->where, "Troupe does not fetch the revocation status of certificates",
                   "remove this setting; to use a revocation list, add tls_crl beside tls_ca in "
                   "the deployment file from `troupe convert` or `troupe migrate`");
    }
  }
  const auto host_names = from.boolean(prefix + "hostnameVerification");
  const auto* client_names = from.enabled(prefix + "clientHostnameVerification");
  if (prefix == "ssl." && client_names != nullptr) {
    report.error(client_names->where,
                 "Troupe does not compare a client's certificate with its host",
                 "remove this setting, and restrict clients with x509 ACLs");
  } else if (prefix == quorum_tls_prefix && host_names && !host_names->value) {
    report.warning(host_names->where, "Troupe always verifies the host names of members, so each "
                                      "certificate must be valid for the host in its server line");
  }
}

/// The setting that allows only TLS 1.3, or null.
const property* tls13_restriction(settings& from, const std::string& prefix) {
  const auto* protocol = from.find(prefix + "protocol");
  const auto* enabled = from.find(prefix + "enabledProtocols");
  const auto* versions = enabled != nullptr ? enabled : protocol;
  const bool restricts = versions != nullptr &&
                         versions->value.find("TLSv1.3") != std::string::npos &&
                         versions->value.find("TLSv1.2") == std::string::npos;
  return restricts ? versions : nullptr;
}

/// Troupe offers only the versions of TLS for which it has a suite.
void add_cipher_suites(settings& from, const std::string& prefix, located_value& options) {
  const auto* only_tls13 = tls13_restriction(from, prefix);
  const auto* listed = from.find(prefix + "ciphersuites");
  if (listed == nullptr && only_tls13 == nullptr) return;
  const auto where = (listed != nullptr ? listed : only_tls13)->where;
  const auto& known = tls::cipher_suites();
  std::vector<std::string> suites;
  if (listed == nullptr) {
    for (const auto& [name, suite] : known)
      if (suite.is_tls13) suites.push_back(name);
  } else {
    for (const auto part : split(listed->value, ",")) {
      const std::string name{trim(part)};
      if (const auto found = known.find(name); found != known.end()) {
        if (only_tls13 == nullptr || found->second.is_tls13) suites.push_back(name);
      } else if (!name.empty()) {
        from.report().warning(where,
                              formatted("Troupe does not offer the unknown or weak cipher suite "
                                        "{}; correct the name, or remove it from the list",
                                        config::quoted(name)));
      }
    }
  }
  if (suites.empty()) {
    from.report().error(where, "Troupe has none of these cipher suites for the enabled protocols",
                        "add TLS_AES_256_GCM_SHA384 for TLS 1.3, or "
                        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 for TLS 1.2");
  }
  put(options, "tls_cipher_suites", list_of(suites, where));
}

/// Gives both stores the key store's password, because Troupe has one password for both.
void convert_java_stores(settings& from, store& keys, std::optional<store>& trusted,
                         std::vector<store_conversion>& stores) {
  convert_java_store(from, keys, keys.password ? keys.password->value : "", stores);
  if (!trusted || java_store_type(*trusted).empty()) return;
  // keytool needs a password, although a trust store holds no secret.
  if (!keys.password) keys.password = {"changeit", trusted->path.where};
  convert_java_store(from, *trusted, keys.password->value, stores);
}

located<std::string> client_certificate_policy(settings& from, const std::string& prefix,
                                               place needed_by) {
  if (prefix == "metricsProvider.ssl.") {
    const auto needs = from.boolean(prefix + "need.client.auth");
    const auto wants = from.boolean(prefix + "want.client.auth");
    if (!needs || needs->value) return {"required", needed_by};
    return {!wants || wants->value ? "optional" : "none", needs->where};
  }
  const auto* setting = from.find(prefix + "clientAuth");
  if (setting == nullptr) return {"required", needed_by};
  const auto value = lower_case(setting->value);
  if (value == "none") return {"none", setting->where};
  if (value == "want") return {"optional", setting->where};
  if (value != "need" && !value.empty()) {
    from.report().error(setting->where,
                        formatted("{} cannot be {}", setting->key, config::quoted(value)),
                        "write none, want or need");
  }
  return {"required", setting->where};
}

}  // namespace

located_value cipher_suite_options(settings& from, const std::string& prefix) {
  auto options = mapping(from.whole_file());
  add_cipher_suites(from, prefix, options);
  return options;
}

located_value tls_file_options(settings& from, const std::string& prefix, place needed_by,
                               std::vector<store_conversion>& stores) {
  auto options = mapping(needed_by);
  check_tls_policy(from, prefix);
  add_cipher_suites(from, prefix, options);
  // A trial only opens connections to the members, and a client port only accepts them.
  const bool only_connects = prefix == quorum_tls_prefix && from.options().is_trial;
  auto keys = read_store_for(from, prefix, only_connects ? "client." : "", "keyStore");
  auto trusted = read_store_for(from, prefix, prefix == "ssl." ? "server." : "", "trustStore");
  const auto policy = client_certificate_policy(from, prefix, needed_by);
  if (!keys) {
    from.report().error(needed_by, formatted("TLS needs {}keyStore.location", prefix),
                        "set it in zoo.cfg, or pass ZooKeeper's -D flags in SERVER_JVMFLAGS");
    return options;
  }
  convert_java_stores(from, *keys, trusted, stores);
  put(options, "tls_certificate", scalar(keys->path.value, keys->path.where));
  if (const auto& password = keys->password) {
    const auto file = keys->password_file.empty()
                          ? from.host().add_secret_file(prefix + "password", password->value + '\n')
                          : keys->password_file;
    put(options, "tls_password_file", scalar(file, password->where));
  }
  if (trusted) {
    put(options, "tls_ca",
        scalar(trust_store_path(from, prefix, *keys, *trusted), trusted->path.where));
  } else if (policy.value != "none" || prefix == quorum_tls_prefix) {
    from.report().error(
        needed_by, formatted("verifying certificates needs {}trustStore.location", prefix),
        "Troupe never trusts the system's certificate authorities; name a trust store");
  }
  put(options, "tls_client_certificates", scalar(policy.value, policy.where));
  return options;
}

}  // namespace troupe::cli::zoo_cfg
