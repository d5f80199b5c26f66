/// Keeps a command from leaving files in a data directory that its server cannot use.
#pragma once

#include <optional>
#include <string>

#include <troupe/base/result.hpp>

namespace troupe::offline {

/// Fails if the data directory is that of another user's server. Writes nothing.
///
/// The server's user owns the file `identity`, or else the directory, or else the nearest existing
/// parent. The owner of a volume is no server's user, so the check passes if that owner is root.
/// For a process that is not root, it also passes for `nobody` and for an id without an account.
/// @param command the command line that the error advises to repeat as the server's user.
/// @param import_source ZooKeeper's directory if the start imports it, and so writes there too.
std::optional<failure> check_directory_owner(const std::string& directory,
                                             const std::string& command,
                                             const std::string& import_source = {});

}  // namespace troupe::offline
