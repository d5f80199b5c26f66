/// The cipher suites that the option `tls_cipher_suites` can select.
#pragma once

#include <map>
#include <string>

namespace troupe::tls {

struct cipher_suite {
  std::string openssl_name;
  bool is_tls13 = false;  ///< Otherwise it is a suite of TLS 1.2.
};

/// Returns the suites by their IANA names, which Java uses too. Each has strong encryption and
/// authenticates the server with its certificate.
const std::map<std::string, cipher_suite>& cipher_suites();

}  // namespace troupe::tls
