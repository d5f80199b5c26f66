/// `troupe init-security`: the certificates and keys of a secure deployment.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/workplace.hpp>

namespace troupe::cli::security {

struct init_request {
  std::string directory;
  std::vector<std::string> hosts;     ///< Further names for a server certificate.
  std::optional<std::string> client;  ///< Issue only this client certificate.
  std::optional<std::string> server;  ///< Issue only this server certificate.
};

/// Declares the command and its arguments. The caller sets the callback.
command_spec& declare_init_security(command_spec& program, init_request& request);

/// Returns the exit code.
int init_security(const init_request& request, standalone_workplace& at);

}  // namespace troupe::cli::security
