/// What `backup save` and `backup rotate` share.
#pragma once

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>

#include <troupe/commands/workplace.hpp>

namespace troupe::cli::backup {

/// Passes the server's backup to `write`, which may throw. Returns the exit code.
int download_backup(workplace& at, const std::function<void(std::string_view)>& write);

/// Returns the address of the session's server.
std::string connected_server(workplace& at);

/// Returns a time since the Unix epoch as `20270101T030000Z`.
std::string file_name_time(std::int64_t ms);

/// Warns that `--keep` does not apply to `file`.
void warn_of_kept_backup(std::ostream& err, const std::string& file, const std::string& reason);

}  // namespace troupe::cli::backup
