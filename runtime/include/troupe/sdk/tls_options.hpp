/// The `tls` options of a component that has a `listener`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/tls.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::sdk {

enum class tls_mode : std::uint8_t {
  off,
  optional,  ///< The port accepts both plain and TLS connections.
  required,
};

struct tls_options {
  tls_mode mode = tls_mode::off;
  tls::settings files{};  ///< A relative name starts at the data directory.
  tls::client_certificates client_certificates = tls::client_certificates::none;

  /// Appends the options to those of a component type.
  static void declare(std::vector<option_spec>& specs);
  /// Appends the problems that can be found without reading a file.
  static void check(const option_values& values, std::vector<option_problem>& problems);
  /// TLS is off for a type that has not declared the options.
  static tls_options of(const option_values& values);

  /// Whether every connection has a verified certificate.
  [[nodiscard]] bool is_mutual() const noexcept {
    return mode == tls_mode::required && client_certificates == tls::client_certificates::required;
  }
};

/// The option for each member of `tls::settings`.
struct tls_file_option {
  const char* name;
  std::string tls::settings::* member;
};
inline constexpr tls_file_option tls_file_options[] = {
    {"tls_certificate", &tls::settings::certificate},
    {"tls_key", &tls::settings::key},
    {"tls_password_file", &tls::settings::password_file},
    {"tls_ca", &tls::settings::ca},
    {"tls_crl", &tls::settings::crl}};

}  // namespace troupe::sdk
