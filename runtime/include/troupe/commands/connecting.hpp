/// Waits for a command's first connection, and explains TLS errors in terms of the command line.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <functional>
#include <string>

#include <troupe/client/blocking_session.hpp>

namespace troupe::cli {

/// Waits for up to the session timeout. Returns false, with the `reason`, if there is no session.
/// Calls `while_waiting`, if given, several times a second.
/// @throws not_connected if the reason is a TLS error. With one server, it throws at once.
bool wait_for_connection(client::blocking_session& session, const client::settings& connection,
                         std::string& reason, const std::function<void()>& while_waiting = {});

/// Returns the message for a session that the server refuses, or has ended for its credentials.
std::string rejection_text(const client::settings& connection, const std::string& reason);

/// Whether the connection settings that this command has obtained log in with the administrator's
/// certificate of TROUPE_SECURITY_DIR, although no option or variable names that certificate.
bool has_implicit_certificate();

}  // namespace troupe::cli
