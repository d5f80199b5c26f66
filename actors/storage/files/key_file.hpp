/// Reads the file of the option `encryption_key_file`.
#pragma once

#include <string>

#include <troupe/base/result.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/key_ring.hpp"

namespace troupe::storage {

/// What to do about an unreadable or malformed key file.
inline constexpr const char* key_file_advice =
    "name a file that the server's user can read, with one key per line as 'openssl rand -hex 32' "
    "prints it";

/// An error names the file and says what to do.
result<shared_keys> read_key_file(sdk::disk& disk, const std::string& path);

}  // namespace troupe::storage
