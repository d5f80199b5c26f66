/// The TLS flags and environment variables of the commands that connect to a server.
#pragma once

#include <array>
#include <optional>

#include <troupe/base/tls.hpp>
#include <troupe/commands/command_spec.hpp>

#include "runtime/config/environment.hpp"

namespace troupe::cli::security {

struct tls_flags {
  bool enabled = false;  ///< `--tls`. Naming a file implies it.
  tls::settings files{};
};

inline constexpr std::array tls_flag_names{"--tls", "--tls-ca", "--tls-certificate", "--tls-key",
                                           "--tls-password-file"};

void declare_tls_flags(command_spec& program, tls_flags& flags);

/// Returns the files to connect with, or nothing for a plain connection. Each file comes from its
/// flag, else from its variable, else from TROUPE_SECURITY_DIR.
/// @throws usage_error if a file is unusable.
std::optional<tls::settings> resolve_tls(const tls_flags& flags,
                                         const config::environment& variables);

/// Returns `variables` with TROUPE_SECURITY_DIR as an absolute path, because a relative path in a
/// deployment file starts at the data directory. An empty value counts as unset.
config::environment with_absolute_security_dir(config::environment variables);

}  // namespace troupe::cli::security
