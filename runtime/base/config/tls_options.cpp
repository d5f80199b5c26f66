#include <troupe/sdk/tls_options.hpp>

#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/base/tls/cipher_suites.hpp"

namespace troupe::sdk {

void tls_options::declare(std::vector<option_spec>& specs) {
  const auto file = [&](const char* name, const char* example, const char* doc) {
    specs.push_back(option_spec::text(name, doc).not_required().for_example(example));
  };
  specs.push_back(option_spec::choice("tls", {"off", "optional", "required"},
                                      "Whether connections use TLS; optional accepts both plain "
                                      "and TLS connections on the same port. If left out: off, and "
                                      "no TLS file may be named.")
                      .not_required()
                      .for_example("required"));
  file("tls_certificate", "/etc/troupe/server.pem",
       "The server's certificate: a PEM chain or a PKCS#12 file. The TLS files are reloaded when "
       "they change; a relative path starts at the data directory.");
  file("tls_key", "/etc/troupe/server.key",
       "The private key as PEM, unless tls_certificate contains it.");
  file("tls_password_file", "/etc/troupe/password",
       "A file whose first line decrypts the key and the PKCS#12 files.");
  file("tls_ca", "/etc/troupe/ca.pem",
       "The authorities that sign the certificates of the other side, as PEM or PKCS#12.");
  file("tls_crl", "/etc/troupe/crl.pem",
       "The certificate revocation lists of the authorities in tls_ca, as PEM or DER.");
  specs.push_back(option_spec::choice("tls_client_certificates", {"none", "optional", "required"},
                                      "Whether a TLS client must present a certificate. If left "
                                      "out: required with tls_ca, and none without.")
                      .not_required()
                      .for_example("required"));
  specs.push_back(option_spec::choice("tls_identity", {"subject", "uri", "dns", "email"},
                                      "The part of a client's certificate that becomes its x509 "
                                      "identity: the subject, or the first alternative name of the "
                                      "chosen type if there is one. If left out: subject.")
                      .not_required()
                      .for_example("uri"));
  specs.push_back(option_spec::list("tls_cipher_suites",
                                    "The only cipher suites to offer, by their IANA names. If "
                                    "empty: those of TLS 1.3, and those of TLS 1.2 with ECDHE and "
                                    "AES-GCM or ChaCha20.")
                      .by_default(std::vector<std::string>{}));
}

tls_options tls_options::of(const option_values& values) {
  tls_options options;
  if (!values.has("tls")) return options;
  if (values.text("tls") == "optional") options.mode = tls_mode::optional;
  if (values.text("tls") == "required") options.mode = tls_mode::required;
  for (const auto& [name, member] : tls_file_options)
    if (values.has(name)) options.files.*member = values.text(name);
  if (values.has("tls_cipher_suites"))
    options.files.cipher_suites = values.list("tls_cipher_suites");
  const auto identity = values.has("tls_identity") ? values.text("tls_identity") : "";
  using source = tls::identity_source;
  for (const auto& [name, type] :
       {std::pair{"uri", source::uri}, {"dns", source::dns}, {"email", source::email}})
    if (identity == name) options.files.identity = type;
  std::string policy = values.has("tls_ca") ? "required" : "none";
  if (values.has("tls_client_certificates")) policy = values.text("tls_client_certificates");
  if (policy == "optional") options.client_certificates = tls::client_certificates::optional;
  if (policy == "required") options.client_certificates = tls::client_certificates::required;
  return options;
}

void tls_options::check(const option_values& values, std::vector<option_problem>& problems) {
  const auto options = of(values);
  for (const auto& [name, member] : tls_file_options) {
    if (values.has("tls") || !values.has(name)) continue;
    problems.push_back({name, formatted("{} has no effect without the option tls", name),
                        "set tls to required, optional or off"});
    return;
  }
  for (const std::string name : {"tls_client_certificates", "tls_identity", "tls_cipher_suites"}) {
    if (values.has("tls") || !values.has(name)) continue;
    if (name == "tls_cipher_suites" && values.list(name).empty()) continue;
    problems.push_back({name, formatted("{} has no effect without the option tls", name),
                        "set tls to required, optional or off"});
  }
  if (options.mode == tls_mode::off) return;
  if (values.has("tls_identity") && options.client_certificates == tls::client_certificates::none) {
    problems.push_back({"tls_identity", "tls_identity has no effect without client certificates",
                        "set tls_ca and do not set tls_client_certificates to none, or remove "
                        "tls_identity"});
  }
  for (const auto& [name, member] : tls_file_options) {
    if (values.has(name) && values.text(name).empty())
      problems.push_back(
          {name, formatted("{} is empty", name), "name a file, or remove the option"});
  }
  for (const auto& suite : options.files.cipher_suites) {
    if (tls::cipher_suites().contains(suite)) continue;
    problems.push_back({"tls_cipher_suites", formatted("unknown or weak cipher suite '{}'", suite),
                        "write the IANA name of a strong suite, such as TLS_AES_256_GCM_SHA384"});
  }
  if (!values.has("tls_certificate")) {
    problems.push_back({"tls", "TLS needs a certificate",
                        "set tls_certificate, and tls_key if the key has its own file"});
  }
  if (values.has("tls_ca")) return;
  if (options.client_certificates != tls::client_certificates::none) {
    problems.push_back({"tls_client_certificates", "no CA can verify client certificates",
                        "set tls_ca to the authority that signs them"});
  }
  if (values.has("tls_crl")) {
    problems.push_back({"tls_crl", "a revocation list has no effect without a CA",
                        "set tls_ca, or remove tls_crl"});
  }
}

}  // namespace troupe::sdk
