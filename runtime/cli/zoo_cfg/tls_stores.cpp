#include "runtime/cli/zoo_cfg/tls_stores.hpp"

#include <optional>
#include <utility>

#include <openssl/pem.h>

#include "runtime/base/tls/decode.hpp"
#include "runtime/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

/// A key store or a trust store.
struct store {
  located<std::string> path;
  std::string bytes;
  std::optional<located<std::string>> password;
  std::string password_file;  ///< From `passwordPath`; empty if the password is in a setting.
};

std::string shell_word(const std::string& text) {
  std::string word = "'";
  for (const char c : text)
    word += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return word + '\'';
}

/// Java ignores the file's name here, and so does this function: a `.jks` file is often PKCS#12.
bool refuse_java_store(const store& file, const std::string& key, diagnostics& report) {
  const bool is_jks = file.bytes.starts_with("\xFE\xED\xFE\xED");
  if (!is_jks && !file.bytes.starts_with("\xCE\xCE\xCE\xCE")) return false;
  const std::string type = is_jks ? "JKS" : "JCEKS";
  const auto& path = file.path.value;
  const auto target = (path.ends_with(".jks") ? path.substr(0, path.size() - 4) : path) + ".p12";
  report.error(file.path.where,
               "Troupe cannot read a " + type +
                   " store; convert it to PKCS#12 with the same "
                   "password, and set " +
                   key + ".location to the new file",
               "keytool -importkeystore -srckeystore " + shell_word(path) + " -srcstoretype " +
                   type + " -destkeystore " + shell_word(target) + " -deststoretype PKCS12");
  return true;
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
  store file{*path, read(*path), {}, {}};
  if (refuse_java_store(file, key, from.report())) file.bytes.clear();
  if (password_path) {
    file.password = {tls::decode_password(read(*password_path)), password_path->where};
    file.password_file = password_path->value;
  } else if (password != nullptr && !password->value.empty()) {
    file.password = {password->value, password->where};
  }
  return file;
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
                      "check " + prefix + "trustStore.password");
  return trusted.path.value;
}

/// Refuses each restriction that Troupe cannot apply.
void check_tls_policy(settings& from, const std::string& prefix) {
  auto& report = from.report();
  for (const auto* name : {"crl", "ocsp"}) {
    if (const auto* setting = from.enabled(prefix + name)) {
      report.error(setting->where, "Troupe does not fetch the revocation status of certificates",
                   "remove this setting, and name a revocation list with --set "
                   "COMPONENT.tls_crl=FILE");
    }
  }
  if (const auto* setting = from.find(prefix + "ciphersuites")) {
    report.error(setting->where, "Troupe cannot restrict its cipher suites",
                 "it offers TLS 1.3, and TLS 1.2 with ECDHE and AES-GCM or ChaCha20; remove this "
                 "setting if those are acceptable");
  }
  const auto* protocol = from.find(prefix + "protocol");
  const auto* enabled = from.find(prefix + "enabledProtocols");
  const auto* versions = enabled != nullptr ? enabled : protocol;
  if (versions != nullptr && versions->value.find("TLSv1.3") != std::string::npos &&
      versions->value.find("TLSv1.2") == std::string::npos) {
    report.error(versions->where, "Troupe cannot switch TLS 1.2 off",
                 "remove this setting if TLS 1.2 with forward secrecy is acceptable");
  }
  const auto host_names = from.boolean(prefix + "hostnameVerification");
  const auto* client_names = from.enabled(prefix + "clientHostnameVerification");
  if (prefix == "ssl." && client_names != nullptr) {
    report.error(client_names->where,
                 "Troupe does not compare a client's certificate with its host",
                 "remove this setting, and restrict clients with x509 ACLs");
  } else if (prefix != "ssl." && host_names && !host_names->value) {
    report.warning(host_names->where, "Troupe always verifies the host names of members, so each "
                                      "certificate must be valid for the host in its server line");
  }
}

located<std::string> client_certificate_policy(settings& from, const std::string& prefix,
                                               place needed_by) {
  const auto* setting = from.find(prefix + "clientAuth");
  if (setting == nullptr) return {"required", needed_by};
  const auto value = lower_case(setting->value);
  if (value == "none") return {"none", setting->where};
  if (value == "want") return {"optional", setting->where};
  if (value != "need" && !value.empty()) {
    from.report().error(setting->where, setting->key + " cannot be " + config::quoted(value),
                        "write none, want or need");
  }
  return {"required", setting->where};
}

}  // namespace

located_value tls_file_options(settings& from, const std::string& prefix, place needed_by) {
  auto options = mapping(needed_by);
  check_tls_policy(from, prefix);
  const auto keys = read_store(from, prefix + "keyStore");
  const auto trusted = read_store(from, prefix + "trustStore");
  const auto policy = client_certificate_policy(from, prefix, needed_by);
  if (!keys) {
    from.report().error(needed_by, "TLS needs " + prefix + "keyStore.location",
                        "set it in zoo.cfg, or pass ZooKeeper's -D flags in SERVER_JVMFLAGS");
    return options;
  }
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
  } else if (policy.value != "none" || prefix != "ssl.") {
    from.report().error(needed_by, "verifying certificates needs " + prefix + "trustStore.location",
                        "Troupe never trusts the system's authorities; name a trust store");
  }
  put(options, "tls_client_certificates", scalar(policy.value, policy.where));
  return options;
}

}  // namespace troupe::cli::zoo_cfg
